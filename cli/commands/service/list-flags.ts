import type { ContainerSpec } from '../../../proto/gen/tallship/v1/ContainerSpec.ts';
import type { FileReference } from '../../../proto/gen/tallship/v1/FileReference.ts';
import type { PublishedPort } from '../../../proto/gen/tallship/v1/PublishedPort.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isServiceLabel } from '../../../proto/model/labels/check.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { withDefaults } from '../../client/defaults.ts';
import { withoutDigest } from '../../compose/convert/names.ts';
import { parseMount } from '../../values/mount.ts';
import { networkFields, pairOf } from '../../values/pairs.ts';
import { parsePublish } from '../../values/publish.ts';
import { defaultTarget, parseFileReference } from '../../values/file-reference.ts';
import { parseUlimit } from '../../values/ulimit.ts';
import { take, type Flag } from '../shared/flags.ts';
import { readEnvFile } from '../shared/env-file.ts';
import { PortIndex } from '../../../proto/model/network/port-index.ts';
import {
  fixedPorts,
  formatPorts,
  isSameMapping,
  mergePorts,
  portsAt,
  shiftOf,
} from '../../../proto/model/network/port-range.ts';

export interface ServiceFlag extends Flag<ServiceSpec> {
  /** The only command that has this flag. It is absent if both `service create` and `service update` have the flag. */
  readonly on?: 'create' | 'update';
  /** For a flag that removes an entry from a list: the list's entries, for the warning that nothing matched. */
  readonly entries?: (spec: ServiceSpec) => string[];
}

interface ListFlag {
  readonly name: string;
  readonly short?: string | undefined;
  readonly value: string;
  /** The placeholder for the argument of `--x-rm`, if that takes a key instead of a whole value. */
  readonly key?: string;
  readonly description: string;
  readonly add: (spec: ServiceSpec, value: string) => void;
  readonly remove: (spec: ServiceSpec, value: string) => void;
  /** The list's entries as `--x-rm` takes them. They are printed, so they must not hold the values of variables. */
  readonly entries: (spec: ServiceSpec) => string[];
}

/** Defines the flags for a list setting: `--x` on `service create`, and `--x-rm` and `--x-add` on `service update`. */
function listFlag({ name, short, value, key = value, description, add, remove, entries }: ListFlag): ServiceFlag[] {
  const shortFlag = short === undefined ? '' : `-${short}, `;
  return [
    {
      flags: `${shortFlag}--${name} <${value}>`,
      description: `add ${description}`,
      on: 'create',
      many: true,
      apply: add,
    },
    {
      flags: `--${name}-rm <${key}>`,
      description: `remove ${description.replace(/, such as .*/, '')}`,
      on: 'update',
      many: true,
      apply: remove,
      entries,
    },
    { flags: `--${name}-add <${value}>`, description: `add ${description}`, on: 'update', many: true, apply: add },
  ];
}

const container = (spec: ServiceSpec): ContainerSpec => spec.task.container;

/** Defines the flags for a list of strings without duplicates. */
function textList(name: string, description: string, listOf: (spec: ServiceSpec) => string[]): ServiceFlag[] {
  return listFlag({
    name,
    value: 'value',
    description,
    add: (spec, value) => {
      if (!listOf(spec).includes(value)) listOf(spec).push(value);
    },
    entries: listOf,
    remove: (spec, value) => removeWhere(listOf(spec), (item) => item === value),
  });
}

/** Defines the flags for a map of `key=value` pairs. */
function pairList(
  name: string,
  description: string,
  mapOf: (spec: ServiceSpec) => Record<string, string>,
  short?: string,
): ServiceFlag[] {
  return listFlag({
    name,
    short,
    value: 'key=value',
    key: 'key',
    description,
    add: (spec, value) => void Object.assign(mapOf(spec), pairOf(value)),
    entries: (spec) => Object.keys(mapOf(spec)),
    remove: (spec, key) => {
      delete mapOf(spec)[key];
    },
  });
}

/**
 * Removes a container label. If the key is one of Tallship's service labels, which are moved from the container to the service, the label
 * is removed from the service.
 */
function removeContainerLabel(spec: ServiceSpec, key: string): void {
  const { labels } = container(spec);
  delete (isServiceLabel(key) && !(key in labels) ? spec.labels : labels)[key];
}

function removeWhere<T>(list: T[], matches: (item: T) => boolean): void {
  list.splice(0, list.length, ...list.filter((item) => !matches(item)));
}

function setEnv({ env }: ContainerSpec, value: string): void {
  // A name alone takes the value from the environment of this command, as Docker does.
  const line = value.includes('=') ? value : `${value}=${process.env[value] ?? ''}`;
  const name = line.slice(0, line.indexOf('='));
  removeWhere(env, (item) => item.startsWith(`${name}=`));
  env.push(line);
}

function fileList(name: 'secret' | 'config', example: string): ServiceFlag[] {
  const listOf = (spec: ServiceSpec): FileReference[] => container(spec)[`${name}s`];
  return listFlag({
    name,
    value: name,
    description: `a ${name}, such as ${example}`,
    add: (spec, value) =>
      listOf(spec).push(withDefaults('FileReference', take(`--${name}`, parseFileReference(value, name)))),
    entries: (spec) => listOf(spec).map(({ source }) => source),
    remove: (spec, value) => {
      const named = filesNamed(listOf(spec), value, { stack: stackOf(spec), kind: name });
      removeWhere(listOf(spec), (file) => named.includes(file));
    },
  });
}

/**
 * The secrets or configs that `name` selects: by their name in the cluster, or else by their name in the Compose file if only one has it.
 * The file name in the container counts only for an object that a deploy has created. After a rotation by hand, the new secret has the old
 * one's file name, and a repeated removal of the old one must not remove it.
 */
function filesNamed(
  files: readonly FileReference[],
  name: string,
  { stack, kind }: { readonly stack: string | undefined; readonly kind: string },
): FileReference[] {
  const exact = files.filter(({ source }) => source === name);
  if (exact.length > 0 || stack === undefined) return exact;
  const matches = files.filter(({ source, target }) => {
    const base = withoutDigest(source);
    return base !== source && ([name, `${stack}_${name}`].includes(base) || target === defaultTarget(name, kind));
  });
  return new Set(matches.map(({ source }) => source)).size === 1 ? matches : [];
}

function addMount({ mounts }: ContainerSpec, value: string): void {
  const mount = take(
    '--mount',
    parseMount(value, (path) => path),
  );
  removeWhere(mounts, ({ target }) => target === mount.target);
  mounts.push(withDefaults('Mount', mount));
}

/** Adds published ports. Adding a mapping that already exists is not an error, so that scripts can run twice. */
function addPort(spec: ServiceSpec, value: string): void {
  const added = take('--publish', parsePublish(value));
  spec.ports = mergePorts([...new PortIndex(fixedPorts(added)).outside(spec.ports, isSameMapping), ...added]);
}

/** Removes published ports. `value` is a target port, or any form of `--publish` to select one of several mappings of that port. */
function removePort(spec: ServiceSpec, value: string): void {
  const removed = new PortIndex(take('--publish-rm', parsePublish(value)));
  const selects = (one: PublishedPort, port: PublishedPort): boolean =>
    one.publishedPort === 0 || shiftOf(one) === shiftOf(port);
  if (removed.inside(spec.ports, selects).length > 0) {
    spec.ports = mergePorts(removed.outside(spec.ports, selects));
    return;
  }
  const [meant] = portsAt(spec.ports, Number(value));
  const hint =
    meant && `; name the container's port, as in --publish-rm ${meant.targetPort}/${meant.protocol.toLowerCase()}`;
  throw new AppError('notFound', `--publish-rm: container port ${value} is not published${hint ?? ''}`);
}

function addGenericResource({ task: { reservations } }: ServiceSpec, value: string): void {
  const [, kind, count] = /^([^=\s]+)=([1-9]\d{0,8})$/.exec(value) ?? [];
  if (kind === undefined)
    throw new AppError('invalid', `--generic-resource ${value}: expected kind=count, such as gpu=2`);
  removeWhere(reservations.generic, (resource) => resource.kind === kind);
  reservations.generic.push({ kind, count: Number(count), name: '' });
}

function addNetwork(spec: ServiceSpec, value: string): void {
  const attachment = withDefaults('NetworkWish', {});
  for (const [key, text] of networkFields(value)) {
    if (key === 'name') attachment.network = text;
    else if (key === 'alias') attachment.aliases.push(text);
    else if (key === 'ip') attachment.ipv4 = text;
    else if (key === 'ip6') attachment.ipv6 = text;
    else if (key === 'driver-opt') Object.assign(attachment.driverOptions, pairOf(text));
    else
      throw new AppError('invalid', `--network ${value}: unknown field ${key}; use name, alias, ip, ip6 or driver-opt`);
  }
  spec.task.networks.push(attachment);
}

export const listFlags: readonly ServiceFlag[] = [
  {
    flags: '--env-file <file>',
    description: 'read environment variables from a file; --env overrides them',
    on: 'create',
    many: true,
    apply: (spec, path) => {
      const lines = readEnvFile(path).filter((line) => line.includes('=') || process.env[line] !== undefined);
      for (const line of lines) setEnv(container(spec), line);
    },
  },
  ...listFlag({
    name: 'env',
    short: 'e',
    value: 'NAME=value',
    key: 'NAME',
    description: 'an environment variable',
    add: (spec, value) => setEnv(container(spec), value),
    entries: (spec) => container(spec).env.map((line) => line.replace(/=.*/s, '')),
    remove: (spec, name) => removeWhere(container(spec).env, (line) => line.startsWith(`${name}=`)),
  }),
  ...listFlag({
    name: 'publish',
    short: 'p',
    value: 'port',
    description: 'a published port, such as 8080:80 or published=8080,target=80,mode=host',
    add: (spec, value) => addPort(spec, value),
    entries: (spec) => spec.ports.map((port) => `${formatPorts(port, 'targetPort')}/${port.protocol.toLowerCase()}`),
    remove: (spec, value) => removePort(spec, value),
  }),
  ...listFlag({
    name: 'mount',
    value: 'mount',
    key: 'target',
    description: 'a volume, bind or tmpfs mount, such as type=volume,source=data,target=/data',
    add: (spec, value) => addMount(container(spec), value),
    entries: (spec) => container(spec).mounts.map(({ target }) => target),
    remove: (spec, target) => removeWhere(container(spec).mounts, (mount) => mount.target === target),
  }),
  ...listFlag({
    name: 'network',
    value: 'network',
    description: 'a network, such as front or name=front,alias=web',
    add: addNetwork,
    entries: (spec) => spec.task.networks.map(({ network }) => network),
    remove: (spec, name) => removeWhere(spec.task.networks, ({ network }) => network === name),
  }),
  ...fileList('secret', 'key, source=key,target=/run/key,mode=0400, or secret://key for use in --env values'),
  ...fileList('config', 'site or source=site,target=/etc/site'),
  ...listFlag({
    name: 'ulimit',
    value: 'name=soft:hard',
    key: 'name',
    description: 'a ulimit',
    add: (spec, value) => {
      const limit = take('--ulimit', parseUlimit(value));
      removeWhere(container(spec).ulimits, ({ name }) => name === limit.name);
      container(spec).ulimits.push(limit);
    },
    entries: (spec) => container(spec).ulimits.map(({ name }) => name),
    remove: (spec, name) => removeWhere(container(spec).ulimits, (limit) => limit.name === name),
  }),
  ...listFlag({
    name: 'generic-resource',
    value: 'kind=count',
    key: 'kind',
    description: 'a reservation of a resource that nodes advertise, such as gpu=2',
    add: addGenericResource,
    entries: (spec) => spec.task.reservations.generic.map(({ kind }) => kind),
    remove: (spec, value) => removeWhere(spec.task.reservations.generic, ({ kind }) => kind === value.split('=')[0]),
  }),
  ...listFlag({
    name: 'placement-pref',
    value: 'spread=label',
    description: 'a placement preference, such as spread=node.labels.zone',
    add: (spec, value) => void spec.task.placement.spread.push(value.replace(/^spread=/, '')),
    entries: (spec) => spec.task.placement.spread.map((label) => `spread=${label}`),
    remove: (spec, value) =>
      removeWhere(spec.task.placement.spread, (label) => label === value.replace(/^spread=/, '')),
  }),
  ...textList(
    'constraint',
    'a placement constraint, such as node.labels.zone==a',
    (spec) => spec.task.placement.constraints,
  ),
  ...listFlag({
    name: 'host',
    value: 'name:address',
    description: 'an /etc/hosts entry',
    add: (spec, value) => {
      if (!container(spec).extraHosts.includes(value)) container(spec).extraHosts.push(value);
    },
    entries: (spec) => container(spec).extraHosts,
    remove: (spec, value) =>
      removeWhere(container(spec).extraHosts, (entry) => entry === value || entry.split(':')[0] === value),
  }),
  ...textList('dns', 'a DNS server', (spec) => container(spec).dns.servers),
  ...textList('dns-search', 'a DNS search domain', (spec) => container(spec).dns.search),
  ...textList('dns-option', 'a DNS resolver option', (spec) => container(spec).dns.options),
  ...textList('group', 'a supplementary group', (spec) => container(spec).groups),
  ...textList('device', 'a host device, such as /dev/x:/dev/y:rw', (spec) => container(spec).devices),
  ...textList('security-opt', 'a security option, such as no-new-privileges', (spec) => container(spec).securityOpt),
  // The container label flags are applied before the service label flags, so that `--container-label-rm` does not undo a `--label-add`.
  ...listFlag({
    name: 'container-label',
    value: 'key=value',
    key: 'key',
    description: 'a container label',
    add: (spec, value) => void Object.assign(container(spec).labels, pairOf(value)),
    entries: (spec) => Object.keys(container(spec).labels),
    remove: removeContainerLabel,
  }),
  ...pairList('label', 'a service label', (spec) => spec.labels, 'l'),
  ...pairList('sysctl', 'a sysctl', (spec) => container(spec).sysctls),
];
