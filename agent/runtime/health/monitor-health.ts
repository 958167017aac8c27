import { sleep } from '../../../proto/base/index.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { timestamp, type Context } from '../context.ts';
import {
  afterProbe,
  firstEarlyProbeMs,
  nextEarlyProbeMs,
  nextProbeMs,
  probePlan,
  startingHealth,
} from './health-plan.ts';
import { LaunchError } from '../processes/exec.ts';
import type { Execs } from '../processes/execs.ts';
import type { ContainerEntry } from '../container-entry.ts';

const outputBytesMax = 4096;

/** Probes a running container until the signal aborts. An adopted container keeps the health that it had. */
export async function monitorHealth(
  { clock, events }: Pick<Context, 'clock' | 'events'>,
  execs: Pick<Execs, 'collect'>,
  entry: ContainerEntry,
  signal: AbortSignal,
  onStatusChange?: () => void,
  countOomKills?: () => Promise<number>,
): Promise<void> {
  const plan = probePlan(entry.container.config.healthcheck, entry.container.config.shell);
  if (plan === undefined) return;
  const { command, timeoutMs } = plan;
  const current = () => entry.container.health ?? startingHealth;
  const ranMs = (): number => clock.now() - Date.parse(entry.container.startedAt);
  const probe = async (isEarly: boolean): Promise<void> => {
    if (entry.freeze.thawed !== undefined) await entry.freeze.thawed;
    if (signal.aborted || entry.container.status !== 'running') return;
    const freezes = entry.freeze.count;
    const start = timestamp(clock);
    const { isOfHost, ...result } = await execs
      .collect(entry, { command }, { timeoutMs, maxBytes: outputBytesMax })
      .then(
        (collected) => ({ ...collected, isOfHost: false }),
        (error: unknown) => ({
          exitCode: -1,
          output: toAppError(error).message,
          isOfHost: error instanceof LaunchError,
        }),
      );
    // After a failed probe, check for OOM kills. The container can outlive a child process that the kernel killed, which may be why the
    // check fails.
    const oomKills = result.exitCode === 0 ? 0 : ((await countOomKills?.()) ?? 0);
    // Discard a failed probe that overlapped a freeze, because it says nothing about the container's health.
    if (signal.aborted || (result.exitCode !== 0 && entry.freeze.count !== freezes)) return;
    const before = current();
    // A probe that the host cannot launch says nothing against a healthy container, and that host could not launch a replacement either.
    const isExcused = isEarly || (isOfHost && before.status === 'healthy');
    const health = afterProbe(before, { start, end: timestamp(clock), ...result }, plan, ranMs(), isExcused);
    entry.change({ health, ...(oomKills > 0 && { oomKilled: true }) });
    if (health.status === before.status) return;
    events.emit(entry.container, `health_status: ${health.status}`);
    onStatusChange?.();
  };
  let probesEarly = entry.container.config.probesEarly === true;
  let earlyMs = firstEarlyProbeMs;
  let regularMs = nextProbeMs(current(), plan, ranMs());
  while (!signal.aborted) {
    probesEarly &&= current().status !== 'healthy';
    const isEarly = probesEarly && earlyMs < regularMs;
    const sinceMs = clock.now();
    await sleep(clock, isEarly ? earlyMs : regularMs, signal).catch(() => undefined);
    await probe(isEarly);
    // Subtract the time that a failed extra probe took up, so that probes between the regular intervals do not postpone the regular one.
    if (isEarly && current().status !== 'healthy')
      regularMs = Math.max(0, regularMs - Math.max(earlyMs, clock.now() - sinceMs));
    else regularMs = nextProbeMs(current(), plan, ranMs());
    earlyMs = nextEarlyProbeMs(ranMs());
  }
}
