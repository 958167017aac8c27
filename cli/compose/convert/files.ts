import type { DataSpecInput } from '../../../proto/gen/tallship/v1/DataSpec.ts';
import type { FileReferenceInput } from '../../../proto/gen/tallship/v1/FileReference.ts';
import { renamePasswordSecrets } from '../../../proto/model/routes/domain-labels.ts';
import { label } from '../../../proto/model/labels/table.ts';
import type { Labels } from '../../../proto/model/labels/types.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { Fields } from '../fields.ts';
import { resolvePath } from '../paths.ts';
import type { CommandSecret, Conversion } from '../project.ts';
import type { Entry, Problem, Table } from '../tree.ts';
import { parseCommandLine } from '../../values/command-line.ts';
import { defaultTarget } from '../../values/file-reference.ts';
import { parseCount, parseMode } from '../../values/quantity.ts';
import { externalName, ignoreCreationOptions } from './external.ts';
import { fitName } from './names.ts';

type Kind = 'secret' | 'config';

/** A secret or config: its name in the cluster, and its spec unless it is external. */
interface DataDefinition {
  readonly name: string;
  readonly spec: DataSpecInput | undefined;
  /** Why the data cannot be read. As in Compose, this matters only when a service uses it. */
  readonly problems?: Problem[];
  readonly command?: CommandSecret;
}

export type DataDefinitions = ReadonlyMap<string, DataDefinition>;

/**
 * Converts the top-level `secrets` or `configs` section. Each name ends with a digest of the data, so changed data becomes a new object.
 * The change then reaches the services as a rolling update, and a rollback still finds the old data.
 */
export function convertData(section: Table | undefined, kind: Kind, conversion: Conversion): DataDefinitions {
  return new Map([...(section?.entries ?? [])].map(([key, entry]) => [key, convertOne(key, entry, kind, conversion)]));
}

function convertOne(key: string, { at, value }: Entry, kind: Kind, conversion: Conversion): DataDefinition {
  if (value.kind !== 'table') {
    conversion.report(at, `${kind}s.${key}: one of file, environment or external is required`);
    return { name: key, spec: undefined };
  }
  const fields = new Fields(value, `${kind}s.${key}`, conversion.report);
  const ownName = fields.text('name');
  const external = externalName(fields, ownName ?? key);
  const hasCommand = kind === 'secret' && fields.take('x-command') !== undefined;
  const other = external === undefined ? ['file', 'environment'].find((name) => fields.take(name)) : 'external';
  if (hasCommand && other !== undefined)
    conversion.warn(fields.positionOf('x-command'), `${fields.path}.x-command has no effect together with ${other}`);
  if (external !== undefined) {
    ignoreCreationOptions(fields, conversion);
    return { name: external, spec: undefined };
  }
  const labels = fields.pairs('labels');
  const templateDriver = fields.choice('template_driver', { golang: 'golang' }) ?? '';
  const specOf = (data: Uint8Array): DataSpecInput & { name: string } => {
    // Append `t` to the digest of a template. Stored data is immutable, so a template needs a different name from the same text used
    // literally.
    const digest = conversion.digest(data, kind) + (templateDriver === '' ? '' : 't');
    const name = fitName(`${ownName ?? `${conversion.stack}_${key}`}-${digest}`, conversion);
    return { name, labels: { ...labels, [stackLabel]: conversion.stack }, data, templateDriver };
  };
  if (hasCommand && other === undefined) {
    // Placeholder data stands in until the command has run. It has the form USER:PASSWORD, so that a dry run also accepts it as a domain's
    // password.
    const pending = specOf(new TextEncoder().encode(`x-command:${key}`));
    const directory = conversion.directoryOf(fields.positionOf('x-command'));
    const command = { key, words: commandOf(fields), directory, pending, specOf };
    fields.finish();
    return { name: pending.name, spec: undefined, command };
  }
  const problems: Problem[] = [];
  const data = dataOf(fields, conversion, (field, reason) => {
    problems.push({ at: fields.positionOf(field), message: `${fields.path}.${field}: ${reason}` });
  });
  fields.finish();
  if (data === undefined) return { name: key, spec: undefined, problems };
  const spec = specOf(data);
  return { name: spec.name, spec };
}

/**
 * The words of `x-command`, which is a list or a string that is split like a service's `command`. No shell runs the command, so an
 * interpolated variable cannot add another command.
 */
function commandOf(fields: Fields): string[] {
  const isList = fields.take('x-command')?.kind === 'list';
  const line = isList ? undefined : fields.parsed('x-command', parseCommandLine);
  const words = isList ? fields.texts('x-command') : (line?.words ?? []);
  if (line?.operator !== undefined) fields.refuse('x-command', `'${line.operator}' needs a shell; use sh -c`);
  else if (!words[0]) fields.refuse('x-command', 'expected a command, as a string or a list');
  return words;
}

function dataOf(
  fields: Fields,
  conversion: Conversion,
  unavailable: (key: string, reason: string) => void,
): Uint8Array | undefined {
  const path = fields.text('file');
  const variable = fields.text('environment');
  const content = fields.text('content');
  const sources = [path, variable, content].filter((source) => source !== undefined);
  if (sources.length !== 1) {
    conversion.report(
      fields.at,
      `${fields.path}: exactly one of file, environment${fields.path.startsWith('secrets') ? ', x-command' : ''} or external is required`,
    );
    return undefined;
  }
  if (content !== undefined) return new TextEncoder().encode(content);
  if (variable !== undefined) {
    const value = conversion.variables[variable];
    if (value === undefined)
      unavailable('environment', `the variable ${variable} is not set; ${conversion.adviceFor(variable)}`);
    return value === undefined ? undefined : new TextEncoder().encode(value);
  }
  const full = resolvePath(conversion.directoryOf(fields.positionOf('file')), path ?? '', conversion.home);
  const file = conversion.read(full);
  if (!file.ok) unavailable('file', `cannot read ${full}: ${file.reason}`);
  return file.ok ? file.value : undefined;
}

/** Converts the `secrets` or `configs` of a service, in short or long syntax. */
export function convertReferences(
  service: Fields,
  kind: Kind,
  definitions: DataDefinitions,
  conversion: Conversion,
): FileReferenceInput[] {
  return service.list(`${kind}s`).flatMap((item) => {
    const fields = item.kind === 'table' ? service.tableOf(item, `${kind}s`) : undefined;
    const source = fields?.text('source') ?? (item.kind === 'scalar' ? item.text : '');
    const definition = definitions.get(source);
    const reference = {
      source: definition?.name ?? source,
      target: fields?.text('target') ?? defaultTarget(source, kind),
      uid: fields?.parsed('uid', parseCount) ?? 0,
      gid: fields?.parsed('gid', parseCount) ?? 0,
      mode: fields === undefined ? 0 : modeOf(fields),
    };
    fields?.finish();
    if (definition === undefined) {
      conversion.report(item.at, `${service.path}.${kind}s: undefined ${kind} '${source}'`);
    }
    reportUnreadable(definition, conversion);
    return [reference];
  });
}

/**
 * Rewrites the password label from a key of the top-level `secrets` to that secret's name in the cluster. The secret is not mounted into
 * the containers.
 */
export function convertPasswords(
  service: Fields,
  labels: Labels,
  definitions: DataDefinitions,
  conversion: Conversion,
): Labels {
  return renamePasswordSecrets(labels, (key) => {
    const definition = definitions.get(key);
    if (definition === undefined)
      conversion.report(
        service.at,
        `${service.path}: label ${label.password.key} must name a key of the top-level secrets, not '${key}'`,
      );
    reportUnreadable(definition, conversion);
    return definition?.name ?? key;
  });
}

/** Reports once why the data of a definition that a service uses cannot be read. */
export function reportUnreadable(definition: DataDefinition | undefined, conversion: Conversion): void {
  const report = conversion.allowMissingData ? conversion.warn : conversion.report;
  for (const { at, message } of definition?.problems?.splice(0) ?? []) report(at, message);
}

/** Reads the file mode in `mode`. `0440` is octal, quoted or not. A number without a leading zero is decimal, as in YAML. */
export function modeOf(fields: Fields): number {
  const value = fields.take('mode');
  if (value?.kind === 'scalar' && typeof value.value === 'number' && !value.text.startsWith('0')) return value.value;
  return fields.parsed('mode', parseMode) ?? 0;
}
