/** Follows the standby copy of a volume in a lab. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { VolumeProtection } from '../../proto/gen/tallship/v1/VolumeProtection.ts';
import { connect, type Client } from '../../proto/rpc/index.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { rootOf } from './bench-hosts.ts';

export const pollMs = 100;
const arrivalMsMax = 120_000;

/** Asks the manager directly, because starting `tsctl` takes CPU from what is measured. */
export async function withControl<T>(
  cluster: Cluster,
  host: string,
  use: (control: Client<'Control'>) => Promise<T>,
): Promise<T> {
  const control = connect('Control', { address: `unix:${await rootOf(cluster.lab, host)}/run/tallship/manager.sock` });
  return use(control).finally(() => control.close());
}

export async function protectionOf(control: Client<'Control'>, volume: string): Promise<VolumeProtection | undefined> {
  const { copies } = await control.listVolumes({}, { timeoutMs: 5000 });
  return copies.find(({ source, protection }) => source === volume && protection)?.protection;
}

/** The time of the volume's standby copy, or 0 if it has none. */
export async function takenAtMsOf(control: Client<'Control'>, volume: string): Promise<number> {
  return (await protectionOf(control, volume))?.standbys[0]?.takenAtMs ?? 0;
}

/**
 * Waits for the first copy that arrives after `durationMs`. Returns the age of each copy at the moment when the next one replaced it, which
 * is the most that a failover to it could have lost.
 */
export async function watchCopies(control: Client<'Control'>, volume: string, durationMs: number): Promise<number[]> {
  const endMs = Date.now() + durationMs;
  const agesMs: number[] = [];
  for (let previousMs = await takenAtMsOf(control, volume); ; await sleep(pollMs)) {
    const takenAtMs = await takenAtMsOf(control, volume);
    assert.ok(Date.now() < endMs + arrivalMsMax, `no copy of ${volume} arrives`);
    if (takenAtMs <= previousMs) continue;
    if (previousMs > 0) agesMs.push(Date.now() - previousMs);
    if (Date.now() >= endMs) return agesMs;
    previousMs = takenAtMs;
  }
}
