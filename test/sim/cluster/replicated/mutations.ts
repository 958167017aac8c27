import type { Mutation } from '../../mutations.ts';

const faults: readonly Omit<Mutation, 'world'>[] = [
  {
    name: 'a promotion does not wait for the lease',
    seed: 11,
    file: 'manager/volumes/replication/fence.ts',
    find: 'return !tasks.some(holdsLease) && (isConfirmed',
    replace: 'return (isConfirmed',
  },
  {
    name: 'a lease expires although the standbys renew it',
    seed: 3000,
    file: 'manager/dispatcher/liveness/revocation.ts',
    find: 'if (sets.length === 0) return true;',
    replace: 'if (sets.length >= 0) return true;',
  },
  {
    name: 'a copy is dated when it arrives',
    seed: 3,
    file: 'manager/volumes/replication/sync.ts',
    find: 'this.#record(tx, snapshots, takenAtMs)',
    replace: 'this.#record(tx, snapshots, tx.nowMs)',
  },
  {
    name: 'diverged data is deleted',
    seed: 3,
    file: 'agent/worker/replica/roles.ts',
    find: 'return replica.twins().includes(snapshot) ? undefined : keepAs;',
    replace: 'return undefined;',
  },
  {
    name: 'a move activates the snapshot before the last',
    seed: 3,
    file: 'agent/worker/replica/roles.ts',
    find: 'const from = replica.requireSnapshot(step.snapshot);',
    replace: 'const from = replica.requireSnapshot(replica.state.snapshots.at(-2) ?? step.snapshot);',
  },
  {
    name: 'a conversion has no final pass',
    seed: 4,
    file: 'agent/worker/replica/convert.ts',
    find: '() => this.#finish(signal)',
    replace: 'async () => undefined',
  },
  {
    name: 'two volumes are snapshotted without a freeze',
    file: 'agent/worker/replica/snapshots.ts',
    find: 'if (replicas.length === 1) await take();',
    replace: 'if (replicas.length > 0) await take();',
  },
  {
    name: 'a cut stream counts as received',
    seed: 7,
    file: 'agent/worker/replica/snapshots.ts',
    find: 'pool.inspect(replica.pathOf(id))?.isReceived !== true',
    replace: 'pool.inspect(replica.pathOf(id)) === undefined',
  },
  {
    name: 'a received snapshot is not synced',
    seed: 2,
    file: 'agent/worker/replica/snapshots.ts',
    find: 'await pool.sync();\n    await replica.add({ id });',
    replace: 'await replica.add({ id });',
  },
  {
    name: 'a failover ignores max-age',
    seed: 12,
    file: 'manager/volumes/replication/failover.ts',
    find: 'if (ageMs > maxAgeMs) {',
    replace: 'if (ageMs < 0) {',
  },
  {
    name: 'two managers are enough for a failover',
    seed: 7,
    file: 'manager/volumes/replication/fence.ts',
    find: 'voter).length >= managersMin',
    replace: 'voter).length >= 2',
  },
  {
    name: 'no failover begins by itself',
    seed: 12,
    file: 'manager/volumes/replication/review.ts',
    find: "if (decision.type === 'promote') {",
    replace: "if (decision.type === 'promote' && nowMs < 0) {",
  },
  {
    name: 'a former owner is never cleaned up',
    seed: 3,
    file: 'manager/volumes/replication/jobs.ts',
    find: '.filter(({ nodeId }) => hasUsableDisks(nodeId, view))',
    replace: ".filter(({ nodeId, action }) => hasUsableDisks(nodeId, view) && action !== 'CLEANUP_KEEP_VOLUME')",
  },
  {
    name: 'a backup of two volumes has no freeze',
    file: 'agent/backup/capture.ts',
    find: 'writers.length === 0 ? take() : runtime.whileFrozen(writers, { timeoutMs }, take)',
    replace: 'take()',
  },
  {
    name: 'a restore switches without its swap',
    seed: 4,
    file: 'agent/backup/restore/steps.ts',
    find: 'const kept = await place.swap(this.#journal(step));',
    replace: "const kept = '';",
  },
  {
    name: 'a restore deletes what it replaces',
    seed: 2,
    file: 'agent/backup/restore/place.ts',
    find: "return inodeOf(paths.kept) === undefined ? '' : keptName;",
    replace: 'return volumes.remove(keptName).then(() => keptName);',
  },
  {
    name: 'a conversion does not wait for a backup',
    seed: 2,
    file: 'agent/worker/replica/steps.ts',
    find: 'if (!replica.isBeingRead) await',
    replace: 'await',
  },
  {
    name: 'an unchanged record is written',
    file: 'manager/volumes/replication/state.ts',
    find: 'changed !== undefined && !isEqual(changed, record)',
    replace: 'changed !== undefined',
  },
];

/** At least one for each rule of this world. */
export const replicatedMutations = faults.map((fault): Mutation => ({
  ...fault,
  name: `replicated: ${fault.name}`,
  world: 'replicated',
}));
