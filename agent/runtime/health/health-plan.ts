import type { HealthCheck } from '../config.ts';
import type { Health, HealthProbe } from '../container.ts';

/** A health check with its defaults applied. */
export interface ProbePlan {
  readonly command: readonly string[];
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly startPeriodMs: number;
  readonly startIntervalMs: number;
  readonly retries: number;
}

const logEntriesMax = 5;
const earlyProbeMsMin = 1000;
/** When a container gets its first extra probe. A server without much to load is ready by then. */
export const firstEarlyProbeMs = 250;

/** Fills in Docker's defaults for the health check fields that are 0 or absent. Returns undefined if the container has no check. */
export function probePlan(
  check: HealthCheck | undefined,
  shell: readonly string[] = ['/bin/sh', '-c'],
): ProbePlan | undefined {
  const [kind = 'NONE', ...rest] = check?.test ?? [];
  if (check === undefined || kind === 'NONE') return undefined;
  return {
    command: kind === 'CMD-SHELL' ? [...shell, ...rest] : rest,
    intervalMs: check.intervalMs || 30_000,
    timeoutMs: check.timeoutMs || 30_000,
    startPeriodMs: check.startPeriodMs ?? 0,
    startIntervalMs: check.startIntervalMs || 5000,
    retries: check.retries || 3,
  };
}

export const startingHealth: Health = { status: 'starting', failingStreak: 0, log: [] };

/**
 * Returns the container's health after one more probe. Failures do not count during the start period, which ends with the first success.
 * An excused failure is only logged.
 */
export function afterProbe(
  health: Health,
  probe: HealthProbe,
  plan: ProbePlan,
  ranMs: number,
  isExcused = false,
): Health {
  const log = [...health.log, probe].slice(-logEntriesMax);
  if (probe.exitCode === 0) return { status: 'healthy', failingStreak: 0, log };
  if (isExcused || (health.status === 'starting' && ranMs < plan.startPeriodMs)) return { ...health, log };
  const failingStreak = health.failingStreak + 1;
  return { status: failingStreak >= plan.retries ? 'unhealthy' : health.status, failingStreak, log };
}

/**
 * The delay until the next extra probe of a container that is not healthy yet, which is a quarter of the container's run time. Readiness is
 * then noticed at most 25% late, and a broken check costs little.
 */
export function nextEarlyProbeMs(ranMs: number): number {
  if (ranMs < earlyProbeMsMin) return earlyProbeMsMin - Math.max(0, ranMs);
  return Math.max(earlyProbeMsMin, Math.round(ranMs / 4));
}

export function nextProbeMs(health: Health, plan: ProbePlan, ranMs: number): number {
  return health.status === 'starting' && ranMs < plan.startPeriodMs ? plan.startIntervalMs : plan.intervalMs;
}
