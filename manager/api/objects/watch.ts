import { sleep, systemClock } from '../../../proto/base/index.ts';
import { Pace } from '../../../proto/base/pace.ts';
import type { WatchAction } from '../../../proto/gen/tallship/v1/WatchAction.ts';
import type { WatchEvent } from '../../../proto/gen/tallship/v1/WatchEvent.ts';
import type { WatchRequest } from '../../../proto/gen/tallship/v1/WatchRequest.ts';
import { fieldOfKind, isEqual, type KnownKind } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { scopeTest, select } from '../../../proto/rpc/objects/select.ts';
import type { RaftStatus } from '../../raft/index.ts';
import type { ChangeEvent, Store, View } from '../../store/index.ts';
import { eventsOf } from '../../volumes/index.ts';
import { AllocationWatch } from './allocation-watch.ts';
import { present, withoutStorage } from './present.ts';

const actions: Readonly<Record<ChangeEvent['action'], WatchAction>> = {
  created: 'CREATED',
  updated: 'UPDATED',
  removed: 'REMOVED',
};

/**
 * Yields the existing objects, then `CAUGHT_UP`, then each change. Fails with `unavailable` if the reader is too slow to receive all
 * changes.
 */
export async function* watchObjects(
  store: Store,
  request: WatchRequest,
  raft: () => RaftStatus,
  signal: AbortSignal,
): AsyncGenerator<WatchEvent> {
  const allocations = request.serviceIds.length > 0 ? new AllocationWatch(store) : undefined;
  const kinds = kindsOf(request);
  const isInScope = scopeTest(request);
  const pace = request.paced === true ? new Pace() : undefined;
  const watch = store.watch({ signal });
  try {
    for (const event of existingObjects(watch.view, request, raft())) yield allocations?.complete(event) ?? event;
    for await (const batch of watch) {
      if (batch.overflow) throw new AppError('unavailable', 'the watch fell too far behind; restart it');
      for (const event of batch.events) {
        if (request.withReplication && event.kind === 'REPLICATION' && event.action === 'updated') {
          const { version, actor = '' } = event;
          for (const replication of eventsOf(event.previous, event.object))
            yield { action: 'UPDATED', replication, version, actor };
        }
        if (!isVisible(event) || !kinds.includes(event.kind) || !isInScope(event.kind, event.object)) continue;
        const shown = toWatchEvent(event, raft());
        yield allocations?.complete(shown) ?? shown;
      }
      if (allocations !== undefined) yield* allocations.changes();
      const nowMs = systemClock.now();
      const dueMs = pace?.next(nowMs) ?? nowMs;
      if (dueMs > nowMs) await sleep(systemClock, dueMs - nowMs);
    }
  } finally {
    watch.close();
  }
}

/** This is a function of its own, so that a long watch does not keep its first view in memory. */
function* existingObjects(view: View, request: WatchRequest, status: RaftStatus): Generator<WatchEvent> {
  for (const kind of request.changesOnly ? [] : kindsOf(request)) {
    for (const object of select(view, kind, { ...request, ids: [], names: [], labels: [] })) {
      yield { action: 'CREATED', object: present(kind, object, status), version: object.version, actor: '' };
    }
  }
  yield { action: 'CAUGHT_UP', version: view.version, actor: '' };
}

type VisibleEvent = Extract<ChangeEvent, { kind: KnownKind }>;

/** Whether clients see a change. Internal kinds are hidden, and so are node updates that only concern storage. */
export function isVisible(event: ChangeEvent): event is VisibleEvent {
  if (!Object.hasOwn(fieldOfKind, event.kind)) return false;
  if (event.kind !== 'NODE' || event.action !== 'updated' || event.previous === undefined) return true;
  const { version, updatedAtMs } = event.object;
  return !isEqual(withoutStorage({ ...event.previous, version, updatedAtMs }), withoutStorage(event.object));
}

/** Converts a store change to the event that clients get, without keys and secret data. */
export function toWatchEvent(
  { action, kind, object, version, actor = '' }: VisibleEvent,
  raft: RaftStatus,
): WatchEvent {
  return { action: actions[action], object: present(kind, object, raft), version, actor };
}

function kindsOf({ kinds }: WatchRequest): KnownKind[] {
  const known = Object.keys(fieldOfKind) as KnownKind[];
  return kinds.length === 0 ? known : known.filter((kind) => kinds.includes(kind));
}
