import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fc } from '../../../proto/testing/fast-check.ts';
import { changeMembership, leaveJoint, parseConfState } from './membership.ts';
import { emptyConfState } from './memory-storage.ts';
import { jointVote } from './quorum.ts';
import type { ConfChange, ConfState } from './types.ts';

const ids = [1, 2, 3, 4, 5];

/** All sets of nodes, as predicates, that can decide alone in a membership. */
function quorums(confState: ConfState): readonly ReadonlySet<number>[] {
  const sets = Array.from(
    { length: 2 ** ids.length },
    (_, bits) => new Set(ids.filter((id) => bits & (1 << (id - 1)))),
  );
  return sets.filter((set) => jointVote(confState.voters, confState.votersOutgoing, (id) => set.has(id)) === 'won');
}

const change: fc.Arbitrary<ConfChange> = fc.record({
  version: fc.constant(2 as const),
  transition: fc.constantFrom('auto' as const, 'jointImplicit' as const, 'jointExplicit' as const),
  steps: fc.array(
    fc.record({
      operation: fc.constantFrom('addVoter' as const, 'addLearner' as const, 'remove' as const, 'update' as const),
      node: fc.constantFrom(...ids),
    }),
    { maxLength: 5 },
  ),
  context: fc.constant(new Uint8Array(0)),
});

describe('changeMembership', () => {
  it('never leads to a membership whose quorums could decide without one of the last', async () => {
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 8 }), (changes) => {
        let now: ConfState = { ...emptyConfState, voters: [1] };
        for (const next of changes) {
          const result = changeMembership(now, next);
          if ('error' in result) continue;
          const before = quorums(now);
          for (const after of quorums(result.confState)) {
            assert.ok(before.every((quorum) => [...quorum].some((id) => after.has(id))));
          }
          assert.deepEqual(parseConfState(result.confState), result.confState);
          now = result.confState;
        }
      }),
      { numRuns: 60 },
    );
  });

  it('names a member that was removed and added again, because nothing is known of its log any more', () => {
    const now: ConfState = { ...emptyConfState, voters: [1], learners: [2, 3] };
    const steps = [
      { operation: 'remove', node: 2 },
      { operation: 'addLearner', node: 2 },
      { operation: 'addLearner', node: 3 },
    ] as const;
    const result = changeMembership(now, { version: 2, transition: 'auto', steps, context: new Uint8Array(0) });
    assert.deepEqual('renewed' in result && [...result.renewed], [2]);
  });

  it('turns leaving voters into learners only when the joint configuration is left', () => {
    const steps = [
      { operation: 'addLearner', node: 1 },
      { operation: 'addVoter', node: 2 },
    ] as const;
    const joint = changeMembership(
      { ...emptyConfState, voters: [1] },
      { version: 2, transition: 'auto', steps, context: new Uint8Array(0) },
    );
    assert.ok(!('error' in joint));
    assert.deepEqual(joint.confState, {
      voters: [2],
      votersOutgoing: [1],
      learners: [],
      learnersNext: [1],
      autoLeave: true,
    });
    const left = leaveJoint(joint.confState);
    assert.ok(!('error' in left));
    assert.deepEqual(left.confState, { ...emptyConfState, voters: [2], learners: [1] });
  });
});

describe('parseConfState', () => {
  const wrong: readonly Partial<ConfState>[] = [
    { voters: [1, 1] },
    { voters: [0] },
    { voters: [1.5] },
    { learners: [1] },
    { voters: [1], learners: [1] },
    { voters: [1], learnersNext: [2] },
    { voters: [1], votersOutgoing: [1], learnersNext: [1] },
    { voters: [1], autoLeave: true },
  ];
  for (const lists of wrong) {
    it(`refuses ${JSON.stringify(lists)}`, () => assert.ok('error' in parseConfState({ ...emptyConfState, ...lists })));
  }
});
