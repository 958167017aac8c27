import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fc } from '../../../proto/testing/fast-check.ts';
import { jointIndex, jointVote, majorityIndex, majorityVote } from './quorum.ts';

const self = (value: number): number => value;

describe('majorityIndex', () => {
  it('is the value in the middle of the sorted ones, or just below the middle', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(9), { minLength: 1, maxLength: 9 }), (indexes) => {
        const descending = indexes.toSorted((left, right) => right - left);
        assert.equal(majorityIndex(indexes, self), descending[Math.floor(indexes.length / 2)]);
      }),
    );
  });

  it('agrees to everything without voters, so that a plain configuration is a joint one', () => {
    assert.equal(majorityIndex([], self), Infinity);
    assert.equal(jointIndex([3, 4, 5], [], self), 4);
  });
});

const votes = fc.array(fc.constantFrom(true, false, undefined), { maxLength: 7 });

describe('majorityVote', () => {
  it('is decided exactly when no missing vote can change the result', async () => {
    await fc.assert(
      fc.property(votes, (cast) => {
        const outcome = (missing: boolean): boolean => {
          const granted = cast.filter((vote) => vote ?? missing).length;
          return cast.length === 0 || granted > cast.length / 2;
        };
        const expected = outcome(true) === outcome(false) ? (outcome(true) ? 'won' : 'lost') : 'pending';
        assert.equal(
          majorityVote(cast, (vote) => vote),
          expected,
        );
      }),
    );
  });

  it('needs both halves of a joint configuration', async () => {
    await fc.assert(
      fc.property(votes, votes, (incoming, outgoing) => {
        const results = [incoming, outgoing].map((half) => majorityVote(half, (vote) => vote));
        const joint = jointVote(incoming, outgoing, (vote) => vote);
        assert.equal(
          joint === 'won',
          results.every((result) => result === 'won'),
        );
        assert.equal(joint === 'lost', results.includes('lost'));
      }),
    );
  });
});
