import type { IngressConfig } from '../../../proto/gen/tallship/v1/IngressConfig.ts';
import type { IngressServer } from '../../../proto/gen/tallship/v1/IngressServer.ts';
import { fallbacksOf } from './absent-agent.ts';
import type { ProxyFiles } from './files.ts';
import { twinSlotOf } from './twins.ts';

/** What the agent has measured about its own node. `balancer-check.ts` acts on it. */
export interface Standing {
  readonly isSick: boolean;
  /** Whether some site needs a service whose tasks are all behind dead links. */
  readonly lacksService: boolean;
  /** Whether dead links leave this node no site to serve. */
  readonly servesNoSite: boolean;
}

/** What this node's proxy needs to know about the node itself. It changes without a reload. */
export interface OwnNode {
  readonly taskIds: ReadonlySet<string>;
  readonly standing: Standing;
  /** The overlay addresses of the proxies that this one asks whether they are fit. */
  readonly peerAddresses: readonly string[];
}

export interface ProxyConfig extends IngressConfig {
  readonly node?: OwnNode | undefined;
}

/**
 * A `server` entry of an HAProxy worker. Successive tasks reuse these slots, because HAProxy 2.4 cannot add a server with health checks at
 * runtime.
 */
export interface Slot {
  /** The slot's name, as `<service ID>/s<number>`. */
  readonly name: string;
  /** The server's address, as `address:port`. */
  readonly target: string;
  readonly isEnabled: boolean;
  readonly weight: number;
  /** The slot's weight in the backend's twin, if there is one. */
  readonly twinWeight?: number | undefined;
  /** Connections that carry a request, a WebSocket or an event stream. */
  readonly usedConnections: number;
}

export interface WorkerState {
  readonly slots: readonly Slot[];
  /** Task IDs by slot name. */
  readonly tasks: ReadonlyMap<string, string>;
  /** The responses to ACME challenges, by path. */
  readonly challenges: ReadonlyMap<string, string>;
  readonly fallbacks: ReadonlyMap<string, string>;
  readonly health: ReadonlyMap<string, string>;
}

export const challengePath = '/.well-known/acme-challenge/';
const slotsMin = 8;

/** The number of server slots in a backend. It leaves room for a replacement of every task. */
export function slotCount(servers: number): number {
  return Math.max(slotsMin, 2 * servers + 2);
}

export function targetOf({ address, port }: Pick<IngressServer, 'address' | 'port'>): string {
  return `${address}:${port}`;
}

export function serviceOf(slotName: string): string {
  return slotName.slice(0, slotName.indexOf('/'));
}

export function challengesOf({ challenges }: IngressConfig): Map<string, string> {
  return new Map(challenges.map(({ token, response }) => [challengePath + token, response]));
}

/** The entries of the health map, which has a key for each fact that is true. */
export function healthOf({ node }: ProxyConfig): Map<string, string> {
  return new Map(Object.entries(node?.standing ?? {}).flatMap(([fact, isTrue]) => (isTrue ? [[fact, 'true']] : [])));
}

/** The runtime commands that give a worker the servers and maps of `config`; undefined if it has too few free slots. */
export function planCommands(config: ProxyConfig, worker: WorkerState, files: ProxyFiles): string[] | undefined {
  const wanted = new Map(
    config.servers.map((server) => [`${server.serviceId} ${server.id} ${targetOf(server)}`, server]),
  );
  const changes: string[] = [];
  const removals: string[] = [];
  const placed = new Map<string, IngressServer>();
  for (const slot of worker.slots.filter(({ isEnabled }) => isEnabled)) {
    const { name, target, weight, twinWeight = weight } = slot;
    const key = `${serviceOf(name)} ${worker.tasks.get(name)} ${target}`;
    const server = wanted.get(key);
    wanted.delete(key);
    if (server !== undefined) placed.set(name, server);
    // Disable a removed server with the `maint` state, which also closes its pooled connections and overrides sticky cookies.
    if (server === undefined) removals.push(`set server ${name} state maint`);
    else if (server.weight !== weight || server.weight !== twinWeight)
      changes.push(...setWithTwin(slot, `weight ${server.weight}`));
  }
  const unused = worker.slots.filter(({ isEnabled, usedConnections }) => !isEnabled && usedConnections === 0);
  const free = Map.groupBy(unused, ({ name }) => serviceOf(name));
  for (const server of wanted.values()) {
    const { id, serviceId, address, port, weight } = server;
    const slot = free.get(serviceId)?.shift();
    if (slot === undefined) return undefined;
    placed.set(slot.name, server);
    changes.push(
      setEntry(files.tasksMap, worker.tasks, slot.name, id),
      ...setWithTwin(slot, `addr ${address} port ${port}`),
      ...setWithTwin(slot, `weight ${weight}`),
      `set server ${slot.name} state ready`,
    );
  }
  // Put the removals after the changes, so that a service is never without a server in between.
  return [
    ...changes,
    ...removals,
    ...planMap(files.challengesMap, worker.challenges, challengesOf(config)),
    ...planMap(files.fallbacksMap, worker.fallbacks, fallbacksOf(placed, config.node?.taskIds)),
    ...planMap(files.healthMap, worker.health, healthOf(config)),
  ];
}

/** The commands that change a slot's address or weight. HAProxy copies only a slot's state to its twin, not these settings. */
function setWithTwin({ name, twinWeight }: Slot, setting: string): string[] {
  return [name, ...(twinWeight === undefined ? [] : [twinSlotOf(name)])].map((one) => `set server ${one} ${setting}`);
}

function planMap(file: string, present: ReadonlyMap<string, string>, wanted: ReadonlyMap<string, string>): string[] {
  const changed = [...wanted].filter(([key, value]) => present.get(key) !== value);
  const removed = [...present.keys()].filter((key) => !wanted.has(key));
  return [
    ...changed.map(([key, value]) => setEntry(file, present, key, value)),
    ...removed.map((key) => `del map ${file} ${key}`),
  ];
}

function setEntry(file: string, present: ReadonlyMap<string, string>, key: string, value: string): string {
  return `${present.has(key) ? 'set' : 'add'} map ${file} ${key} ${value}`;
}
