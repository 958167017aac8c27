/**
 * Builds the timeline by merging the topology history with events that are derived from stored objects. The timeline stores nothing of its
 * own.
 */
import type { TimelineInput } from '../../../proto/gen/tallship/v1/Timeline.ts';
import { isFinished, problemOf, stackSuffixOf, type BackupRun } from '../../../proto/model/backups/backups.ts';
import type { ObjectOfKind } from '../../../proto/model/index.ts';
import { newestEvents, type TimelineEvent } from '../../../proto/model/health/telemetry.ts';
import { isRelease, isRollback, kindOf } from '../../../proto/model/stacks/deployment.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import type { Store, View } from '../../store/index.ts';

type Wording = readonly [TimelineEvent['outcome'], string];

const revisionStates: Readonly<Record<string, Wording>> = {
  healthy: ['success', 'succeeded'],
  failed: ['failure', 'failed'],
};

const deploymentStates = {
  DEPLOYMENT_RUNNING: ['info', 'is running'],
  DEPLOYMENT_SUCCEEDED: ['success', 'succeeded'],
  DEPLOYMENT_FAILED: ['failure', 'failed'],
  DEPLOYMENT_SUPERSEDED: ['warning', 'was superseded'],
} as const;

const backupStates: Readonly<Record<string, Wording>> = {
  BACKUP_COMPLETE: ['success', 'is complete'],
  BACKUP_PARTIAL: ['warning', 'is partial'],
  BACKUP_FAILED: ['failure', 'failed'],
};

const restoreStates: Readonly<Record<string, Wording>> = {
  RESTORE_DONE: ['success', 'is done'],
  RESTORE_FAILED: ['failure', 'failed'],
};

export async function timelineOf(store: Store, history: Promise<readonly TimelineEvent[]>): Promise<TimelineInput> {
  const { events, warning } = await history.then(
    (found) => ({ events: found, warning: '' }),
    (error: unknown) => ({ events: [], warning: toAppError(error).message }),
  );
  return { events: newestEvents([...events, ...storedEvents(store.view())]), warning };
}

function storedEvents(view: View): TimelineEvent[] {
  const revisions = view.list('REVISION').filter(({ summary }) => summary.action !== 'untracked');
  const byStack = Map.groupBy(revisions, ({ stack }) => stack);
  const hasRevision = ({ status, createdAtMs, updatedAtMs }: ObjectOfKind['DEPLOYMENT']): boolean =>
    status.state !== 'DEPLOYMENT_RUNNING' &&
    (byStack.get(status.stack) ?? []).some((one) => one.createdAtMs >= createdAtMs && one.createdAtMs <= updatedAtMs);
  return [
    ...revisions.toSorted((a, b) => a.summary.revision - b.summary.revision).map(revisionEvent),
    ...view.list('DEPLOYMENT').flatMap((deployment) => (hasRevision(deployment) ? [] : deploymentEvent(deployment))),
    ...view.list('BACKUP_RUN').map(backupEvent),
    ...view.list('RESTORE').map(restoreEvent),
    ...view
      .list('ISSUANCE')
      .flatMap(({ id, failedAtMs: atMs }): TimelineEvent[] =>
        atMs === 0
          ? []
          : [{ atMs, type: 'certificate', outcome: 'failure', title: `the order for certificate ${id} failed` }],
      ),
  ];
}

function revisionEvent({ stack, summary, createdAtMs: atMs }: ObjectOfKind['REVISION']): TimelineEvent {
  const { revision, action: type, status, restored, message, error, actor } = summary;
  const [outcome, text] = revisionStates[status] ?? ['info', 'was not verified'];
  const title = `the ${type} of stack ${stack}${restored === 0 ? '' : ` to revision ${restored}`} ${text}`;
  const detail = [`revision ${revision}`, message, error].filter(Boolean).join('; ');
  return { atMs, type, outcome, title, detail, actor, stack };
}

/** The timeline event for a deployment. The deployment's `changes` are left out, because they may quote values from the specs. */
function deploymentEvent(deployment: ObjectOfKind['DEPLOYMENT']): TimelineEvent {
  const { status, verb = 'stop, start or restart', createdAtMs, updatedAtMs } = deployment;
  const { stack, state, actor, error, rollback } = status;
  const type = !isRelease(deployment) ? 'stack' : isRollback(deployment) ? 'rollback' : 'deploy';
  const what = type !== 'stack' ? type : kindOf(deployment) === 'KIND_REMOVAL' ? 'removal' : verb;
  const [outcome, text] = deploymentStates[state];
  const detail = [error?.message, rollback?.error?.message].filter(Boolean).join('; ');
  const atMs = state === 'DEPLOYMENT_RUNNING' ? createdAtMs : updatedAtMs;
  return { atMs, type, outcome, title: `the ${what} of stack ${stack} ${text}`, detail, actor, stack };
}

function backupEvent(run: BackupRun): TimelineEvent {
  const [outcome, text] = backupStates[run.state] ?? [
    'info',
    run.state === 'BACKUP_QUEUED' ? 'is queued' : 'is running',
  ];
  const atMs = (isFinished(run) && run.finishedAtMs) || run.startedAtMs || run.createdAtMs;
  return {
    atMs,
    type: 'backup',
    outcome,
    title: `backup ${run.id.slice(0, 12)}${stackSuffixOf(run)} ${text}`,
    detail: problemOf(run),
  };
}

function restoreEvent({ status, createdAtMs, updatedAtMs }: ObjectOfKind['RESTORE']): TimelineEvent {
  const [outcome, text] = restoreStates[status.phase] ?? ['info', 'is running'];
  const atMs = outcome === 'info' ? createdAtMs : updatedAtMs;
  return { atMs, type: 'restore', outcome, title: `the restore of ${status.subject} ${text}`, detail: status.error };
}
