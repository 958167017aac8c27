import assert from 'node:assert/strict';
import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import type { ObjectInput } from '../../../proto/gen/tallship/v1/Object.ts';
import type { WatchEventInput } from '../../../proto/gen/tallship/v1/WatchEvent.ts';
import { fieldOfKind, unwrap, type KnownKind, type StoredObject } from '../../../proto/model/index.ts';
import { find } from '../../../proto/rpc/objects/find.ts';
import type { View } from '../../store/index.ts';
import { conceal } from './conceal.ts';
import type { Rules } from './rule.ts';
import { isObjectVisible, isUsedInScope, isVolumeVisible, visibleIndex } from './visibility.ts';

export const objectReads: Rules['Control'] = {
  async Get({ kind, reference }, { next, store, credential: { scope } }) {
    const view = store.view();
    // An unknown kind is passed on without a lookup, because `Get` itself refuses it.
    const index = visibleIndex(view, scope, { includesUsed: true });
    const id = Object.hasOwn(fieldOfKind, kind) ? find(index, kind as KnownKind, reference).id : '';
    return show(view, scope, await next({ kind, reference: id })) ?? assert.fail('a found object is hidden');
  },
  // Filter every page, because the page token may have been issued to another caller.
  async List(request, { next, store, credential: { scope } }) {
    const page = await next(request);
    const view = store.view();
    return { ...page, objects: (page.objects ?? []).flatMap((object) => show(view, scope, object) ?? []) };
  },
  async *Watch(request, { next, store, credential: { scope } }) {
    const filter = new WatchFilter(scope);
    let isMuted = request.changesOnly === true;
    // Always request the existing objects, even for a `changesOnly` watch. The filter needs them to report the objects that leave the
    // scope.
    for await (const event of next({ ...request, changesOnly: false })) {
      const events = filter.next(store.view(), event);
      isMuted &&= event.action !== 'CAUGHT_UP';
      if (!isMuted) yield* events;
    }
  },
};

/**
 * Limits watch events to a credential's scope. An object that enters the scope appears to be created, and one that leaves it appears to be
 * removed.
 */
class WatchFilter {
  readonly #scope: CredentialScope;
  /** Each object as the client last saw it, by kind and ID. */
  readonly #shown = new Map<string, ObjectInput>();

  constructor(scope: CredentialScope) {
    this.#scope = scope;
  }

  next(view: View, event: WatchEventInput): WatchEventInput[] {
    const { action = 'CREATED', object, replication } = event;
    if (replication)
      return isVolumeVisible(view, this.#scope, replication.source ?? '') ? [conceal(view, this.#scope, event)] : [];
    const found = object && unwrap(object as StoredObject);
    if (!object || !found) return [event];
    const key = `${found.kind} ${found.object.id}`;
    const shown = show(view, this.#scope, object);
    if (shown === undefined) {
      if (!this.#shown.has(key)) return [];
      const members = found.kind === 'SERVICE' && action !== 'REMOVED' ? this.#membersOf(found.object.id) : [];
      return [...members, key].map((one) => ({ ...event, action: 'REMOVED', object: this.#forget(one) ?? {} }));
    }
    if (action === 'REMOVED') return this.#forget(key) ? [{ ...event, object: shown }] : [];
    const isKnown = this.#shown.has(key);
    this.#shown.set(key, shown);
    return [{ ...event, action: isKnown ? action : 'CREATED', object: shown }];
  }

  #membersOf(serviceId: string): string[] {
    return [...this.#shown].flatMap(([key, { task, endpoint }]) =>
      (task ?? endpoint)?.serviceId === serviceId ? key : [],
    );
  }

  #forget(key: string): ObjectInput | undefined {
    const object = this.#shown.get(key);
    this.#shown.delete(key);
    return object;
  }
}

/**
 * The object as a scoped credential sees it, or undefined if it is hidden. The cast is safe because the methods return whole objects,
 * although their type allows partial ones.
 */
function show(view: View, scope: CredentialScope, object: ObjectInput): ObjectInput | undefined {
  const found = unwrap(object as StoredObject);
  if (found === undefined) return undefined;
  if (isObjectVisible(view, scope, found.kind, found.object)) return withConcealedMessages(view, scope, object);
  return isUsedInScope(view, scope, found.object.id) ? withoutContent(object) : undefined;
}

/** A network, secret or config outside the scope, without its data and without the labels that name its owner. */
function withoutContent({ network, secret, config }: ObjectInput): ObjectInput {
  if (network) return { network: { ...network, spec: { ...network.spec, labels: {} }, error: '' } };
  const data = secret ?? config;
  return { [secret ? 'secret' : 'config']: { ...data, spec: { ...data?.spec, labels: {}, data: Buffer.alloc(0) } } };
}

/**
 * Conceals names in status and error messages, which may mention another stack's object that this one waits for. Specs stay unchanged,
 * because clients send them back.
 */
export function withConcealedMessages(view: View, scope: CredentialScope, object: ObjectInput): ObjectInput {
  const { service, task, network } = object;
  if (service) {
    const { update = {}, autoscale, unallocated } = service;
    const messages = { update, ...(autoscale && { autoscale }), ...(unallocated && { unallocated }) };
    return { service: { ...service, ...conceal(view, scope, messages) } };
  }
  if (task) {
    // The fault of a task without a node may name another stack's service or volume, and names are concealed only in sentences.
    const { fault, ...status } = { ...task.status };
    const own = fault && status.state !== 'PENDING' && { fault };
    return { task: { ...task, status: conceal(view, scope, { ...status, ...own }) } };
  }
  return network ? { network: { ...network, error: conceal(view, scope, network.error ?? '') } } : object;
}
