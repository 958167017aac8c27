/** Selects the entry of the leader's list that a service's row shows. */
import type { ListProblemsResponse } from '../../../../proto/gen/tallship/v1/ListProblemsResponse.ts';
import type { OpenProblem } from '../../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Service } from '../../../../proto/model/index.ts';
import { isPaused } from '../../../../proto/model/services/update-state.ts';

/** The leader's list for one stack. */
export type StackList = Pick<ListProblemsResponse, 'problems' | 'risks' | 'pending' | 'acknowledged'>;

export function isOfTasks({ kind }: OpenProblem): boolean {
  return kind === 'crash-loop' || kind === 'tasks-failing';
}

export function hasPausedUpdate({ update, specVersion }: Service): boolean {
  return update.specVersion === specVersion && isPaused(update.state);
}

/** Whether the service's release failed its deploy because visitors got errors. */
export function isRejected({ update, specVersion }: Service): boolean {
  return update.specVersion === specVersion && update.isRejected === true;
}

/**
 * Pure. The entry of a paused update comes first, because it has the way back. Then come those of the tasks, and, unless a slot has a
 * fault, those of the domains and the rest.
 * A pending or acknowledged entry only explains a paused update or a slot's fault. It does not make a working service seem faulty.
 */
export function entryOf(
  service: Service,
  { problems, pending, acknowledged }: StackList,
  { hasFault }: { hasFault: boolean },
): OpenProblem | undefined {
  const isOwn = ({ serviceIds }: OpenProblem): boolean => serviceIds.includes(service.id);
  const all = [...problems, ...pending, ...acknowledged];
  const [listed, own] = [problems.filter(isOwn), all.filter(isOwn)];
  const ofDeploy = (entries: readonly OpenProblem[]): OpenProblem | undefined =>
    entries.find(({ kind }) => kind === 'deploy-failed');
  const ofUpdate = own.find(({ kind }) => kind === 'update-failed') ?? ofDeploy(all);
  const ofTasks =
    (hasPausedUpdate(service) ? ofUpdate : undefined) ??
    listed.find(isOfTasks) ??
    listed.find(({ kind }) => kind === 'update-failed');
  if (hasFault) return ofTasks ?? own.find(isOfTasks);
  return (
    ofTasks ??
    listed.findLast(({ kind }) => kind === 'domain-failing' || kind === 'proxy-failed') ??
    listed[0] ??
    (isRejected(service) ? ofDeploy(problems) : undefined)
  );
}

/** Pure. The entries to print below the table. One that a row shows is left out, unless it is the cause or the consequence of another. */
export function entriesBelow({ problems, risks }: StackList, shownIds: ReadonlySet<string>): OpenProblem[] {
  const entries = [...problems, ...risks];
  const isLinked = ({ id, causedBy }: OpenProblem): boolean =>
    causedBy !== undefined || entries.some((other) => other.causedBy === id);
  return entries.filter((entry) => !shownIds.has(entry.id) || isLinked(entry));
}
