import { join } from 'node:path';
import { Notifier } from '../../../proto/base/index.ts';
import type { BaseContext } from '../base-context.ts';
import { RecordStore } from '../record-store.ts';

/**
 * The containers whose addresses can be changed from inside: those with CAP_NET_ADMIN, and those whose network namespace a sidecar with it
 * has joined. The latter are stored, because an address outlasts the sidecar that has added it.
 */
export class NetAdmins {
  /** Reports the ID of a container that such a sidecar has joined. */
  readonly changes = new Notifier<string>();
  readonly stop: () => void;
  readonly #context: BaseContext;
  readonly #store: RecordStore<true>;
  readonly #joinedIds: Set<string>;

  constructor(context: BaseContext) {
    const { model, runDirectory } = context;
    this.#context = context;
    this.#store = new RecordStore({ directory: join(runDirectory, 'net-admins'), durable: false });
    this.#joinedIds = new Set(this.#store.readAll(() => true).keys());
    this.stop = model.changes.sandbox.subscribe(({ containerId }) => this.#update(containerId));
    for (const containerId of [...this.#joinedIds, ...model.sandboxes.keys()]) this.#update(containerId);
  }

  has(containerId: string): boolean {
    const request = this.#context.model.sandboxes.get(containerId)?.request;
    return request?.ownMaster === true || this.#joinedIds.has(containerId);
  }

  #update(containerId: string): void {
    const { model, report } = this.#context;
    const onError = (error: unknown): void => report('failed to record a sidecar with CAP_NET_ADMIN', { error });
    const request = model.sandboxes.get(containerId)?.request;
    if (request === undefined && this.#joinedIds.delete(containerId)) this.#store.remove(containerId).catch(onError);
    const joins = request?.mode === 'container' ? request.joins : undefined;
    if (joins === undefined || !this.has(containerId) || this.has(joins) || !model.sandboxes.has(joins)) return;
    this.#joinedIds.add(joins);
    this.#store.write(joins, true).catch(onError);
    this.changes.notify(joins);
    // That container may be a sidecar too.
    this.#update(joins);
  }
}
