import type { MountInput } from '../../../proto/gen/tallship/v1/Mount.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { problemsOfVolumeLabels } from '../../../proto/model/data/replication-options.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { Fields } from '../fields.ts';
import { normalizePath, resolvePath } from '../paths.ts';
import type { Conversion } from '../project.ts';
import { childOf, tableOf, type SourcePosition, type Scalar, type Table, type Tree } from '../tree.ts';
import { volumeTemplateAdvice } from '../volume-template.ts';
import { bad, good, type Parsed } from '../../values/parsed.ts';
import { parseVolume } from '../../values/mount.ts';
import { parseFlag, parseMode, parseSize } from '../../values/quantity.ts';
import { externalName } from './external.ts';
import { modeOf } from './files.ts';

/** An entry of the top-level `volumes` section. */
interface VolumeDefinition {
  /** The volume's name in the cluster. It has the stack's name as a prefix, unless the volume is external or sets `name`. */
  readonly name: string;
  readonly isExternal: boolean;
  readonly driver: string;
  readonly options: Record<string, string>;
  readonly labels: Record<string, string>;
}

export type Volumes = ReadonlyMap<string, VolumeDefinition>;

/** The top-level `volumes` section. */
export function convertVolumes(
  section: Table | undefined,
  conversion: Pick<Conversion, 'stack' | 'home' | 'report' | 'directoryOf'>,
): Volumes {
  const entries = [...(section?.entries ?? [])].map(([key, { at, value }]) => {
    const fields = new Fields(value.kind === 'table' ? value : tableOf([], at), `volumes.${key}`, conversion.report);
    const ownName = fields.text('name') || undefined;
    const external = externalName(fields, ownName ?? key);
    const options = fields.pairs('driver_opts');
    if (options['o']?.split(',').includes('bind') && options['device']?.startsWith('/') === false) {
      options['device'] = resolvePath(conversion.directoryOf(at), options['device'], conversion.home);
    }
    const definition = {
      name: external ?? ownName ?? `${conversion.stack}_${key}`,
      isExternal: external !== undefined,
      driver: fields.text('driver') ?? '',
      options,
      labels: { ...fields.pairs('labels'), ...(external === undefined ? { [stackLabel]: conversion.stack } : {}) },
    };
    for (const problem of problemsOfVolumeLabels(definition.labels, definition)) fields.refuse('labels', problem);
    fields.finish();
    return [key, definition] as const;
  });
  return new Map(entries);
}

const dockerSocket = '/var/run/docker.sock';

/** `volumes`, `tmpfs` and `use_api_socket` of a service. */
export function convertMounts(service: Fields, volumes: Volumes, conversion: Conversion): MountInput[] {
  const mounts = service.list('volumes').flatMap((item) => {
    if (item.kind === 'list') return [];
    const mount = item.kind === 'table' ? longForm(service, item, conversion) : shortForm(service, item, conversion);
    if (mount === undefined) return [];
    if (isProjectPath(item, mount, conversion)) return [{ ...mount, project: {} }];
    return [withDefinition(mount, volumes, item.at, conversion)];
  });
  if (service.parsed('use_api_socket', parseFlag) && !mounts.some(({ target }) => target === dockerSocket)) {
    conversion.warn(
      service.positionOf('use_api_socket'),
      'use_api_socket mounts the socket without registry credentials',
    );
    mounts.push({ type: 'BIND', source: dockerSocket, target: dockerSocket });
  }
  return [...mounts, ...service.each('tmpfs', parseTmpfs)];
}

/**
 * Whether a bind mount's source starts with `${PWD}` and lies inside the project, in which case it is treated like `./x`. The same path
 * written out in full refers to a file on the node.
 */
function isProjectPath(item: Tree, { type, source = '' }: MountInput, { projectDirectory }: Conversion): boolean {
  const written = item.kind === 'table' ? childOf(item, 'source') : item;
  const usesPwd = written?.kind === 'scalar' && written.startsWithPwd === true;
  return type === 'BIND' && usesPwd && isWithin(normalizePath(source), projectDirectory);
}

function shortForm(service: Fields, { text, at }: Scalar, conversion: Conversion): MountInput | undefined {
  const parsed = parseVolume(
    text,
    (path) => resolvePath(conversion.directoryOf(at), path, conversion.home),
    (option) => conversion.warn(at, `the volume option '${option}' has no effect`),
  );
  if (parsed.ok) return { ...parsed.value, ...(text.startsWith('.') ? { project: {} } : {}) };
  conversion.report(at, `${service.path}.volumes: ${parsed.reason}`);
  return undefined;
}

/** Adds a named volume's cluster-wide name and creation options to its mount. */
function withDefinition(mount: MountInput, volumes: Volumes, at: SourcePosition, { report }: Conversion): MountInput {
  if (mount.type !== 'VOLUME' || mount.source === undefined || mount.source === '') return mount;
  const definition = volumes.get(mount.source);
  if (definition === undefined) {
    const advice = mount.source.includes('{{')
      ? volumeTemplateAdvice(mount.source)
      : `declare it under volumes, or use ./${mount.source} for a directory`;
    report(at, `undefined volume '${mount.source}': ${advice}`);
    return mount;
  }
  return mountOfVolume(mount, definition);
}

export function mountOfVolume(mount: MountInput, { name, driver, options, labels }: VolumeDefinition): MountInput {
  return {
    ...mount,
    source: name,
    volumeDriver: driver,
    volumeOptions: options,
    volumeLabels: { ...labels, ...mount.volumeLabels },
  };
}

const unsupportedTypes: Readonly<Record<string, string>> = {
  cluster: 'cluster volumes are not supported; use type volume with a shared storage driver',
  npipe: 'named pipes are supported only on Windows',
};

const typesOf: Readonly<Record<string, MountInput['type']>> = { bind: 'BIND', tmpfs: 'TMPFS', image: 'IMAGE' };

function longForm(service: Fields, table: Table, conversion: Conversion): MountInput {
  const fields = service.tableOf(table, 'volumes');
  const word = fields.text('type') ?? '';
  const unsupported = unsupportedTypes[word];
  if (unsupported !== undefined) {
    fields.refuse('type', unsupported);
    fields.take('source');
  }
  const type = typesOf[word] ?? 'VOLUME';
  // Ignore the source of an unsupported mount type, so that it causes no second error.
  const source = unsupported === undefined ? (fields.text('source') ?? '') : '';
  const target = fields.text('target') ?? '';
  if (!target.startsWith('/')) fields.refuse('target', 'the container path must be absolute');
  if (type === 'BIND' && source === '') fields.refuse('source', 'a host path is required');
  const mount: MountInput = {
    type,
    source:
      type === 'BIND'
        ? resolvePath(conversion.directoryOf(fields.positionOf('source')), source, conversion.home)
        : source,
    target,
    readOnly: fields.parsed('read_only', parseFlag) ?? false,
    ...(type === 'BIND' && !/^[/~]/.test(source) ? { project: {} } : {}),
    ...fields.section('bind', (bind) => bindOptions(bind, conversion)),
    ...fields.section('volume', volumeOptions),
    ...(type === 'IMAGE' ? fields.section('image', (image) => ({ subpath: image.text('subpath') ?? '' })) : {}),
    ...fields.section('tmpfs', tmpfsOptions),
  };
  fields.finish();
  return mount;
}

function bindOptions(fields: Fields, { warn }: Conversion): Partial<MountInput> {
  const recursive = fields.text('recursive') ?? 'enabled';
  if (!['enabled', 'disabled'].includes(recursive)) {
    warn(fields.positionOf('recursive'), `bind.recursive: ${recursive} has no effect; it is treated as enabled`);
  }
  return {
    propagation: fields.text('propagation') ?? '',
    createHostPath: fields.parsed('create_host_path', parseFlag) ?? true,
    nonRecursive: recursive === 'disabled',
  };
}

function volumeOptions(fields: Fields): Partial<MountInput> {
  return {
    noCopy: fields.parsed('nocopy', parseFlag) ?? false,
    subpath: fields.text('subpath') ?? '',
    volumeLabels: fields.pairs('labels'),
  };
}

function tmpfsOptions(fields: Fields): Partial<MountInput> {
  return {
    tmpfsSizeBytes: fields.parsed('size', parseSize) ?? 0,
    // Read a mode such as 1777 or 755 as octal. A YAML number is decimal, but these modes only make sense as octal.
    tmpfsMode: /^1?7[0-7]{2}$/.test(fields.text('mode') ?? '')
      ? (fields.parsed('mode', parseMode) ?? 0)
      : modeOf(fields),
  };
}

/** Parses a `tmpfs` entry such as `/run` or `/run:size=64m,mode=1777`. */
function parseTmpfs(text: string): Parsed<MountInput> {
  const [target = '', options = ''] = text.split(':');
  if (!target.startsWith('/')) return bad(`'${text}': the container path must be absolute`);
  const mount: MountInput = { type: 'TMPFS', target };
  for (const option of options.split(',').filter((part) => part !== '')) {
    const [key = '', value = ''] = option.split('=');
    const parsed = key === 'size' ? parseSize(value) : key === 'mode' ? parseMode(value) : undefined;
    if (key === 'ro') mount.readOnly = true;
    else if (parsed?.ok) mount[key === 'size' ? 'tmpfsSizeBytes' : 'tmpfsMode'] = parsed.value;
    // Skip the options that a tmpfs mount has by default.
    else if (!['rw', 'noexec', 'nosuid', 'nodev'].includes(key)) {
      if (parsed !== undefined && !/^size=\d+%$/.test(option)) return parsed;
      mount.tmpfsOptions = [...(mount.tmpfsOptions ?? []), option];
    }
  }
  return good(mount);
}
