import type { ReplicationEvent } from '../../../proto/gen/tallship/v1/ReplicationEvent.ts';
import type { Replication } from '../../../proto/model/index.ts';
import { problemsOf, standbyOn } from './state.ts';

type Action = 'failover' | 'promote' | 'diverge' | 'add-copy' | 'remove-copy' | 'error';

/** What a change of a record means to a user. An ordinary update of a copy is no event. */
export function eventsOf(previous: Replication | undefined, record: Replication): ReplicationEvent[] {
  if (previous === undefined) return [];
  const events: ReplicationEvent[] = [];
  const add = (action: Action, message: string): void =>
    void events.push({ source: record.id, atMs: record.updatedAtMs, action, message });
  const { lastFailover: failover, promotion } = record;
  if (failover !== undefined && failover.id !== previous.lastFailover?.id) {
    const { from, to, snapshotAtMs, lostMs, divergedVolume, isAutomatic } = failover;
    // A host that is only cut off goes on writing until its fence, so this is no bound on what is missing.
    const copy = `the copy is from ${new Date(snapshotAtMs).toISOString()}, ${Math.ceil(lostMs / 1000)}s before ${from} was lost`;
    const rest = `later writes are missing, and ${from} keeps them in volume ${divergedVolume} if it returns`;
    add(isAutomatic ? 'failover' : 'promote', `from ${from} to ${to}; ${copy}; ${rest}`);
  }
  if (promotion?.error && previous.promotion?.error === '') add('error', `the promotion failed: ${promotion.error}`);
  for (const { name, hostname } of record.kept)
    if (!previous.kept.some((kept) => kept.name === name))
      add('diverge', `${hostname} keeps diverged data in volume ${name}`);
  for (const { nodeId, hostname, snapshot, error } of record.standbys) {
    const before = standbyOn(previous, nodeId);
    if (snapshot !== undefined && before?.snapshot === undefined) add('add-copy', `${hostname} has a standby copy`);
    if (error !== '' && !before?.error) add('error', `the copy on ${hostname} is not updated: ${error}`);
  }
  for (const { nodeId, hostname, snapshot } of previous.standbys) {
    const isGone = standbyOn(record, nodeId)?.snapshot === undefined && record.sourceNodeId !== nodeId;
    if (snapshot !== undefined && isGone) add('remove-copy', `${hostname} no longer has a standby copy`);
  }
  for (const problem of problemsOf(record)) if (!problemsOf(previous).includes(problem)) add('error', problem);
  return events;
}
