import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Histogram } from 'prom-client';
import { createMessage } from './core/index.ts';
import { Liveness } from './liveness.ts';

it('a round trip is that of one heartbeat, not the time since a lead that was lost', async () => {
  let nowMs = 0;
  const clock = { now: () => nowMs, every: () => () => undefined, soon: () => undefined, random: () => 0 };
  const seconds = new Histogram({ name: 'trips', help: 'x', labelNames: ['peer'], registers: [] });
  const liveness = new Liveness(clock, () => 0, seconds, String);
  const beat = (term: number): void => liveness.noteSent(createMessage({ type: 'heartbeat', from: 1, to: 2, term }));
  const answer = (term: number): void =>
    liveness.noteReceived(createMessage({ type: 'heartbeatResponse', from: 2, to: 1, term }));
  beat(1);
  nowMs = 3_600_000;
  beat(3);
  nowMs += 100;
  answer(1);
  beat(3);
  nowMs += 100;
  answer(3);
  const { values } = await seconds.get();
  assert.equal(values.find(({ metricName }) => metricName === 'trips_sum')?.value, 0.2);
  assert.equal(values.find(({ metricName }) => metricName === 'trips_count')?.value, 1);
});
