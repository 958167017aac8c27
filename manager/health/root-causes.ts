import { isActive } from '../../proto/model/services/task-status.ts';
import type { View } from '../store/index.ts';
import type { Description } from './check.ts';
import { writesTo } from './disks.ts';
import type { ProblemKind } from './kinds.ts';
import { brokenBy, brokenServiceOf, isInTime, isLongBefore, isRefusing } from './needs.ts';

export interface Failure {
  readonly id: string;
  readonly kind: ProblemKind;
  readonly description: Description;
  readonly sinceMs: number;
  /** When the fault became as bad as it has been. */
  readonly worsenedAtMs: number;
  /** When the entry was last seen to have a cause. */
  readonly explainedUntilMs: number;
  readonly isListed: boolean;
}

/** Follows each entry's chain of causes to its end, and returns the IDs of those ends. Entries without a cause are left out. */
export function rootsOf(view: View, failures: readonly Failure[]): Map<string, string> {
  // A problem must not be hidden under a risk.
  const causes = failures.filter(({ isListed, description }) => isListed && description.isRisk !== true);
  const byObject = Map.groupBy(causes, ({ id }) => brokenBy(id));
  const byService = Map.groupBy(causes, ({ id }) => brokenServiceOf(id));
  const fullDisks = causes.filter(({ description }) => description.disk?.isFull === true);
  const refusals = causes.filter(({ kind }) => kind === 'state-outdated');
  const parents = new Map<string, string>();
  const rootOf = (id: string): string => {
    const parent = parents.get(id);
    return parent === undefined ? id : rootOf(parent);
  };
  for (const effect of failures) {
    const { needs = [], serviceIds = [], dependencyIds } = effect.description;
    const disksOf = (ids: readonly string[]): Failure[] =>
      fullDisks.filter((disk) => isWrittenBy(view, disk.description, ids, effect.description.logSource));
    const ofDependencies = (ids: readonly string[]): Failure[] =>
      [...disksOf(ids), ...ids.flatMap((id) => byService.get(id) ?? [])].filter((cause) =>
        mayExplain(cause, effect, failures),
      );
    const parent = [
      ...refusals.filter(({ description: { nodeIds = [] } }) => needs.some((object) => isRefusing(object, nodeIds))),
      ...needs.flatMap((object) => byObject.get(object) ?? []),
      ...(dependencyIds === undefined ? [] : [...disksOf(serviceIds), ...ofDependencies(dependencyIds)]),
    ].find(
      // Two entries that need each other must not form a cycle.
      ({ id, kind, sinceMs, description: { isCritical = false } }) =>
        rootOf(id) !== effect.id && isInTime({ kind, sinceMs, isCritical }, effect),
    );
    if (parent !== undefined) parents.set(effect.id, parent.id);
  }
  return new Map(parents.keys().map((id) => [id, rootOf(id)]));
}

/**
 * Whether the problem of a dependency can explain an entry, although no connection is known to fail. It cannot if the client has worked
 * beside it for long. Of two services that depend on each other, the one that comes first in the list is the cause.
 */
function mayExplain(cause: Failure, effect: Failure, failures: readonly Failure[]): boolean {
  const isMutual = cause.description.dependencyIds?.includes(brokenServiceOf(effect.id) ?? '') === true;
  return (!isMutual || failures.indexOf(cause) < failures.indexOf(effect)) && !isLongBefore(cause, effect);
}

/** Whether a task of the services writes to a disk. A task that has ended counts only if it is `logSource`. */
function isWrittenBy(
  view: View,
  { disk, nodeIds = [] }: Description,
  serviceIds: readonly string[],
  logSource: string | undefined,
): boolean {
  return serviceIds
    .flatMap((id) => view.tasksOfService(id))
    .filter((task) => nodeIds.includes(task.nodeId) && (isActive(task) || task.id === logSource))
    .some((task) => disk !== undefined && writesTo(view, task, disk));
}
