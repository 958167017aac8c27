import { isEqual } from '../index.ts';
import type { ContainerSpec } from '../../gen/tallship/v1/ContainerSpec.ts';
import type { DataSpec } from '../../gen/tallship/v1/DataSpec.ts';
import type { NetworkSpec } from '../../gen/tallship/v1/NetworkSpec.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import type { TaskSpec } from '../../gen/tallship/v1/TaskSpec.ts';
import { formatBitRate } from '../network/bandwidth.ts';
import { cutAlike } from '../network/port-index.ts';
import { expandPorts, type PortRange } from '../network/port-range.ts';
import { passwordSecretsOf } from '../routes/domain-labels.ts';
import { deployedReplicas } from './kept-scale.ts';
import { isServiceLabel, pickLabels } from '../labels/check.ts';
import { label } from '../labels/table.ts';
import { declaresManyTasks, labelsWithHookScopes, preStartLabel } from '../services/pre-start.ts';
import { isJob } from '../services/service-mode.ts';
import { behaviorLabel, scheduleLabel } from '../services/service-options.ts';
import { buildInputsLabel, imageLabel } from './stack.ts';
import { withoutVolumeSettings } from '../data/replication-options.ts';

/** Specs of a stack with all their defaults filled in, so that they can be compared with stored ones. */
export interface StackSpecs {
  readonly services: readonly ServiceSpec[];
  readonly networks: readonly NetworkSpec[];
  readonly secrets: readonly DataSpec[];
  readonly configs: readonly DataSpec[];
}

interface Stored<Spec> {
  readonly id: string;
  readonly version: number;
  readonly spec: Spec;
  /** Set for a secret or config that has been rotated. */
  readonly rotation?: object | undefined;
}

/** The stack's stored objects. Their specs refer to other objects by name. */
export interface StoredStack {
  readonly services: readonly Stored<ServiceSpec>[];
  readonly networks: readonly Stored<NetworkSpec>[];
  readonly secrets: readonly Stored<DataSpec>[];
  readonly configs: readonly Stored<DataSpec>[];
}

/** The planned action for one object. `extra` means that the object is stored, but is not in the file. */
export type Step<Spec> =
  | { readonly action: 'create'; readonly name: string; readonly spec: Spec }
  | {
      readonly action: 'update';
      readonly name: string;
      readonly spec: Spec;
      readonly stored: Stored<Spec>;
      /** One line for each difference, with the values in plain text. `listChanges` and `planLines` hide the values that may be secret. */
      readonly differences: readonly string[];
    }
  | { readonly action: 'unchanged' | 'extra'; readonly name: string; readonly stored: Stored<Spec> };

export interface StackPlan {
  readonly networks: readonly Step<NetworkSpec>[];
  readonly secrets: readonly Step<DataSpec>[];
  readonly configs: readonly Step<DataSpec>[];
  readonly services: readonly Step<ServiceSpec>[];
}

/** The steps from the stored objects to the file's specs. Planning again after they are applied yields no change. */
export function planStack(wanted: StackSpecs, stored: StoredStack): StackPlan {
  const tasks = wanted.services.map(({ task }) => task);
  const networks = tasks.flatMap((task) => task.networks.map(({ network }) => network));
  const secrets = [
    ...tasks.flatMap(({ container }) => container.secrets.map(({ source }) => source)),
    ...wanted.services.flatMap(({ labels }) => passwordSecretsOf(labels)),
  ];
  const configs = tasks.flatMap(({ container }) => container.configs.map(({ source }) => source));
  return {
    networks: withoutExternal(
      stepsOf(wanted.networks, stored.networks, (spec) => spec),
      networks,
    ),
    // Do not compare the data of secrets and configs. Their names contain a digest, so the same name means an unchanged source.
    secrets: withoutExternal(stepsOf(wanted.secrets, stored.secrets, keepData), secrets),
    configs: withoutExternal(stepsOf(wanted.configs, stored.configs, keepData), configs),
    services: stepsOf(wanted.services, stored.services, preserveDeployedFields, (before, after) =>
      specDifferences(before, after),
    ),
  };
}

/**
 * Leaves external objects out of those that the plan would remove. An object that the services use, but that the file does not define, is
 * external, even if it has the stack's label.
 */
function withoutExternal<Spec>(steps: readonly Step<Spec>[], references: readonly string[]): Step<Spec>[] {
  const used = new Set(references);
  return steps.filter((step) => step.action !== 'extra' || !(used.has(step.name) || used.has(step.stored.id)));
}

function keepData(wanted: DataSpec, stored: DataSpec): DataSpec {
  return { ...wanted, data: stored.data };
}

/**
 * Carries over from the stored spec what a deploy must not reset. For example, `service update --force` raises `forceUpdate`, and a deploy
 * must not lower it again.
 */
function preserveDeployedFields(wanted: ServiceSpec, stored: ServiceSpec): ServiceSpec {
  const before = stored.task;
  const forceUpdate = Math.max(wanted.task.forceUpdate, before.forceUpdate);
  const { container, ...rest } = keepExactImage(wanted.task, before);
  // Keep the service labels that earlier releases left on the container, because removing them there would restart the tasks.
  const old = before.container.labels;
  const left = pickLabels(old, (key) => isServiceLabel(key) && old[key] === wanted.labels[key]);
  const isSameImage = container.image === before.container.image && container.labels[imageLabel] === old[imageLabel];
  const inputs = pickLabels(old, (key) => isSameImage && key === buildInputsLabel);
  const kept = { ...keepKeyOrder(container, before.container), labels: { ...inputs, ...container.labels, ...left } };
  const task = { ...rest, container: kept, forceUpdate };
  // Keep the hostnames that `stack import` has recorded, because a program may find its data by its hostname.
  const imported = pickLabels(stored.labels, (key) => key === label.importedHostnames.key);
  const spec = {
    ...wanted,
    labels: { ...imported, ...wanted.labels },
    replicas: deployedReplicas(wanted, stored),
    task,
  };
  // Any change to the spec reruns a job that has no schedule. For such a job, put off copying the labels from its container to the service
  // until its next real change.
  const wouldRerun = isJob(spec.mode) && !(scheduleLabel in spec.labels);
  const isDeferred = (key: string): boolean => wouldRerun && key in left;
  const labels = { ...pickLabels(spec.labels, (key) => !isDeferred(key)), ...pickLabels(stored.labels, isDeferred) };
  // Do not count a new behavior label as a change. A service from an earlier release switches to Compose's behavior with its next real
  // change.
  if (!(behaviorLabel in stored.labels)) delete labels[behaviorLabel];
  // Nor is it a change to record what the hooks of such a service already mean.
  const isImplied =
    (wouldRerun && !declaresManyTasks(stored)) || labels[preStartLabel] === labelsWithHookScopes(stored)[preStartLabel];
  if (!(preStartLabel in stored.labels) && isImplied) delete labels[preStartLabel];
  return isEqual({ ...spec, labels }, stored) ? stored : spec;
}

/**
 * Keeps the stored order of lists that differ only in their order. These lists are mappings in a Compose file, where the order of keys
 * means nothing.
 */
function keepKeyOrder(wanted: ContainerSpec, before: ContainerSpec): ContainerSpec {
  const keep = <T>(list: T[], stored: T[] | undefined, keyOf: (item: T) => string): T[] => {
    const byKey = (items: T[]): unknown => Object.groupBy(items, keyOf);
    return stored !== undefined && isEqual(byKey(list), byKey(stored)) ? stored : list;
  };
  const variableOf = (entry: string): string => entry.replace(/=.*/s, '');
  const hooks = (kind: 'preStart' | 'postStart' | 'preStop'): ContainerSpec['preStart'] =>
    wanted[kind].map((hook, index) => ({ ...hook, env: keep(hook.env, before[kind][index]?.env, variableOf) }));
  return {
    ...wanted,
    env: keep(wanted.env, before.env, variableOf),
    ulimits: keep(wanted.ulimits, before.ulimits, ({ name }) => name),
    extraHosts: keep(wanted.extraHosts, before.extraHosts, (entry) => entry.replace(/:.*/, '')),
    // Ignore the order of secrets too, because the order of the environment decides the order of the secrets that it refers to.
    secrets: keep(wanted.secrets, before.secrets, ({ target }) => target),
    preStart: hooks('preStart'),
    postStart: hooks('postStart'),
    preStop: hooks('preStop'),
  };
}

/** Keeps the deployed digest or image ID for an image that this deploy has neither built nor resolved. */
function keepExactImage(wanted: TaskSpec, before: TaskSpec): TaskSpec {
  const { container, placement } = wanted;
  const { image, imageContent } = before.container;
  const id = before.container.labels[imageLabel];
  const isSameName = image === container.image || image.startsWith(`${container.image}@`);
  if (!isSameName || imageLabel in container.labels || container.pullPolicy !== before.container.pullPolicy)
    return wanted;
  const labels = id === undefined ? container.labels : { [imageLabel]: id, ...container.labels };
  const { platforms } =
    placement.platforms.length === 0 && before.container.platform === '' ? before.placement : placement;
  return {
    ...wanted,
    container: { ...container, image, imageContent, labels },
    placement: { ...placement, platforms },
  };
}

function stepsOf<Spec extends { readonly name: string }>(
  wanted: readonly Spec[],
  stored: readonly Stored<Spec>[],
  adapt: (wanted: Spec, stored: Spec) => Spec,
  describe: (before: Spec, after: Spec) => string[] = (before, after) => differencesOf(before, after, ''),
): Step<Spec>[] {
  const byName = new Map(stored.map((one) => [one.spec.name, one]));
  const steps = wanted.map((original): Step<Spec> => {
    const { name } = original;
    const before = byName.get(name);
    byName.delete(name);
    if (before === undefined) return { action: 'create', name, spec: original };
    const spec = adapt(original, before.spec);
    if (isEqual(spec, before.spec)) return { action: 'unchanged', name, stored: before };
    return { action: 'update', name, spec, stored: before, differences: describe(before.spec, spec) };
  });
  const extra = [...byName.values()].map((one) => ({ action: 'extra', name: one.spec.name, stored: one }) as const);
  return [...steps, ...extra];
}

export function specDifferences(before: ServiceSpec, after: ServiceSpec): string[] {
  const lines = differencesOf(readable(before, after), readable(after, before), '');
  return lines.length > 0 ? lines : differencesOf(originsOf(before), originsOf(after), '');
}

/**
 * Describes where each mount's project files come from. Only the origin changes when another node deploys the same files, as after a
 * restore on new hosts.
 */
function originsOf({ task }: ServiceSpec): unknown {
  const origins = task.container.mounts.flatMap(({ target, project }): [string, string][] => {
    if (project === undefined) return [];
    const place = project.nodeId === '' ? 'outside the cluster' : `on node ${project.nodeId}`;
    return [[`origin of the files at ${target}`, `${project.key} ${place}${project.seedOnly ? ', sent once' : ''}`]];
  });
  return Object.fromEntries(origins);
}

/**
 * Reshapes a spec for a readable diff. Project files are listed apart from their mounts, so that an edit is one short line. Image content
 * and volume settings are left out, because the image label already shows a rebuild, and the plan's lines for volumes show their settings.
 * Port ranges are cut, so that the ports that `other` has too make no difference.
 */
function readable(spec: ServiceSpec, other: ServiceSpec): unknown {
  const { imageContent: _imageContent, mounts, ...container } = withoutVolumeSettings(spec.task).container;
  const files = mounts.flatMap(({ target, project }): [string, string][] => {
    if (project === undefined) return [];
    const version = project.digest.slice('sha256:'.length).slice(0, 12) || 'not sent';
    return [[`files at ${target}`, project.dataRoot === '' ? version : `${version} (pinned)`]];
  });
  const plain = mounts.map(({ project: _project, ...mount }) => mount);
  const labels = pickLabels(container.labels, (key) => key !== buildInputsLabel);
  const task = { ...spec.task, container: { ...container, labels, mounts: plain } };
  return { ...spec, task, ports: cutAlike(spec.ports, other.ports), ...Object.fromEntries(files) };
}

/** Lists the differences between two values, one line each, such as `task.container.image: nginx:1 -> nginx:2`. */
function differencesOf(before: unknown, after: unknown, path: string): string[] {
  if (isEqual(before, after)) return [];
  if (isTable(before) && isTable(after)) {
    const keys = [...new Set([...Object.keys(before), ...Object.keys(after)])];
    return keys.flatMap((key) => differencesOf(before[key], after[key], path === '' ? key : `${path}.${key}`));
  }
  if (Array.isArray(before) && Array.isArray(after)) {
    const gone = before.filter((item) => !after.some((other) => isEqual(item, other)));
    const added = after.filter((item) => !before.some((other) => isEqual(item, other)));
    if (gone.length + added.length === 0) return [`${path}: reordered`];
    // Scripts read these lines in JSON, which lists single ports.
    const linesOf = (sign: string, items: readonly unknown[]): string[] =>
      (path === 'ports' ? expandPorts(items as PortRange[]) : items).map((item) => `${path}: ${sign} ${textOf(item)}`);
    return [...linesOf('-', gone), ...linesOf('+', added)];
  }
  const [from, to] = [before, after].map((value) => {
    if (typeof value === 'number' && path.endsWith('BitsPerSecond')) return formatBitRate(value);
    return value === '' && [before, after].includes(undefined) ? '(empty)' : textOf(value);
  });
  return [`${path}: ${from} -> ${to}`];
}

function isTable(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array);
}

/** A value for display, without its empty fields. */
function textOf(value: unknown): string {
  if (value === undefined || value === '') return '(none)';
  if (!isTable(value)) return Array.isArray(value) ? JSON.stringify(value) : String(value as string | number | boolean);
  const parts = Object.entries(value).filter(([, item]) => !isEmpty(item));
  return parts.map(([key, item]) => `${key}=${textOf(item)}`).join(' ');
}

function isEmpty(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.keys(value).length === 0;
  return value === undefined || value === '' || value === 0 || value === false;
}
