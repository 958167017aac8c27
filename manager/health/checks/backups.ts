import {
  backupConfigId,
  backupProblem,
  isDamaged,
  isFinished,
  isRestorable,
  isWhole,
  newestFirst,
  unrecordedRunIdsOf,
  type BackupConfig,
  type BackupItem,
  type BackupRun,
} from '../../../proto/model/backups/backups.ts';
import { rehearsalProblem, removalProblem } from '../../../proto/model/backups/rehearsal.ts';
import type { Node } from '../../../proto/model/index.ts';
import { repositoryHostOf } from '../../protection/index.ts';
import { lossOf as faultOfCopy } from '../../volumes/placement/data-faults.ts';
import { Volumes } from '../../volumes/volumes.ts';
import { hasStackData, isOfStack } from '../../backups/index.ts';
import type { View } from '../../store/index.ts';
import { nameOf, need, suggest, unknown, type Check, type Description, type Verdict } from '../check.ts';
import type { Probes } from '../remedies/index.ts';
import { withStep } from '../remedies/ways.ts';
import { needsOfNodes } from './causes.ts';
import { isDeleted } from './missing-data.ts';
import { fullDirectoryAdvice } from './full-directory.ts';

/** How often the backups are checked again, because a backup can become late without any change in the store. */
const recheckMs = 60_000;
/** How many backups one suggested command removes, so that the command is not cut off. */
const removalsMax = 10;

interface Loss {
  readonly node: Node;
  readonly source: string;
}

const lastOf = (runs: readonly BackupRun[]): BackupRun | undefined =>
  newestFirst(runs.filter(isWhole)).find(isFinished);

function hasFailed(run: BackupRun | undefined): run is BackupRun {
  return run?.state === 'BACKUP_PARTIAL' || run?.state === 'BACKUP_FAILED';
}

function failedItemsOf(run: BackupRun | undefined): BackupItem[] {
  return hasFailed(run) ? run.items.filter(({ error }) => error !== '') : [];
}

/** The data of a failed item that is still missing from its node. */
function lossOf(view: View, { nodeId, sources }: BackupItem): Loss | undefined {
  const node = view.get('NODE', nodeId);
  const lost = node && sources.find(({ source }) => isDeleted(view, node, source));
  return node && lost && { node, source: lost.source };
}

/** Only another backup ends the problem of a failed one, and only a verification without errors ends that of damaged backups. */
function adviceOf(
  config: BackupConfig,
  runs: readonly BackupRun[],
  nowMs: number,
): Pick<Description, 'remedy' | 'wait'> {
  const { verification, ...unverified } = config;
  // Suggest a backup before another verification, because a backup uploads again what the repository has lost.
  const hasRunSince = runs.some((run) => isWhole(run) && run.finishedAtMs >= (verification?.finishedAtMs ?? 0));
  if ((hasRunSince || verification?.isLasting === true) && backupProblem(unverified, runs, nowMs) === undefined)
    return { remedy: suggest('backup verify', '--read-data', `${verification?.readPercent ?? 100}%`) };
  return runs.every(isFinished)
    ? { remedy: suggest('backup run') }
    : { remedy: suggest('backup ls'), wait: 'another backup is running' };
}

/** What to do about damage that a complete backup has not repaired. A removal is suggested only while the last backup is intact. */
function lastingDamageAdvice(
  { verification }: BackupConfig,
  runs: readonly BackupRun[],
  cause: string,
): Partial<Description> {
  const last = lastOf(runs);
  if (verification?.isLasting !== true || last?.state !== 'BACKUP_COMPLETE') return {};
  if (verification.damagedRunIds.length === 0 || isDamaged(last, verification))
    return { cause: `a new backup has not repaired the damage, so configure a new, empty repository; ${cause}` };
  const unrecorded = unrecordedRunIdsOf(runs, verification);
  const owner = unrecorded.length === 0 ? '' : ', and a backup that is not listed may belong to another cluster';
  const damaged = newestFirst(runs).filter((run) => isDamaged(run, verification));
  const ids = [...damaged.map(({ id }) => id), ...unrecorded].map((id) => id.slice(0, 12));
  if (ids.length === 0) return {};
  return {
    cause: `${cause}; removing a damaged backup also deletes its intact volumes${owner}`,
    remedy: suggest('backup rm', ...ids.slice(0, removalsMax)),
  };
}

/** Reorders the last backup's items so that its error begins with the failures which missing data does not explain. */
function withLossesLast(view: View, runs: readonly BackupRun[]): BackupRun[] {
  const last = lastOf(runs);
  const lost = new Set(failedItemsOf(last).filter((item) => lossOf(view, item) !== undefined));
  return runs.map((run) =>
    run === last ? { ...run, items: [...run.items.filter((item) => !lost.has(item)), ...lost] } : run,
  );
}

/** The entry is a consequence of missing data only if that explains every failure of the last backup. */
function describe(
  view: View,
  config: BackupConfig,
  runs: readonly BackupRun[],
  { cause, nowMs, probes }: { cause: string; nowMs: number; probes: Probes },
): Description {
  const last = lastOf(runs);
  const failed = failedItemsOf(last);
  const losses = failed.flatMap((item) => lossOf(view, item) ?? []);
  const explaining = last?.error === '' && losses.length === failed.length ? losses : [];
  const needs = [
    need('repository', backupConfigId),
    ...explaining.map(({ source }) => need('volume', source)),
    ...needsOfNodes(
      view,
      failed.map(({ nodeId }) => nodeId),
      ['pool'],
    ),
  ];
  const volumes = last?.error === '' ? failed.flatMap(({ sources }) => sources.map(({ source }) => source)) : [];
  const names = new Set(failed.flatMap(({ services }) => services));
  const affectedServiceIds = [...names].flatMap((name) => view.byName('SERVICE', name)?.id ?? []);
  const entry = {
    object: backupConfigId,
    title: 'backups are late or failing',
    cause,
    needs,
    volumes,
    affectedServiceIds,
  };
  const host = repositoryHostOf(view)?.node;
  if (host?.status.state === 'DOWN') {
    const wait = `no backup works until ${nameOf(host)}, which has the backup directory, is back`;
    return { ...entry, remedy: suggest('backup ls'), wait };
  }
  const [loss] = explaining;
  if (loss !== undefined) {
    const fault = faultOfCopy(loss.source, loss.node.id, new Volumes(view));
    return withStep({ ...entry, remedy: suggest('backup ls') }, fault, { view, probes });
  }
  // While data is missing, another backup would fail too, and could displace an older one. The items show each failure instead.
  const isDataMissing = failedItemsOf(lastOf(view.list('BACKUP_RUN'))).some((item) => lossOf(view, item) !== undefined);
  const usual =
    isDataMissing && hasFailed(last) ? { remedy: suggest('backup ls', last.id) } : adviceOf(config, runs, nowMs);
  return {
    ...entry,
    ...(fullDirectoryAdvice(view, config, cause) ?? { ...usual, ...lastingDamageAdvice(config, runs, cause) }),
  };
}

/** Describes the backups as if the last one had only the stack's data. A fault of all backups concerns every stack that has data. */
function describeForStack(
  view: View,
  config: BackupConfig,
  runs: readonly BackupRun[],
  { stack, nowMs, probes }: { stack: string; nowMs: number; probes: Probes },
): Description | undefined {
  const last = lastOf(runs);
  const failed = failedItemsOf(last);
  const items = failed.filter((item) => isOfStack(view, item, stack));
  const isByItem = last?.error === '' && failed.length > 0 && isRestorable(last);
  const state = items.length > 0 ? 'BACKUP_PARTIAL' : 'BACKUP_COMPLETE';
  const own = runs.map((run): BackupRun => (run === last && isByItem ? { ...run, items, state } : run));
  const cause = backupProblem(config, own, nowMs);
  if (cause === undefined) return undefined;
  const description = describe(view, config, own, { cause, nowMs, probes });
  if (isByItem && items.length > 0) return { ...description, stack };
  // The entry gets no stack here, because credentials that are limited to stacks must not see the errors of the repository.
  return hasStackData(view, stack) ? description : undefined;
}

export const backupFailed = (probes: Probes): Check => ({
  kind: 'backup-failed',
  // Wait a minute before notifying, because after an outage the new leader needs a moment to start the overdue backup.
  delayMs: (_, state) => (state === 'ok' ? 0 : 60_000),
  subjects: () => [backupConfigId],
  affected: ({ kind, object, previous }) => {
    if (kind === 'NODE') return object.status.state === previous?.status.state ? [] : [backupConfigId];
    // The advice to restore must end with the restore, because a second one would discard the writes since the first.
    return ['BACKUP_CONFIG', 'BACKUP_RUN', 'RESTORE', 'NODE_STORAGE'].includes(kind) ? [backupConfigId] : [];
  },
  judge(view, id, { nowMs }) {
    const config = view.get('BACKUP_CONFIG', id);
    if (config?.target === undefined || config.paused !== '') return { state: 'removed', cause: 'backups are off' };
    const runs = withLossesLast(view, view.list('BACKUP_RUN'));
    const cause = backupProblem(config, runs, nowMs);
    const expiresAtMs = nowMs + recheckMs;
    if (cause === undefined)
      return { ...(runs.every(isFinished) ? { state: 'ok', cause: 'backups work again' } : unknown), expiresAtMs };
    const forStack = (current: View, stack: string): Description | undefined =>
      describeForStack(current, config, runs, { stack, nowMs, probes });
    return {
      state: 'failing',
      description: { ...describe(view, config, runs, { cause, nowMs, probes }), forStack },
      expiresAtMs,
    };
  },
});

export const rehearsalFailed: Check = {
  kind: 'rehearsal-failed',
  subjects: () => [backupConfigId],
  affected: ({ kind }) => (kind === 'BACKUP_CONFIG' ? [backupConfigId] : []),
  judge(view, id) {
    const { paused, rehearsal, lastRehearsal, rehearsalCopy } = { ...view.get('BACKUP_CONFIG', id) };
    const failing = (cause: string, advice: Pick<Description, 'remedy' | 'wait'>): Verdict => ({
      state: 'failing',
      description: { object: id, title: 'the rehearsal of a restore failed', cause, ...advice },
    });
    const leftover = removalProblem(rehearsalCopy);
    if (leftover !== undefined)
      return failing(leftover, { remedy: suggest('node ls'), wait: 'the removal is tried again every few minutes' });
    if (paused !== '' || lastRehearsal === undefined) return { state: 'removed', cause: 'rehearsals are off' };
    const cause = rehearsalProblem(lastRehearsal);
    if (cause === undefined) return { state: 'ok', cause: 'a rehearsal has passed' };
    return failing(cause, {
      remedy: suggest('backup rehearse'),
      ...(rehearsal && { wait: 'another rehearsal is running' }),
    });
  },
};

/** Drops a failure of a rehearsal's copy, which `rehearsalFailed` reports. It is judged again later, in case the copy is kept. */
export function unlessRehearsed(view: View, verdict: Verdict, nowMs: number): Verdict {
  if (verdict.state !== 'failing') return verdict;
  const name = view.get('BACKUP_CONFIG', backupConfigId)?.rehearsalCopy?.name;
  if (name === undefined || verdict.description.stack !== name) return verdict;
  return { state: 'ok', cause: 'it is the copy of a rehearsal', expiresAtMs: nowMs + 60_000 };
}
