import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../proto/base/index.ts';
import { ContainerEntry } from './container-entry.ts';
import { blankContainer } from './create.ts';
import { Events } from './events.ts';
import { monitorHealth } from './health.ts';

test('health checks follow the interval, skip a paused container, and end with the signal', async () => {
  const clock = new VirtualClock(0);
  const config = { name: 'web', image: 'web', healthcheck: { test: ['CMD', 'check'], intervalMs: 1000, retries: 2 } };
  const entry = new ContainerEntry({
    ...blankContainer,
    id: 'a',
    name: 'web',
    config,
    imageId: '',
    path: '',
    args: [],
    createdAt: '',
  });
  entry.change({ status: 'running', startedAt: new Date(0).toISOString() });
  const events = new Events(clock);
  const seen: string[] = [];
  events.subscribe(({ action, timeMs }) => seen.push(`${timeMs} ${action}`));
  let probes = 0;
  const execs = { collect: async () => ({ exitCode: probes++ === 0 ? 0 : 1, output: '' }) };
  const stop = new AbortController();
  const monitoring = monitorHealth({ clock, events }, execs, entry, stop.signal);
  await clock.advance(2500);
  entry.change({ status: 'paused' });
  await clock.advance(2000);
  entry.change({ status: 'running' });
  await clock.advance(1000);
  stop.abort();
  await monitoring;
  await clock.advance(10_000);
  assert.deepEqual(seen, ['1000 health_status: healthy', '5000 health_status: unhealthy']);
  assert.equal(probes, 3);
});
