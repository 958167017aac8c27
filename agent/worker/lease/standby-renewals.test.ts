import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createLog, systemClock } from '../../../proto/base/index.ts';
import { readDeadline, uptimeMs, writeDeadline } from '../../runtime/index.ts';
import { StandbyRenewals } from './standby-renewals.ts';

const standbys = { sequence: 1, durationMs: 600_000, nodes: [{ nodeId: 'a', address: '' }] };

for (const [name, isExtended, meanwhile] of [
  ['extends a lease', true, () => undefined],
  ['does not revive a lease that has expired meanwhile', false, (file) => writeDeadline(file, uptimeMs())],
  [
    'does not count if the leader has replaced that standby meanwhile',
    false,
    (_file, renewals) => renewals.use({ ...standbys, sequence: 2, nodes: [] }),
  ],
] satisfies [string, boolean, (file: string, renewals: StandbyRenewals) => unknown][]) {
  test(`the answer of a standby ${name}`, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'ts-renewals-'));
    const file = join(directory, 't');
    const [asked, answer] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const requestRenewal = () => {
      asked.resolve();
      return answer.promise;
    };
    writeDeadline(file, uptimeMs() + 300_000);
    const options = { renewalPort: { requestRenewal }, clock: systemClock, log: createLog({ component: 'test' }) };
    const renewals = new StandbyRenewals(file, options);
    t.after(() => {
      renewals.stop();
      rmSync(directory, { recursive: true });
    });
    renewals.use(standbys);
    await asked.promise;
    meanwhile(file, renewals);
    answer.resolve();
    await setImmediate();
    assert.equal(readDeadline(file) > uptimeMs() + 300_000, isExtended);
  });
}
