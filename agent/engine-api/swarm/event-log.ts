import type { WatchEvent } from '../../../proto/gen/tallship/v1/WatchEvent.ts';
import { autoscalerActor } from '../../../proto/model/autoscale.ts';
import { unwrap, type KnownKind, type Network, type Node, type Service } from '../../../proto/model/index.ts';
import { actorAttribute } from '../actor.ts';
import { reachabilityOf, showAvailability, showNodeState, showRole } from './node-object.ts';
import { updateStateOf } from './service-object.ts';

/** A cluster event in Docker's format. */
export interface SwarmEvent {
  readonly type: string;
  readonly action: 'create' | 'update' | 'remove';
  readonly id: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly timeMs: number;
}

/** An object's event attributes. Docker reports changed ones with the suffixes `.old` and `.new`. */
interface Seen {
  readonly type: string;
  readonly name: string;
  readonly version: number;
  readonly facts: Readonly<Record<string, string>>;
}

/**
 * PURE: converts a watch into events. Each watch starts with a full listing. The first listing produces no events; later
 * ones reveal the changes missed between watches.
 */
export class EventLog {
  #known = new Map<string, Seen>();
  /** The objects that the current watch has listed; undefined once it has caught up. */
  #shown: Set<string> | undefined = new Set();
  #isFirst = true;
  /** Who marked an object for removal, by id. The cluster completes the removal later. */
  readonly #removers = new Map<string, string>();

  /** A new watch begins. */
  restart(): void {
    this.#shown = new Set();
  }

  take(change: WatchEvent, nowMs: number): SwarmEvent[] {
    const object = change.object && unwrap(change.object)?.object;
    if (object !== undefined && 'removing' in object && object.removing && change.actor !== '') {
      this.#removers.set(object.id, change.actor);
    }
    const reason = change.actor === autoscalerActor ? change.object?.service?.autoscale?.message : undefined;
    return this.#eventsOf(change, nowMs).map((event) => {
      const remover = event.action === 'remove' ? this.#removers.get(event.id) : undefined;
      if (remover !== undefined) this.#removers.delete(event.id);
      const cause = { ...actorAttribute(remover ?? change.actor), ...(reason && { 'tallship.reason': reason }) };
      return { ...event, attributes: { ...event.attributes, ...cause } };
    });
  }

  #eventsOf({ action, object }: WatchEvent, nowMs: number): SwarmEvent[] {
    if (action === 'CAUGHT_UP') return this.#catchUp(nowMs);
    const content = object === undefined ? undefined : unwrap(object);
    if (content === undefined) return [];
    const { id, updatedAtMs } = content.object;
    const before = this.#known.get(id);
    const now = describe(content);
    if (now === undefined) return [];
    if (action === 'REMOVED') return this.#forget(id, nowMs);
    this.#shown?.add(id);
    this.#known.set(id, now);
    if (before?.version === now.version || (this.#isFirst && this.#shown !== undefined)) return [];
    const attributes = { name: now.name, ...(before === undefined ? {} : changes(before.facts, now.facts)) };
    return [
      { type: now.type, action: before === undefined ? 'create' : 'update', id, attributes, timeMs: updatedAtMs },
    ];
  }

  #catchUp(nowMs: number): SwarmEvent[] {
    const shown = this.#shown ?? new Set();
    this.#shown = undefined;
    this.#isFirst = false;
    return [...this.#known.keys()].filter((id) => !shown.has(id)).flatMap((id) => this.#forget(id, nowMs));
  }

  #forget(id: string, timeMs: number): SwarmEvent[] {
    const before = this.#known.get(id);
    this.#known.delete(id);
    return before === undefined
      ? []
      : [{ type: before.type, action: 'remove', id, attributes: { name: before.name }, timeMs }];
  }
}

export const watchedKinds: KnownKind[] = ['SERVICE', 'NODE', 'NETWORK', 'SECRET', 'CONFIG'];

function describe(content: NonNullable<ReturnType<typeof unwrap>>): Seen | undefined {
  const { kind, object } = content;
  const { version } = object;
  switch (kind) {
    case 'SERVICE':
      return { type: 'service', name: object.spec.name, version, facts: serviceFacts(object) };
    case 'NODE':
      return { type: 'node', name: object.description.hostname, version, facts: nodeFacts(object) };
    case 'NETWORK':
      return { type: 'network', name: object.spec.name, version: networkVersion(object), facts: {} };
    case 'SECRET':
    case 'CONFIG':
      return { type: kind.toLowerCase(), name: object.spec.name, version, facts: {} };
    default:
      return undefined;
  }
}

/** Ignores updates by the allocator, so that only users' changes produce events. */
function networkVersion({ createdAtMs }: Network): number {
  return createdAtMs;
}

function serviceFacts(service: Service): Record<string, string> {
  const { spec } = service;
  return {
    image: spec.task.container.image,
    replicas: spec.mode === 'REPLICATED' ? String(spec.replicas) : '',
    updatestate: updateStateOf(service),
    restarted: service.restartedAtMs === undefined ? '' : new Date(service.restartedAtMs).toISOString(),
  };
}

function nodeFacts(node: Node): Record<string, string> {
  return {
    availability: showAvailability(node.spec.availability),
    role: showRole(node.spec.role),
    state: showNodeState(node),
    reachability: reachabilityOf(node),
    leader: node.manager === undefined ? '' : String(node.manager.leader),
  };
}

function changes(before: Seen['facts'], now: Seen['facts']): Record<string, string> {
  return Object.fromEntries(
    Object.entries(now).flatMap(([name, value]) => {
      const old = before[name] ?? '';
      if (old === value) return [];
      return [...(old === '' ? [] : [[`${name}.old`, old]]), [`${name}.new`, value]];
    }),
  );
}
