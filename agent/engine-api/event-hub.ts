import { attributesOf } from '../runtime/index.ts';
import type { Container, Runtime, RuntimeEvent } from '../runtime/index.ts';
import { actorAttribute, currentActor } from './actor.ts';
import { ResourceEvents, type CompanionSources } from './resource-events.ts';

/** One line of `docker events`. */
export interface ApiEvent {
  readonly Type: string;
  readonly Action: string;
  readonly Actor: { readonly ID: string; readonly Attributes: Readonly<Record<string, string>> };
  readonly scope: string;
  readonly time: number;
  readonly timeNano: number;
}

/** As many as Docker remembers for `--since`. */
const rememberedMax = 256;

/** Events of containers, images, volumes and networks in one row, with the latest kept for those who ask later. */
export class EventHub {
  readonly #listeners = new Set<(event: ApiEvent) => void>();
  readonly #past: ApiEvent[] = [];
  readonly #now: () => number;
  readonly #companions: ResourceEvents;
  readonly #unsubscribe: () => void;

  constructor(parts: CompanionSources & { readonly runtime: Runtime }, now: () => number) {
    this.#now = now;
    this.#companions = new ResourceEvents(parts);
    this.#unsubscribe = parts.runtime.subscribe((event) => this.#tellRuntime(event));
  }

  #tellRuntime({ action, container, attributes, timeMs }: RuntimeEvent): void {
    for (const one of this.#companions.before(action, container))
      this.#tell(one.type, one.action, one.id, one.attributes, timeMs);
    this.#tell('container', action, container.id, attributes, timeMs);
    for (const one of this.#companions.after(action, container))
      this.#tell(one.type, one.action, one.id, one.attributes, timeMs);
  }

  /** What a client did with a container and the runtime does not count as an event. */
  emitContainer(container: Container, action: string, more: Readonly<Record<string, string>> = {}): void {
    this.emit('container', action, container.id, { ...attributesOf(container), ...more });
  }

  /** Of a whole kind, after its members have been told one by one. */
  emitPrune(type: string, bytes: number): void {
    this.emit(type, 'prune', '', { reclaimed: String(bytes) });
  }

  emit(type: string, action: string, id: string, attributes: Readonly<Record<string, string>> = {}): void {
    this.#tell(type, action, id, attributes, this.#now());
  }

  /** An event of the whole cluster, which all its managers tell. */
  emitSwarm(type: string, action: string, id: string, attributes: Readonly<Record<string, string>>, ms: number): void {
    this.#tell(type, action, id, attributes, ms, 'swarm');
  }

  #tell(
    type: string,
    action: string,
    id: string,
    attributes: Readonly<Record<string, string>>,
    ms: number,
    scope = 'local',
  ): void {
    const event: ApiEvent = {
      Type: type,
      Action: action,
      Actor: { ID: id, Attributes: { ...attributes, ...actorAttribute(currentActor()) } },
      scope,
      time: Math.floor(ms / 1000),
      timeNano: ms * 1e6,
    };
    this.#past.push(event);
    if (this.#past.length > rememberedMax) this.#past.shift();
    for (const listener of this.#listeners) listener(event);
  }

  get past(): readonly ApiEvent[] {
    return this.#past;
  }

  subscribe(listener: (event: ApiEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  close(): void {
    this.#unsubscribe();
  }
}
