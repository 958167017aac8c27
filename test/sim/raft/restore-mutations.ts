import type { Mutation } from '../mutations.ts';

const check = { world: 'raft', only: ['snapshot'], file: 'manager/raft/membership/history-check.ts' } as const;

export const restoreMutations: readonly Mutation[] = [
  {
    ...check,
    name: 'a restored member votes for a peer that lags',
    find: 'covers(candidate, end)',
    replace: 'true',
  },
  {
    ...check,
    name: 'a restored member never rejoins',
    seed: 3,
    find: 'if (mustRejoin || ',
    replace: 'if (',
  },
];
