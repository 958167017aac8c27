import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { optionsOf } from '../../../proto/model/index.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { problemsOfSchedule, timeAfter } from './schedule.ts';

const at = (text: string): number => Date.parse(text);

test('the next time follows crontab, also in other zones and over a change of the clocks', () => {
  const next = (schedule: string, after: string): string =>
    new Date(
      timeAfter(optionsOf({ labels: { 'tallship.schedule': schedule } }).schedule ?? assert.fail(), at(after)) ?? 0,
    ).toISOString();
  assert.equal(next('0 3 * * *', '2026-01-01T03:00:00Z'), '2026-01-02T03:00:00.000Z');
  assert.equal(next('*/15 * * * *', '2026-01-01T00:14:59.999Z'), '2026-01-01T00:15:00.000Z');
  assert.equal(next('CRON_TZ=Europe/Berlin 0 9 * * *', '2026-03-28T09:00:00Z'), '2026-03-29T07:00:00.000Z');
});

test('rejects an invalid schedule, one that never matches, and one on a service that is not a job', () => {
  const problems = (schedule: string, mode: ServiceSpec['mode'] = 'REPLICATED_JOB'): string =>
    problemsOfSchedule(
      decode('ServiceSpec', encode('ServiceSpec', { name: 'backup', mode, labels: { 'tallship.schedule': schedule } })),
      at('2026-01-01'),
    ).join();
  assert.equal(problems('@daily'), '');
  assert.match(problems('every day'), /"every day" is not a cron expression/);
  assert.match(problems('CRON_TZ=Nowhere/Land 0 3 * * *'), /: unknown time zone "Nowhere\/Land"; use a name/);
  assert.doesNotMatch(problems('61 3 * * *'), /CronPattern/);
  assert.match(problems('0 0 31 2 *'), /never matches/);
  assert.match(problems('0 3 * * *', 'REPLICATED'), /backup is not a job/);
});
