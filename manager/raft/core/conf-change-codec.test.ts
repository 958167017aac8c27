import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fc } from '../../../proto/testing/fast-check.ts';
import { decodeConfChange, encodeConfChange, leaveJoint } from './conf-change-codec.ts';
import type { ConfChange } from './types.ts';

const step = fc.record(
  {
    operation: fc.constantFrom('addVoter' as const, 'addLearner' as const, 'remove' as const, 'update' as const),
    node: fc.maxSafeNat(),
  },
  { noNullPrototype: true },
);
const context = fc.uint8Array({ maxLength: 300 });
const changes: fc.Arbitrary<ConfChange> = fc.oneof(
  fc.record(
    {
      version: fc.constant(1 as const),
      transition: fc.constant('auto' as const),
      steps: fc.tuple(step),
      context,
    },
    { noNullPrototype: true },
  ),
  fc.record(
    {
      version: fc.constant(2 as const),
      transition: fc.constantFrom('auto' as const, 'jointImplicit' as const, 'jointExplicit' as const),
      steps: fc.array(step),
      context,
    },
    { noNullPrototype: true },
  ),
);

describe('encoded membership changes', () => {
  it('come back as they were', async () => {
    await fc.assert(
      fc.property(changes, (change) => {
        const decoded = decodeConfChange(encodeConfChange(change));
        assert.deepEqual(decoded && { ...decoded, context: Uint8Array.from(decoded.context) }, change);
      }),
    );
  });

  it('take no bytes when they only leave a joint configuration', () => {
    assert.equal(encodeConfChange(leaveJoint).data.length, 0);
  });

  it('are refused, not thrown at, when damaged', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), fc.constantFrom('confChange', 'confChangeV1'), (data, type) => {
        const decoded = decodeConfChange({ type, data });
        assert.ok(decoded === undefined || decoded.steps.every(({ node }) => Number.isSafeInteger(node)));
      }),
    );
  });
});
