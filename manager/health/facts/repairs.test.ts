import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { View } from '../../store/index.ts';
import { Repairs } from './repairs.ts';
import type { Incident } from '../request-incident.ts';

test("a node's return is the repair only of the incidents that began in its outage", () => {
  const repairs = new Repairs(0);
  const observe = (state: string, nowMs: number): void =>
    repairs.observeNodes({ list: () => [{ id: 'a', status: { state } }] } as unknown as View, nowMs);
  const repairOf = (startMs: number): number | undefined => repairs.repairedAtMs({ startMs } as Incident);
  observe('DOWN', 100_000);
  assert.equal(repairOf(90_000), undefined);
  observe('READY', 200_000);
  assert.deepEqual([10_000, 90_000, 150_000, 210_000].map(repairOf), [undefined, 200_000, 200_000, undefined]);
});
