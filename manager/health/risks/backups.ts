import { backupConfigId, isFinished, isRestorable } from '../../../proto/model/backups/backups.ts';
import { describeSource, isEqual, type Node } from '../../../proto/model/index.ts';
import { dataCopiesOfServices, turnedOff, type DataCopy } from '../../backups/index.ts';
import { newestBackupOf, repositoryHostOf } from '../../protection/index.ts';
import type { ChangeEvent, View } from '../../store/index.ts';
import { covered, flapMs, nameOf, need, nodeFlapMs, suggest, unknown, type Check, type Verdict } from '../check.ts';
import type { ProblemKind } from '../kinds.ts';
import type { RepositoryProbe } from '../repository-probe.ts';
import { allGroups, changedGroups, groupOf, groupsOfVolume, judgeGroup, scopeOf, type Group } from './groups.ts';
import { isMember, minuteMs, namesText, risk, riskDelays } from './risk.ts';

/** Only the user knows where backups can go, so the advice is the help, which has an example for each kind of repository. */
const configureHelp = suggest('backup configure', '--help');
const resume = suggest('backup configure', '--resume');

/** Paused backups are a problem. Backups that a user has turned off are only a risk, because that is what the user asked for. */
export const backupPaused: Check = {
  kind: 'backup-paused',
  // Wait before notifying, because a user who restores a cluster is about to resume its backups.
  delayMs: (_, state) => (state === 'ok' ? 0 : 5 * minuteMs),
  listDelayMs: 0,
  subjects: () => [backupConfigId],
  affected: ({ kind }) => (kind === 'BACKUP_CONFIG' ? [backupConfigId] : []),
  judge(view, object) {
    const { target, paused = '' } = view.get('BACKUP_CONFIG', object) ?? {};
    if (target === undefined || paused === '') return { state: 'ok', cause: 'backups are on again' };
    if (paused === turnedOff)
      return risk({ object, title: 'backups are off', cause: `they were ${paused}`, remedy: resume });
    const cause = `${paused}, so no backup is made; resume them unless the original cluster still writes to the repository`;
    return { state: 'failing', description: { object, title: 'backups are paused', cause, remedy: resume } };
  },
};

export const backupUnprotected: Check = {
  kind: 'backup-unprotected',
  ...riskDelays,
  subjects: () => [backupConfigId],
  affected: ({ kind }) => (kind === 'BACKUP_CONFIG' ? [backupConfigId] : []),
  judge(view, object) {
    const { protection, paused } = view.get('BACKUP_CONFIG', object) ?? {};
    if (protection?.state === 'BUCKET_PROTECTED') return { state: 'ok', cause: 'the bucket is protected' };
    // A bucket is not tested while backups are off.
    if (protection?.state !== 'BUCKET_UNPROTECTED' || paused !== '')
      return { state: 'removed', cause: 'the backups are off, or have another repository or key' };
    const advice =
      'set up the bucket and its key as the backup reference describes, and configure the repository again';
    const cause = `${protection.reason}; ${advice}`;
    return risk({ object, title: 'root on any node can destroy the backups', cause, remedy: configureHelp });
  },
};

const unreachable = { object: backupConfigId, title: 'the backups cannot be reached' };
const alertDelayMs = (view: View): number => Math.max(5 * minuteMs, nodeFlapMs(view));
const effect = 'so no backup can be made or restored';

/** Detects a backup directory whose node is down or gone, and a repository that cannot be opened. */
export function backupUnreachable(probe: RepositoryProbe | undefined): Check {
  return {
    kind: 'backup-unreachable',
    delayMs: (view, state) => (state === 'ok' ? flapMs : alertDelayMs(view)),
    subjects: () => [backupConfigId],
    affected: ({ kind }) => (kind === 'BACKUP_CONFIG' || kind === 'NODE' ? [backupConfigId] : []),
    judge(view, id, { isOpen, nowMs }) {
      const host = repositoryHostOf(view);
      const config = view.get('BACKUP_CONFIG', id);
      if (host !== undefined && host.node?.status.state !== 'READY') {
        const verdict = judgeHost(host);
        // After an election, the node's state is unknown for a while, which must not hide a stored fault.
        if (verdict.state !== 'unknown' || config?.fault === undefined) return verdict;
      }
      const reachable: Verdict = { state: 'ok', cause: 'the backups can be reached again' };
      if (config?.target === undefined || config.paused !== '') return { state: 'removed', cause: 'backups are off' };
      if (probe === undefined) return reachable;
      const { state, fault, isRunning, askAgainAtMs: expiresAtMs } = probe.stateOf(config, { isSuspect: isOpen });
      if (fault === undefined) return { ...(state === 'ok' ? reachable : unknown), expiresAtMs };
      const cause = `${fault.error}; until that is repaired, no backup can be made or restored; afterwards, make a backup`;
      const description = { ...unreachable, cause, remedy: suggest('backup run'), sinceMs: fault.sinceMs };
      // Count the delay from the stored time, so that elections cannot put the alert off. A running probe may still end the fault.
      const isOverdue = !isRunning && nowMs - fault.sinceMs >= alertDelayMs(view);
      return { state: 'failing', description, listDelayMs: 0, expiresAtMs, ...(isOverdue && { delayMs: 0 }) };
    },
  };
}

function judgeHost({ node, path }: { node: Node | undefined; path: string }): Verdict {
  if (!isMember(node)) {
    const cause = `the node with the directory ${path} is no longer in the cluster, ${effect}; configure another repository`;
    return { state: 'failing', description: { ...unreachable, cause, remedy: configureHelp, grade: 1 } };
  }
  if (node.status.state !== 'DOWN' || node.status.shutdown !== undefined) return unknown;
  const cause = `the directory ${path} is on ${nameOf(node)}, which is down, ${effect}`;
  const description = { ...unreachable, cause, remedy: configureHelp, needs: [need('node', node.id)] };
  return { state: 'failing', description };
}

/** The groups whose data, or the backups of whose data, an event can change. */
function affectedData(event: ChangeEvent, view: View): string[] {
  const groupsOn = (nodeId: string): string[] =>
    view.tasksOfNode(nodeId).flatMap(({ serviceId }) => groupOf(view.get('SERVICE', serviceId)));
  if (event.kind === 'VOLUME') {
    const { id, copies } = event.object;
    // A global service has no claims, so it is found through its tasks.
    return [
      ...groupsOfVolume(view, id),
      ...copies.flatMap(({ nodeId, isGlobal }) => (isGlobal ? groupsOn(nodeId) : [])),
    ];
  }
  if (event.kind === 'VOLUME_SETTINGS') return groupsOfVolume(view, event.object.id);
  if (event.kind === 'NODE_STORAGE')
    return isEqual(event.object.entries, event.previous?.entries) ? [] : groupsOn(event.object.id);
  if (event.kind === 'NODE')
    return event.object.id === repositoryHostOf(view)?.node?.id ? groupsOn(event.object.id) : [];
  if (event.kind === 'BACKUP_CONFIG') return allGroups(view);
  if (event.kind !== 'BACKUP_RUN') return changedGroups(event);
  const { action, object, previous } = event;
  const isSame = previous?.state === object.state && isRestorable(previous) === isRestorable(object);
  return action === 'updated' && isSame ? [] : allGroups(view);
}

/** The copies of each group by its label. Several checks judge the same group in one pass. */
const copiesByView = new WeakMap<View, Map<string, readonly DataCopy[]>>();

function copiesToSave(view: View, { label, services }: Group): readonly DataCopy[] {
  const known = copiesByView.get(view) ?? new Map<string, readonly DataCopy[]>();
  const copies = known.get(label) ?? dataCopiesOfServices(view, services).filter(({ skipped }) => skipped === '');
  copiesByView.set(view, known.set(label, copies));
  return copies;
}

/** Creates a check on the copies of a group's data that backups are meant to save. */
function dataCheck(
  kind: ProblemKind,
  judge: (view: View, group: Group, copies: readonly DataCopy[]) => Verdict,
): Check {
  return {
    kind,
    ...riskDelays,
    subjects: allGroups,
    affected: affectedData,
    judge: (view, subject) => judgeGroup(view, subject, (group) => judge(view, group, copiesToSave(view, group))),
  };
}

function describe(
  group: Group,
  copies: readonly DataCopy[],
): { scope: ReturnType<typeof scopeOf> & { grade: number }; names: string } {
  const services = copies.flatMap(({ users }) => users.map(({ service }) => service));
  const names = copies.map(({ source, users }) => describeSource(source, users[0]?.anonymous)).toSorted();
  return { scope: { ...scopeOf(group, services), grade: Math.min(999, new Set(names).size) }, names: namesText(names) };
}

export const noBackup = dataCheck('no-backup', (view, group, copies) => {
  const config = view.get('BACKUP_CONFIG', backupConfigId);
  const counts = Map.groupBy(copies, ({ source }) => source);
  const unsaved = copies.filter(({ source, nodeId }) => {
    const isOnly = counts.get(source)?.length === 1;
    return newestBackupOf(view, source, isOnly ? undefined : nodeId) === undefined;
  });
  if (unsaved.length === 0) return { state: 'ok', cause: 'all data that needs a backup has one' };
  const { scope, names } = describe(group, unsaved);
  const entry = { ...scope, title: `${group.label} has data without a backup` };
  if (config?.target === undefined)
    return risk({ ...entry, cause: `backups are not set up, so none has ${names}`, remedy: configureHelp });
  const cause = `no backup has ${names} yet`;
  const needs = [need('backups', backupConfigId), need('repository', backupConfigId)];
  if (config.paused !== '') return risk({ ...entry, cause, remedy: resume, needs });
  const isRunning = !view.list('BACKUP_RUN').every(isFinished);
  const advice = isRunning
    ? { wait: 'a backup is running', remedy: suggest('backup ls') }
    : { remedy: suggest('backup run') };
  return risk({ ...entry, cause, ...advice, needs });
});

export const backupOnSameHost = dataCheck('backup-on-same-host', (view, group, copies) => {
  const { node, path } = repositoryHostOf(view) ?? {};
  const exposed = copies.filter(({ nodeId }) => nodeId === node?.id);
  if (node === undefined || exposed.length === 0) return { state: 'ok', cause: 'the backups are on another host' };
  if (!isMember(node) || node.status.state === 'DOWN') return covered;
  const { scope, names } = describe(group, exposed);
  return risk({
    ...scope,
    title: `the backups of ${group.label} are on the same host as its data`,
    cause: `${nameOf(node)} has both ${names} and the backup directory ${path}; unless that is a network share, back up to S3 or SFTP`,
    remedy: configureHelp,
  });
});
