import type { WatchEvent } from '../../../proto/gen/tallship/v1/WatchEvent.ts';
import type { Service } from '../../../proto/model/index.ts';
import { withUnallocated } from '../../allocator/index.ts';
import type { Store } from '../../store/index.ts';

/** Keeps `Service.unallocated` up to date in one watch. The field depends on endpoints and nodes, so it can change while its service does not. */
export class AllocationWatch {
  readonly #store: Store;
  /** The services that lack something, as they were last sent. */
  readonly #waiting = new Map<string, Service>();

  constructor(store: Store) {
    this.#store = store;
  }

  /** Sets the field if the event is about a service. */
  complete(event: WatchEvent): WatchEvent {
    const service = event.object?.service;
    if (service === undefined) return event;
    this.#waiting.delete(service.id);
    const unallocated = this.#reasonOf(service.id);
    if (unallocated === undefined) return event;
    const shown = { ...service, unallocated };
    this.#waiting.set(service.id, shown);
    return { ...event, object: { service: shown } };
  }

  /** The events for the waiting services whose field has changed since they were sent. */
  changes(): WatchEvent[] {
    return [...this.#waiting.values()].flatMap(({ unallocated, ...service }) =>
      this.#reasonOf(service.id) === unallocated
        ? []
        : this.complete({ action: 'UPDATED', object: { service }, version: service.version, actor: '' }),
    );
  }

  #reasonOf(serviceId: string): string | undefined {
    const view = this.#store.view();
    const stored = view.get('SERVICE', serviceId);
    return stored && withUnallocated(view, stored).unallocated;
  }
}
