/** Records the anonymous databases that nodes report. */
import type { AnonymousMount } from '../../proto/gen/tallship/v1/AnonymousMount.ts';
import { versionOf } from '../../proto/model/format.ts';
import { isEqual, type Task, type Volume } from '../../proto/model/index.ts';
import { clusterVersion, type View } from '../store/index.ts';
import { entryOn } from './inventory.ts';
import { isLive } from './tasks.ts';
import { newCopy, withoutCurrentCopies, type Volumes } from './volumes.ts';

/** A task that has run on other volumes for longer than this is left there until it is replaced. */
const recallMsMax = 60_000;

/** Other current volumes for the same mount of the same slot. */
export function rivalsOf({ id, anonymous }: Volume, volumes: Volumes): Volume[] {
  if (anonymous === undefined) return [];
  const candidates = [...volumes.view.lookup('VOLUME', 'anonymous', anonymous.service), ...volumes.changes()];
  return [...new Set(candidates.map((volume) => volume.id))]
    .map((source) => volumes.get(source))
    .filter((other) => other.id !== id && other.ownerNodeId !== '' && isEqual(other.anonymous, anonymous));
}

/** Records a source that a node reports as an anonymous database. Unless it is clear which of two is in use, both stay. */
export function discoverAnonymous(source: string, volumes: Volumes): void {
  const { view } = volumes;
  if (volumes.get(source).copies.length > 0 || clusterVersion(view) < 3) return;
  const holders = volumes.holdersOf(source).map((node) => ({ node, ...entryOn(view, node, source) }));
  const [found] = holders
    .filter(({ mark }) => mark?.isStale !== true)
    .toSorted((a, b) => (b.mark?.sinceMs ?? 0) - (a.mark?.sinceMs ?? 0));
  if (found?.anonymous === undefined || found.anonymous.slot === 0) return;
  const { node, anonymous, mark } = found;
  // An older agent cannot say whether the volume that the task uses now holds a newer database.
  const hosts = liveTasksOf(anonymous, view).flatMap(({ nodeId }) => view.get('NODE', nodeId) ?? []);
  if (hosts.some((host) => versionOf(host) < 3)) return;
  const volume: Volume = {
    ...volumes.get(source),
    anonymous,
    ownerNodeId: node.id,
    copies: [{ ...newCopy(view, node, source), ...(mark && { sinceMs: mark.sinceMs }) }],
    claims: [{ service: anonymous.service, slot: anonymous.slot, nodeId: node.id }],
  };
  volumes.set(volume);
  for (const rival of rivalsOf(volume, volumes)) {
    const order =
      mark === undefined
        ? Number(runsOn(anonymous, node.id, view)) - Number(runsOn(anonymous, rival.ownerNodeId, view))
        : mark.sinceMs - sinceOf(rival, view);
    if (order !== 0) volumes.set(withoutCurrentCopies(order > 0 ? rival : volumes.get(source)));
  }
}

/** A volume that is in use, and has no mark yet, is the newest. */
function sinceOf({ copies, ownerNodeId, anonymous }: Volume, view: View): number {
  const sinceMs = copies.find(({ nodeId }) => nodeId === ownerNodeId)?.sinceMs;
  return sinceMs ?? (anonymous !== undefined && runsOn(anonymous, ownerNodeId, view) ? Infinity : 0);
}

/** Tasks that have just moved away from a database, which was found only when its container stopped. */
export function strayTasks(volumes: Volumes, nowMs: number): Task[] {
  const { view } = volumes;
  return volumes.changes().flatMap(({ id, anonymous, ownerNodeId }) => {
    if (anonymous === undefined || ownerNodeId === '' || view.get('VOLUME', id) !== undefined) return [];
    return liveTasksOf(anonymous, view).filter(
      ({ nodeId, createdAtMs }) => nodeId !== '' && nodeId !== ownerNodeId && nowMs - createdAtMs < recallMsMax,
    );
  });
}

function runsOn(anonymous: AnonymousMount, nodeId: string, view: View): boolean {
  return liveTasksOf(anonymous, view).some((task) => task.nodeId === nodeId);
}

function liveTasksOf({ service, slot }: AnonymousMount, view: View): Task[] {
  return view.tasksOfSlot(view.byName('SERVICE', service)?.id ?? '', { slot, nodeId: '' }).filter(isLive);
}
