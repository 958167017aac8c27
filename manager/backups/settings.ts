/** Checks and stores what `backup configure` sets, apart from the work on the repository. */
import type { BackupOverview } from '../../proto/gen/tallship/v1/BackupOverview.ts';
import type { ConfigureBackupsRequest } from '../../proto/gen/tallship/v1/ConfigureBackupsRequest.ts';
import { wasCancelled } from '../../proto/model/legacy/error-kinds.ts';
import {
  backupConfigId,
  describeTarget,
  isFinished,
  isRestorable,
  isWhole,
  newestFirst,
  type BackupConfig,
  type BackupTarget,
} from '../../proto/model/backups/backups.ts';
import { checksUnsupported } from '../../proto/model/backups/rehearsal.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { clusterVersion, type Transaction, type View } from '../store/index.ts';
import { scheduleAfter } from './check-schedule.ts';
import { beginRehearsal, clearFields, newestBackup } from './rehearsal/state.ts';
import { defaultRetention } from './retention.ts';

/** The value of `paused` after `backup configure --off`. */
export const turnedOff = 'turned off by a user';

export const defaultSchedule = '0 3 * * *';
const defaultVerifySchedule = '0 5 * * 0';
const retryDelaysMs = [2, 10, 30, 120, 360].map((minutes) => minutes * 60_000);

export type ActiveConfig = BackupConfig & { readonly target: BackupTarget };

/** Throws if backups have no repository. */
export function requireConfig(view: Pick<View, 'get'>): ActiveConfig {
  const config = view.get('BACKUP_CONFIG', backupConfigId);
  if (config?.target !== undefined) return { ...config, target: config.target };
  throw new AppError('failedPrecondition', 'backups are not configured; run `tsctl backup configure REPOSITORY`');
}

export function requireOn({ paused }: BackupConfig): void {
  if (paused !== '')
    throw new AppError('failedPrecondition', `backups are off (${paused}); run \`tsctl backup configure --resume\``);
}

/** The next time of a cron schedule after `nowMs`, in UTC. Returns 0 if there is no further time. */
export function nextRunAfter(schedule: string, nowMs: number): number {
  return scheduleAfter(schedule, nowMs).nextAtMs;
}

/**
 * The retry that the last scheduled run needs, if any. The retry is derived from the stored runs, so every leader computes the same one.
 */
export function nextRetry(view: View): { atMs: number; retryOf: string[] } | undefined {
  const runs = view
    .list('BACKUP_RUN')
    .filter((run) => run.isScheduled || (isWhole(run) && run.state === 'BACKUP_COMPLETE'));
  const [last, ...older] = newestFirst(runs);
  if (last === undefined || !isFinished(last) || last.state === 'BACKUP_COMPLETE') return undefined;
  if (wasCancelled(last)) return undefined;
  const delayMs = retryDelaysMs[last.retryOf.length];
  if (delayMs === undefined || clusterVersion(view) < 4) return undefined;
  // Do not retry if every failed item also failed in the previous scheduled run, because a retry saves everything again.
  const before = older.find((run) => isRestorable(run) && !last.retryOf.includes(run.id));
  const known = new Set(before?.items.filter(({ error }) => error !== '').map(({ name }) => name));
  if (isRestorable(last) && last.items.every(({ name, error }) => error === '' || known.has(name))) return undefined;
  return { atMs: last.finishedAtMs + delayMs, retryOf: [...last.retryOf, last.id] };
}

export function checkSettings(request: ConfigureBackupsRequest, nowMs: number): void {
  const { schedule, retention, verifySchedule = 'off', rehearseSchedule = 'off' } = request;
  if (retention !== undefined && Object.values(retention).every((count) => count === 0))
    throw new AppError('invalid', 'the retention would keep no backup; set a --keep flag above 0');
  if (schedule !== undefined) checkCron(schedule, nowMs);
  for (const cron of [verifySchedule, rehearseSchedule]) if (cron !== 'off') checkCron(cron, nowMs);
}

/**
 * Adds the default schedule of verifications to a cluster's first configuration. A cluster that had backups before its upgrade gets none.
 * Throws if the request has settings that the cluster cannot store yet.
 */
export function withCheckDefaults(view: View, request: ConfigureBackupsRequest): ConfigureBackupsRequest {
  const config = view.get('BACKUP_CONFIG', backupConfigId);
  const isFirst = config?.target === undefined && config?.verifySchedule === undefined;
  if (clusterVersion(view) >= 5) return isFirst ? { verifySchedule: defaultVerifySchedule, ...request } : request;
  const { verifySchedule, rehearseSchedule, rehearseStacks, startsRehearsal } = request;
  if ((verifySchedule ?? rehearseSchedule ?? rehearseStacks ?? startsRehearsal) === undefined) return request;
  throw new AppError('unsupported', checksUnsupported);
}

/** Throws if a stack to rehearse is neither deployed nor in the newest backup. */
export function checkRehearsedStacks(view: View, { rehearseStacks }: ConfigureBackupsRequest): void {
  const saved = newestBackup(view)?.items.flatMap(({ stacks }) => stacks) ?? [];
  const unknown = rehearseStacks?.names.find(
    (name) => !saved.includes(name) && view.lookup('SERVICE', 'stack', name).length === 0,
  );
  if (unknown !== undefined)
    throw new AppError('notFound', `stack ${unknown} not found; \`tsctl stack ls\` lists the stacks`);
}

function checkCron(schedule: string, nowMs: number): void {
  let nextMs = 0;
  try {
    // Reject schedules with a colon, because the cron library would accept a date as a schedule that runs once.
    if (!schedule.includes(':')) nextMs = nextRunAfter(schedule, nowMs);
  } catch {
    // Discard the library's error, whose message names its internal classes. A clearer error is thrown below.
  }
  if (nextMs === 0)
    throw new AppError('invalid', `the schedule "${schedule}" is not a cron expression such as "${defaultSchedule}"`);
}

export function applySettings(tx: Transaction, request: ConfigureBackupsRequest): void {
  const config = requireConfig(tx);
  const { schedule = config.schedule, retention = config.retention, isPaused } = request;
  const paused = isPaused === undefined ? config.paused : isPaused ? turnedOff : '';
  const isSameTime = schedule === config.schedule && paused === config.paused && config.nextRunAtMs > 0;
  const nextRunAtMs = isSameTime ? config.nextRunAtMs : nextRunAfter(schedule, tx.nowMs);
  tx.patch('BACKUP_CONFIG', backupConfigId, { schedule, retention, paused, nextRunAtMs });
  applyCheckSettings(tx, request);
}

function applyCheckSettings(tx: Transaction, request: ConfigureBackupsRequest): void {
  const { rehearseSchedule, rehearseStacks, startsRehearsal, isPaused } = request;
  for (const field of ['verifySchedule', 'rehearseSchedule'] as const) {
    const cron = request[field];
    if (cron === 'off') clearFields(tx, field);
    else if (cron !== undefined && cron !== requireConfig(tx)[field]?.cron)
      tx.patch('BACKUP_CONFIG', backupConfigId, { [field]: scheduleAfter(cron, tx.nowMs) });
  }
  if (rehearseStacks !== undefined) tx.patch('BACKUP_CONFIG', backupConfigId, { rehearseStacks });
  if (rehearseSchedule === 'off') clearFields(tx, 'rehearsal', 'lastRehearsal');
  if (isPaused === true) clearFields(tx, 'rehearsal');
  if (startsRehearsal !== true) return;
  requireOn(requireConfig(tx));
  beginRehearsal(tx);
}

export function overviewOf(view: View): BackupOverview {
  const config = view.get('BACKUP_CONFIG', backupConfigId);
  const { target, schedule = defaultSchedule, retention = defaultRetention, paused = '', verification } = config ?? {};
  const { verifySchedule, rehearseSchedule, rehearseStacks, rehearsal, lastRehearsal, rehearsalCopy } = config ?? {};
  const serverId = target?.directory?.nodeId ?? '';
  return {
    repository: target === undefined ? '' : describeTarget(target),
    servedBy: view.get('NODE', serverId)?.description.hostname ?? serverId,
    ...(serverId !== '' && view.get('NODE', serverId) === undefined && { isServerRemoved: true }),
    schedule,
    retention,
    paused,
    nextRunAtMs: paused === '' ? Math.min(config?.nextRunAtMs ?? 0, nextRetry(view)?.atMs ?? Infinity) : 0,
    ...(verification && { verification }),
    ...(verifySchedule && { verifySchedule }),
    ...(rehearseSchedule && { rehearseSchedule }),
    ...(rehearseStacks && { rehearseStacks }),
    ...(rehearsal && { rehearsal }),
    ...(lastRehearsal && { lastRehearsal }),
    ...(rehearsalCopy && { rehearsalCopy }),
    ...(config?.protection && { protection: config.protection }),
    runs: newestFirst(view.list('BACKUP_RUN')),
    unlistedRuns: config?.unlistedRuns ?? 0,
  };
}
