import { sleep } from '../../proto/base/index.ts';
import { toAppError } from '../../proto/rpc/error.ts';
import { timestamp, type Context } from './context.ts';
import { afterProbe, nextProbeMs, probePlan, startingHealth } from './health-plan.ts';
import type { Execs } from './execs.ts';
import type { ContainerEntry } from './container-entry.ts';

const outputBytesMax = 4096;

/** Probes a running container until the signal aborts. An adopted container keeps the health that it had. */
export async function monitorHealth(
  { clock, events }: Pick<Context, 'clock' | 'events'>,
  execs: Pick<Execs, 'collect'>,
  entry: ContainerEntry,
  signal: AbortSignal,
): Promise<void> {
  const plan = probePlan(entry.container.config.healthcheck);
  if (plan === undefined) return;
  const { command, timeoutMs } = plan;
  const current = () => entry.container.health ?? startingHealth;
  const ranMs = (): number => clock.now() - Date.parse(entry.container.startedAt);
  for (;;) {
    await sleep(clock, nextProbeMs(current(), plan, ranMs()), signal).catch(() => undefined);
    if (signal.aborted) return;
    if (entry.container.status !== 'running') continue;
    const start = timestamp(clock);
    const result = await execs
      .collect(entry, { command }, { timeoutMs, maxBytes: outputBytesMax })
      .catch((error: unknown) => ({ exitCode: -1, output: toAppError(error).message }));
    if (signal.aborted) return;
    const before = current();
    const health = afterProbe(before, { start, end: timestamp(clock), ...result }, plan, ranMs());
    entry.change({ health });
    if (health.status !== before.status) events.emit(entry.container, `health_status: ${health.status}`);
  }
}
