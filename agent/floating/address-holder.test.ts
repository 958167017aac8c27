import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLog, VirtualClock } from '../../proto/base/index.ts';
import { AddressHolder } from './address-holder.ts';

const spec = { interface: '', hook: '', leaseMs: 4000 };
const grant = { address: '192.0.2.50', createdAtMs: 1, spec, isNew: false, leaseId: 'a', durationMs: 4000 };

/** `onAssign` returns for how long the call stalls. */
function open(onAssign: () => number): { holder: AddressHolder; calls: string[] } {
  const calls: string[] = [];
  let nowMs = 0;
  const kernel = {
    place: () => ({ device: 'eth0' }),
    probe: async () => undefined,
    assign(_address: string, _device: string, seconds: number) {
      nowMs += onAssign();
      calls.push(`assign ${seconds}`);
    },
    announce: () => void calls.push('announce'),
    remove: async () => void calls.push('remove'),
  };
  const hooks = { findProblem: () => undefined, run: () => assert.fail('there is no hook') };
  const log = createLog({ component: 'floating', level: 'silent' });
  const options = { kernel, hooks, log, clock: new VirtualClock(), uptimeMs: () => nowMs, proxyError: () => undefined };
  return { holder: new AddressHolder(grant, options, () => undefined), calls };
}

for (const [stallMs, expected] of [
  [0, ['assign 4', 'announce']],
  [2000, ['assign 4', 'assign 2', 'announce']],
  [9000, ['assign 4', 'remove']],
] as const) {
  test(`after a stall of ${stallMs} ms, the lifetime does not outlast the grant`, async () => {
    const stalls: number[] = [stallMs];
    const { holder, calls } = open(() => stalls.pop() ?? 0);
    await holder.apply(grant, 0);
    assert.deepEqual(calls, expected);
  });
}

test('the first five renewals announce the address, and then every twentieth', async () => {
  const { holder, calls } = open(() => 0);
  for (let count = 0; count < 41; count++) await holder.apply(grant, 0);
  assert.equal(calls.filter((call) => call === 'announce').length, 7);
});

test('a node whose kernel refuses the address stops being a candidate', async () => {
  const { holder } = open(() => assert.fail('IPv6 is disabled'));
  await holder.apply(grant, 0);
  assert.deepEqual([holder.report()?.obstacle, holder.report()?.ready], ['IPv6 is disabled', false]);
});
