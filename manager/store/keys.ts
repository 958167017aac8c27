import {
  isGlobal,
  joinedServicesOf,
  optionsOf,
  type StoredKind,
  type ObjectOfKind,
  type Service,
  type Task,
} from '../../proto/model/index.ts';
import { hadRouteDown } from '../../proto/model/legacy/error-kinds.ts';
import { ingressPortsOf } from '../../proto/model/routes/ingress-settings.ts';
import { hostsOf, passwordsInForce } from '../../proto/model/routes/routes.ts';
import { groupKeyOf } from '../../proto/model/services/service-options.ts';
import { acceptsTasks, isShuttingDown, isStaying } from '../../proto/model/cluster/shutdown.ts';
import { stackOf } from '../../proto/model/stacks/stack.ts';
import { countersOf } from '../../proto/model/services/task-counts.ts';
import { blocksOf } from '../../proto/model/network/port-index.ts';
import { heldPorts } from '../../proto/model/network/held-ports.ts';

/**
 * Builds an index key from its parts. Each part is terminated by NUL, which no ID or name contains. Many objects may share a lookup key,
 * whereas the store rejects a transaction that would give a unique key to a second object.
 */
export function joinKey(...parts: readonly string[]): string {
  let key = '';
  for (const part of parts) key += `${part}\0`;
  return key;
}

/** Returns the part of an index key that identifies a task's slot: the replica number, or the node ID for a global service. */
export function slotKey(task: Pick<Task, 'slot' | 'nodeId'>): string {
  return task.slot === 0 ? `@${task.nodeId}` : String(task.slot).padStart(6, '0');
}

type KeysOfKind = { readonly [K in StoredKind]?: (object: ObjectOfKind[K]) => string[] };

const lookupKeys: KeysOfKind = {
  TASK: (task) => [joinKey('slot', task.serviceId, slotKey(task)), joinKey('node', task.nodeId)],
  ENDPOINT: (endpoint) => [joinKey('network', endpoint.networkId), joinKey('task', endpoint.taskId)],
  SERVICE: (service) => [
    ...(service.removing ? [] : referencesOf(service).map((id) => joinKey('uses', id))),
    ...(isGlobal(service.spec.mode) ? [joinKey('global')] : []),
    ...(optionsOf(service).oneOff && !service.removing ? [joinKey('one-off')] : []),
    ...((optionsOf(service).autoscale ?? service.autoscale) && !service.removing ? [joinKey('autoscale')] : []),
    ...joinedServicesOf(service.spec.task.container).map((name) => joinKey('joins', name)),
    ...new Set(service.spec.task.container.mounts.map(({ source }) => joinKey('mounts', source))),
    ...(service.removing ? [joinKey('removing')] : []),
    ...domainKeys(service),
    ...memberKeys(service),
    ...stackKeys(service),
    ...publishedKeys(service),
    ...(ingressPortsOf(service.spec).length > 0 && !service.removing ? [joinKey('ingress-port')] : []),
  ],
  NETWORK: stackKeys,
  SECRET: stackKeys,
  CONFIG: stackKeys,
  CERTIFICATE: ({ names }) => names.map((name) => joinKey('name', name)),
  CREDENTIAL: ({ details }) => [joinKey('fingerprint', details.fingerprint)],
  REVISION: ({ stack, summary }) => [
    joinKey('stack', stack, String(summary.revision).padStart(10, '0')),
    ...(summary.status === 'unverified' && hadRouteDown(summary) ? [joinKey('route-down')] : []),
  ],
  DEPLOYMENT: ({ status, hadMoreSteps }) => [
    joinKey('stack', status.stack, String(status.number).padStart(10, '0')),
    ...(status.state === 'DEPLOYMENT_RUNNING' ? [joinKey('running')] : []),
    ...(hadMoreSteps === undefined ? [] : [joinKey('late')]),
  ],
  VOLUME: ({ copies, anonymous, isUnverified, database, claims, stack }) => [
    ...new Set(database === undefined ? [] : claims.map(({ service }) => joinKey('database', service))),
    ...(stack === undefined ? [] : [joinKey('stack', stack)]),
    ...copies.map(({ nodeId }) => joinKey('node', nodeId)),
    ...(anonymous === undefined ? [] : [joinKey('anonymous', anonymous.service)]),
    ...(isUnverified ? [joinKey('unverified')] : []),
  ],
  STACK: ({ preview, unfinishedClones, checkpoints, variablesExpireAtMs }) => [
    ...(variablesExpireAtMs === undefined ? [] : [joinKey('expiring-variables')]),
    ...(checkpoints.length > 0 ? [joinKey('checkpoints')] : []),
    ...(preview === undefined ? [] : [joinKey('preview')]),
    ...(unfinishedClones.length > 0 ? [joinKey('unfinished-clones')] : []),
  ],
  KEPT_COPY: ({ location, of, form }) => [
    joinKey('location', location),
    joinKey('of', of.source),
    ...(form === 'KEPT_UNMOUNTED' ? [joinKey('unmounted', of.anonymous?.service ?? of.source)] : []),
  ],
  CHECKPOINT: ({ stack }) => [joinKey('stack', stack)],
  UPCOMING_SERVICE: ({ stack }) => [joinKey('stack', stack)],
  NODE: (node) => [
    joinKey('hostname', node.description.hostname),
    ...(node.manager === undefined ? [] : [joinKey('manager')]),
    ...(isShuttingDown(node) ? [joinKey('shutting-down')] : []),
    ...(node.description.storage?.checkpoints.length ? [joinKey('checkpoints')] : []),
  ],
};

/**
 * Quick checks that two versions of an object have the same lookup keys. They let most writes of tasks and endpoints, the most frequently
 * written kinds, skip computing those keys.
 */
const sameLookupKeys: { readonly [K in StoredKind]?: (a: ObjectOfKind[K], b: ObjectOfKind[K]) => boolean } = {
  TASK: (a, b) => a.nodeId === b.nodeId && a.slot === b.slot && a.serviceId === b.serviceId,
  ENDPOINT: (a, b) => a.networkId === b.networkId && a.taskId === b.taskId,
};

const counterKeys: KeysOfKind = {
  TASK: (task) => countersOf(task).map((counter) => joinKey(task.serviceId, counter)),
  NODE: (node) => [
    ...(isStaying(node) ? [joinKey('staying')] : []),
    ...(acceptsTasks(node) ? [joinKey('accepting')] : []),
  ],
};

const uniqueKeys: KeysOfKind = {
  // A service that is being removed has no unique keys, so that users can reuse its name immediately.
  SERVICE: (service) => (service.removing ? [] : [joinKey('name', service.spec.name)]),
  NETWORK: (network) => (network.removing ? [] : [joinKey('name', network.spec.name)]),
  SECRET: (secret) => [joinKey('name', secret.spec.name)],
  CONFIG: (config) => [joinKey('name', config.spec.name)],
};

/** Returns the IDs of the networks, secrets and configs that a service's current spec refers to, without duplicates. */
function referencesOf(service: Service): string[] {
  const { container, networks } = service.spec.task;
  const files = [...container.secrets, ...container.configs].map((file) => file.source);
  return [...new Set([...networks.map((attachment) => attachment.network), ...files])];
}

function stackKeys({ spec }: { readonly spec: { readonly labels: Record<string, string> } }): string[] {
  const stack = stackOf(spec);
  return stack === undefined ? [] : [joinKey('stack', stack)];
}

function memberKeys(service: Service): string[] {
  const key = groupKeyOf(service);
  return key === undefined || service.removing ? [] : [joinKey('member-of', key)];
}

function domainKeys(service: Service): string[] {
  const hosts = hostsOf(service);
  if (hosts.length === 0) return [];
  const secrets = passwordsInForce(service).map((name) => joinKey('password', name));
  return [joinKey('routed'), ...hosts.map((host) => joinKey('host', host)), ...secrets];
}

/** Returns the lookup keys of the blocks of port numbers in which a service has published ports, in both ingress and host mode. */
export function publishedKeys(service: Service): string[] {
  return [...new Set(heldPorts(service).flatMap((port) => blocksOf(port)))].map((block) => joinKey('published', block));
}

export function lookupKeysOf<K extends StoredKind>(kind: K, object: ObjectOfKind[K]): string[] {
  return lookupKeys[kind]?.(object) ?? [];
}

/** Whether two versions of an object are known to have the same lookup keys. It may return false even if the keys are equal. */
export function hasSameLookupKeys<K extends StoredKind>(kind: K, a: ObjectOfKind[K], b: ObjectOfKind[K]): boolean {
  return sameLookupKeys[kind]?.(a, b) ?? false;
}

export function counterKeysOf<K extends StoredKind>(kind: K, object: ObjectOfKind[K]): string[] {
  return counterKeys[kind]?.(object) ?? [];
}

export function uniqueKeysOf<K extends StoredKind>(kind: K, object: ObjectOfKind[K]): string[] {
  return uniqueKeys[kind]?.(object) ?? [];
}
