import type { RemovedObject } from '../../../proto/gen/tallship/v1/RemovedObject.ts';
import type { SyncRequest } from '../../../proto/gen/tallship/v1/SyncRequest.ts';
import type { SyncResponseInput } from '../../../proto/gen/tallship/v1/SyncResponse.ts';
import type { TaskCounts } from '../../../proto/gen/tallship/v1/TaskCounts.ts';
import { fieldOfKind, isEqual, type KnownKind, type StoredObject } from '../../../proto/model/index.ts';
import { encode, NotLeaderError, type CallContext, type Duplex } from '../../../proto/rpc/index.ts';
import { isReachable, type RaftNode, type RaftStatus } from '../../raft/index.ts';
import type { Store, View } from '../../store/index.ts';
import { requireOperator } from '../rights/require-operator.ts';
import { present } from './present.ts';

/** The approximate size of one part of a Sync response. A part ends after the object that makes it reach this size. */
const partBytesTarget = 2 * 1024 * 1024;

const knownKinds = Object.keys(fieldOfKind) as KnownKind[];

interface SyncOptions {
  readonly store: Store;
  readonly raft: Pick<RaftNode, 'status'>;
  readonly leasedRead: () => Promise<void>;
}

/**
 * Serves `Control.Sync`. Each request is answered by comparing the store with what was already sent. Nothing is queued between requests, so
 * a client cannot fall behind.
 */
export async function serveSync(
  { store, raft, leasedRead }: SyncOptions,
  stream: Duplex<SyncRequest, SyncResponseInput>,
  context: CallContext,
): Promise<void> {
  const sent = new Sent();
  for await (const request of stream) {
    await leasedRead();
    const [view, status] = [store.view(), raft.status()];
    // Refuse to answer as a follower, because only the leader knows which managers are reachable.
    if (!status.leading) throw new NotLeaderError('this manager is no longer the leader', status.leader?.address);
    requireOperator(context, view);
    for (const part of sent.advance(view, status, request)) await stream.write(part);
  }
}

/** Tracks what has been sent to one Sync client, so that each response holds only the changes. */
class Sent {
  readonly #stamps = new Map<KnownKind, object>();
  #raftState = '';
  #counted: { readonly stamps: readonly object[]; readonly counts: ReadonlyMap<string, TaskCounts> } | undefined;

  *advance(view: View, status: RaftStatus, { kinds, taskCounts }: SyncRequest): Generator<SyncResponseInput> {
    const removed: RemovedObject[] = [];
    let objects: StoredObject[] = [];
    let bytes = 0;
    for (const kind of knownKinds.filter((known) => kinds.includes(known))) {
      const { changed, goneIds } = view.changesSince(kind, this.#stamps.get(kind));
      this.#stamps.set(kind, view.stamp(kind));
      for (const id of goneIds) removed.push({ kind, id });
      if (kind === 'NODE' && this.#takeRaftState(status)) changed.push(...view.managers());
      for (const object of changed) {
        const shown = present(kind, object, status);
        objects.push(shown);
        bytes += encode('Object', shown).length;
        if (bytes < partBytesTarget) continue;
        yield { objects, hasMore: true };
        [objects, bytes] = [[], 0];
      }
    }
    yield { objects, removed, taskCounts: taskCounts ? this.#changedCounts(view) : {}, term: status.term };
  }

  /** Remembers the leader and the reachable managers, which node objects show, and returns whether they changed since the last call. */
  #takeRaftState(status: RaftStatus): boolean {
    const { leader, members } = status;
    const before = this.#raftState;
    const reachable = members.map(({ raftId }) => raftId).filter((raftId) => isReachable(status, raftId));
    this.#raftState = `${leader?.raftId} ${reachable.join(' ')}`;
    return this.#raftState !== before;
  }

  #changedCounts(view: View): Record<string, TaskCounts> {
    const [before, stamps] = [this.#counted, [view.stamp('SERVICE'), view.stamp('TASK'), view.stamp('NODE')]];
    if (stamps.every((stamp, at) => stamp === before?.stamps[at])) return {};
    const counts = new Map(view.list('SERVICE').map((service) => [service.id, view.taskCounts(service)]));
    this.#counted = { stamps, counts };
    return Object.fromEntries(counts.entries().filter(([id, now]) => !isEqual(now, before?.counts.get(id))));
  }
}
