import { follow, type Clock, type Log, type Running } from '../../proto/base/index.ts';
import { Pace } from '../../proto/base/pace.ts';
import { compareTaskStates } from '../../proto/model/index.ts';
import { encode } from '../../proto/rpc/index.ts';
import type { RaftNode } from '../raft/index.ts';
import type { Batch, ChangeEvent, Store } from '../store/index.ts';
import type { AuditLog } from './audit/audit-log.ts';
import { AutomaticRollbacks } from './audit/automatic-rollbacks.ts';
import { isVisible, toWatchEvent } from './objects/watch.ts';

export interface EventsOptions {
  readonly store: Store;
  readonly raft: Pick<RaftNode, 'status'>;
  readonly clock: Clock;
  readonly log: Log;
  /** Gets an entry for each automatic rollback. */
  readonly audit?: Pick<AuditLog, 'record'> | undefined;
  /** Publishes a message on the bus, with no guarantee of delivery. */
  readonly publish: (subject: string, data: Uint8Array) => void;
}

/** Publishes store changes on the bus under the subject `ts.event.<kind>.<id>`. Runs on the leader, for one term. */
export function startEvents({ store, raft, clock, log, audit, publish }: EventsOptions): Running {
  const rollbacks = new AutomaticRollbacks();
  const pace = new Pace();
  const waiting: (readonly [subject: string, data: Uint8Array])[] = [];
  let cancelTimer: (() => void) | undefined;
  const flush = (): void => {
    cancelTimer?.();
    cancelTimer = undefined;
    try {
      for (const [subject, data] of waiting.splice(0)) publish(subject, data);
    } catch (error) {
      onError(error);
    }
  };
  const onError = (error: unknown): void => log.warn({ err: error }, 'cannot publish events');
  const batches: Batch['events'][] = [];
  const following = follow({
    source: store.watch(),
    clock,
    onError,
    follower: {
      observe: (batch: Batch) => batches.push(batch.events),
      async work() {
        const events = batches.splice(0).flat();
        const status = raft.status();
        for (const event of events) logChange(log, event);
        const records = events.flatMap((event) => rollbacks.observe(event) ?? []);
        if (records.length > 0) audit?.record(() => records);
        for (const event of events.filter(isVisible).filter(isNotable)) {
          // Never publish the cluster object. It holds the join tokens, and managers of format version 1 store events unencrypted.
          if (event.kind === 'CLUSTER') continue;
          const subject = `ts.event.${event.kind.toLowerCase()}.${event.object.id}`;
          waiting.push([subject, encode('WatchEvent', toWatchEvent(event, status))]);
        }
        if (waiting.length === 0 || cancelTimer !== undefined) return undefined;
        const nowMs = clock.now();
        const delayMs = pace.next(nowMs) - nowMs;
        if (delayMs === 0) flush();
        else cancelTimer = clock.after(delayMs, flush);
        return undefined;
      },
    },
  });
  return { stop: () => following.stop().then(flush) };
}

/**
 * Whether a change is worth publishing. Changes to endpoints and to tasks that are still starting are left out, because they would push
 * everything else out of the event history.
 */
function isNotable(event: ChangeEvent): boolean {
  if (event.kind === 'TASK') return compareTaskStates(event.object.status.state, 'RUNNING') >= 0;
  return event.kind !== 'ENDPOINT';
}

/**
 * Writes a user's change to the manager's log as a lasting record. Unlike the published events, the log includes credentials and other
 * internal kinds.
 */
function logChange(log: Log, { actor, action, kind, object }: ChangeEvent): void {
  if (actor === undefined) return;
  const objectName = 'spec' in object && 'name' in object.spec ? object.spec.name : undefined;
  const isRemoving = 'removing' in object && object.removing;
  log.info({ actor, action: isRemoving ? 'removed' : action, kind, id: object.id, objectName }, 'audit');
}
