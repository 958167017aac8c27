import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mkdtemp, rm } from 'node:fs/promises';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { VirtualClock, createLog } from '../../proto/base/index.ts';
import type { PathHealth } from '../../proto/model/network/path-health.ts';
import type { NodeReport } from '../../proto/model/health/telemetry.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { LookupCounter } from '../dns/index.ts';
import type { Bus } from '../session/index.ts';
import { NodeTelemetry, type TelemetryOptions } from './node-telemetry.ts';

const up: PathHealth = { nodeId: 'b', vtep: '', encrypted: false, state: 'up', sinceMs: 1, sent: 1, loss: 0 };

/** Runs with `flows: false` on a node without containers, and returns the reports that stopping publishes. */
async function reportOnce(
  paths: PathHealth[],
  meanwhile?: (clock: VirtualClock, send: (data: Uint8Array) => void) => Promise<void>,
): Promise<{ reports: NodeReport[]; hooks: unknown[] }> {
  const runDirectory = await mkdtemp(join(tmpdir(), 'ts-telemetry-'));
  const reports: NodeReport[] = [];
  const subscribed = Promise.withResolvers<(data: Uint8Array) => void>();
  const clock = new VirtualClock();
  const bus = {
    subscribe: (_: string, onMessage: (data: Uint8Array) => void): void => subscribed.resolve(onMessage),
    publish: (_: string, data: Uint8Array): unknown => reports.push(decode('NodeReport', data)),
  } as unknown as Bus;
  const options = {
    flows: false,
    lookups: new LookupCounter(new VirtualClock()),
    network: { model: { nodes: [], sandboxes: new Map() }, pathHealth: (): PathHealth[] => paths },
    runtime: { list: (): never[] => [] },
    runDirectory,
    clock,
    log: createLog({ component: 'agent', level: 'error' }),
  } as unknown as TelemetryOptions;
  const telemetry = new NodeTelemetry('a', bus, options);
  telemetry.start();
  const hooks = [options.network.onSandboxChange, options.lookups.onFailure];
  const send = await subscribed.promise;
  await setImmediate();
  await meanwhile?.(clock, send);
  await telemetry.stop();
  await rm(runDirectory, { recursive: true });
  return { reports, hooks };
}

test('with flows off, nothing watches containers, and reports say so but keep paths and statistics', async () => {
  const { reports, hooks } = await reportOnce([up]);
  const [flow, stat] = reports;
  assert.deepEqual(hooks, [undefined, undefined]);
  assert.deepEqual([flow?.flows, flow?.flowWarning, flow?.paths.length], [[], 'flows are turned off in agent.yaml', 1]);
  assert.ok((stat?.stats?.memoryTotalBytes ?? 0) > 0);
});

test('a flush ends the interval early, but not within its first second, and the next interval is whole', async () => {
  const { reports } = await reportOnce([], async (clock, send) => {
    for (const delayMs of [2000, 300]) {
      await clock.advance(delayMs);
      send(encode('ResendRequest', { flush: true }));
      await setImmediate();
    }
    await clock.advance(6000);
  });
  const lengths = reports.flatMap(({ stats, startMs, endMs }) => (stats ? endMs - startMs : []));
  assert.deepEqual(lengths, [2000, 1000, 5000, 300]);
});

test('an MTU black hole is a fault of the path unless it is repaired', async () => {
  const { reports } = await reportOnce([
    { ...up, blackHole: 'repaired' },
    { ...up, blackHole: 'unrepaired' },
    { ...up, blackHole: 'unrepaired', state: 'lossy' },
    { ...up, state: 'unknown' },
  ]);
  assert.deepEqual(
    reports[0]?.paths.map(({ state }) => state),
    ['up', 'mtu-blackhole', 'lossy'],
  );
});
