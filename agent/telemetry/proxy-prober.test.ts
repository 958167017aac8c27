import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { VirtualClock } from '../../proto/base/index.ts';
import { reportPeriodMs } from '../../proto/model/health/telemetry.ts';
import { ProxyProber } from './proxy-prober.ts';

test('a blocked port is in the fifth report at the latest, and a single lost probe in none', async () => {
  const clock = new VirtualClock();
  let probes = 0;
  let isBlocked = (): boolean => false;
  const prober = new ProxyProber(async () => {
    probes += 1;
    return isBlocked() ? [80] : [];
  }, clock);
  /** One character for each report: `x` if it has a blocked port. */
  const report = async (count: number): Promise<string> => {
    let seen = '';
    while (seen.length < count) {
      await clock.advance(reportPeriodMs);
      seen += prober.next(() => 'b').some(({ blockedPorts }) => blockedPorts.length > 0) ? 'x' : '.';
      await setImmediate();
    }
    return seen;
  };
  assert.deepEqual([await report(12), probes], ['............', 4]);
  isBlocked = () => true;
  assert.equal(await report(6), '....xx');
  isBlocked = () => false;
  assert.equal(await report(2), 'x.');
  const lost = probes + 1;
  isBlocked = () => probes === lost;
  assert.equal(await report(8), '........');
});
