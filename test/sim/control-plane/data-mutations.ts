import type { Mutation } from '../mutations.ts';

const [replication, restore] = ['manager/volumes/replication', 'manager/backups/restore'];

/** One for each rule of the ledger about reported losses, and one for upgrades, which may lose nothing. */
const faults: readonly Omit<Mutation, 'world'>[] = [
  {
    name: 'a failover reports a later snapshot than it has used',
    seed: 2,
    file: `${replication}/failover.ts`,
    find: 'isAutomatic,\n        snapshotAtMs,',
    replace: 'isAutomatic,\n        snapshotAtMs: snapshotAtMs + 1000,',
  },
  {
    name: 'a failover reports too short a loss',
    seed: 2,
    file: `${replication}/failover.ts`,
    find: '...lossOf(group, { nodeId: to.id, takenAtMs: snapshotAtMs }, tx.nowMs),',
    replace: 'lostMs: 0,',
  },
  {
    name: 'diverged data is set aside under its own name',
    seed: 2,
    file: `${replication}/cleanup.ts`,
    find: "{ type: 'demote', volume, snapshot, keepAs }",
    replace: "{ type: 'demote', volume, snapshot, keepAs: name }",
  },
  {
    name: 'prune deletes kept data',
    seed: 8,
    file: 'agent/worker/disk/prune-guard.ts',
    find: 'if (origin !== undefined) kept.set(',
    replace: 'if (origin === name) kept.set(',
  },
  {
    name: 'a restore reports a later time than that of its backup',
    seed: 2,
    file: `${restore}/requests.ts`,
    find: 'backupAtMs: ',
    replace: 'backupAtMs: 1000 + ',
  },
  {
    name: 'a rehearsal replaces the original',
    seed: 6,
    file: `${restore}/plan.ts`,
    find: 'new Planner(input)',
    replace: "new Planner({ ...input, name: '' })",
  },
  {
    name: 'an undo leaves the restored data in place',
    seed: 6,
    file: `${restore}/undo.ts`,
    find: "hasLeft ? 'ORIGIN_STALE' : 'ORIGIN_KEPT'",
    replace: "'ORIGIN_STALE'",
  },
  {
    name: 'an undo adopts a copy that has been in use since',
    seed: 18,
    file: `${restore}/undo.ts`,
    find: '(keptOn(view, node, data.source).operation.id !== id || stateOn',
    replace: '(stateOn',
  },
  {
    name: 'an upgrade dumps a database that still takes writes',
    seed: 3,
    file: 'manager/deployments/data/plan.ts',
    find: 'const carried = items.map(',
    replace: "const carried = items.filter(({ origin }) => origin !== 'ORIGIN_UPGRADE').map(",
  },
];

export const dataMutations = faults.map((fault): Mutation => ({
  ...fault,
  name: `data: ${fault.name}`,
  world: 'data',
}));
