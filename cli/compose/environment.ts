import type { LoadContext } from './context.ts';
import { readEnvFiles, type EnvFile } from './dotenv.ts';
import type { Lookup } from './interpolate.ts';
import { localPath } from './paths.ts';
import {
  childOf,
  entriesOf,
  isNull,
  itemsOf,
  mapEntries,
  tableOf,
  textOf,
  textScalar,
  withChild,
  type Scalar,
  type Table,
  type Tree,
} from './tree.ts';
import { parseFlag } from '../values/quantity.ts';

/** Fills in each name without a value in a service's `environment` and `build.args` from the variable of the same name, if that is set. */
export function inheritVariables(service: Table, lookup: Lookup, context: LoadContext): Table {
  const inherit = (name: string, value: Tree): Tree => {
    if (!isNull(value)) return value;
    const text = context.variables.resolve(name, lookup(name));
    if (text === undefined) context.variables.noteUnset(name, '', value.at);
    context.budget.spend(value.at, 0, text?.length ?? 0);
    return text === undefined ? value : textScalar(text, value.at);
  };
  const fill = (table: Table, key: string): Table => {
    const values = childOf(table, key);
    return values?.kind === 'table' ? withChild(table, key, mapEntries(values, inherit)) : table;
  };
  const build = childOf(service, 'build');
  return fill(build?.kind === 'table' ? withChild(service, 'build', fill(build, 'args')) : service, 'environment');
}

/** Folds `env_file` into `environment` and `label_file` into `labels`. Values in the Compose file win. */
export function resolveEnvironment(
  [serviceKey, service]: readonly [string, Table],
  lookup: Lookup,
  home: string,
  context: LoadContext,
): Table {
  const fold = (table: Table, filesKey: string, key: string, outer: Lookup): Table => {
    const list = childOf(table, filesKey);
    if (list === undefined) return table;
    const files = itemsOf(list).map((item) => envFileOf(item, home, context));
    const found =
      key === 'environment'
        ? readServiceFiles([serviceKey, table], files, outer, context)
        : readEnvFiles(files, outer, context);
    const read = [...found].map(([name, value]) => [name, { at: value.at, value }] as const);
    const values = tableOf([...read, ...entriesOf(childOf(table, key))], list.at);
    return withChild(withChild(table, filesKey, undefined), key, values);
  };
  const inherited = inheritVariables(service, lookup, context);
  const own = childOf(inherited, 'environment');
  for (const [name, { at }] of entriesOf(own)) {
    if (/\s$/.test(name)) context.warning(at, `the name of the environment variable '${name}' ends with a space`);
  }
  const resolved = fold(inherited, 'env_file', 'environment', (name) => lookup(name) ?? textOf(childOf(own, name)));
  for (const [name, { value }] of entriesOf(childOf(resolved, 'environment')))
    context.variables.noteEnvironment(name, value.at);
  return fold(resolved, 'label_file', 'labels', () => undefined);
}

/** Reads a service's env files, with stored variables in the place of the missing ones, and records what each file gave the service. */
function readServiceFiles(
  [key, service]: readonly [string, Table],
  files: readonly EnvFile[],
  outer: Lookup,
  context: LoadContext,
): Map<string, Scalar> {
  const { variables: log } = context;
  const sources = files.map((file): EnvFile => {
    const { path, from, required, raw = false } = file;
    const reason = context.whyMissing(path);
    const { names } = log.noteServiceFile(path, key, { isRaw: raw, isMissing: reason !== undefined });
    if (reason === undefined) return { ...file, names };
    const standIn = log.options.standInFor?.(path);
    if (standIn === undefined && required) {
      const advice = log.options.adviceForFile?.(path);
      context.problem(from ?? service.at, `cannot read ${path}: ${reason}${advice === undefined ? '' : `; ${advice}`}`);
    }
    return { ...file, names, standIn: standIn ?? {} };
  });
  const found = readEnvFiles(sources, outer, context);
  for (const [name, { at, text }] of found) {
    const own = childOf(childOf(service, 'environment'), name);
    if (own === undefined) log.serviceFiles.get(at.file)?.values.set(name, text);
    const [winner, value] = own === undefined ? [at.file, text] : [undefined, textOf(own)];
    const losers = sources.filter(({ path, names }) => path !== winner && names?.has(name)).map(({ path }) => path);
    if (losers.length > 0) log.replacements.push({ name, value, winner, losers });
  }
  return found;
}

function envFileOf(item: Tree, home: string, { problem }: LoadContext): EnvFile {
  const required = parseFlag(textOf(childOf(item, 'required')) ?? 'true');
  if (!required.ok) problem(item.at, `env_file.required: ${required.reason}`);
  const format = textOf(childOf(item, 'format')) ?? '';
  if (!['', '.env', 'raw'].includes(format))
    problem(item.at, `env_file.format: unknown format '${format}'; use raw or remove the key`);
  const path = localPath(childOf(item, 'path') ?? item, home);
  return { path, from: item.at, required: required.ok && required.value, raw: format === 'raw' };
}
