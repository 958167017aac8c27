import assert from 'node:assert/strict';
import { it } from 'node:test';
import { fc } from '../../../proto/testing/fast-check.ts';
import { Inflights } from './inflights.ts';

it('Inflights behaves like a plain queue, however it grows and wraps around', async () => {
  const action = fc.oneof(
    fc.record({ add: fc.nat(50) }),
    fc.record({ freeShare: fc.double({ min: 0, max: 1, noNaN: true }) }),
  );
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 20 }),
      fc.nat(300),
      fc.array(action, { maxLength: 80 }),
      (max, bytes, steps) => {
        const inflights = new Inflights(max, bytes + 1);
        let queue: { index: number; bytes: number }[] = [];
        let index = 0;
        for (const step of steps) {
          if ('add' in step) {
            if (inflights.full) continue;
            index += 1 + (step.add % 3);
            inflights.add(index, step.add);
            queue.push({ index, bytes: step.add });
          } else {
            const upTo = Math.floor(index * step.freeShare);
            inflights.freeTo(upTo);
            queue = queue.filter((message) => message.index > upTo);
          }
          const sum = queue.reduce((total, message) => total + message.bytes, 0);
          assert.equal(inflights.count, queue.length);
          assert.equal(inflights.full, queue.length >= max || sum >= bytes + 1);
        }
      },
    ),
  );
});
