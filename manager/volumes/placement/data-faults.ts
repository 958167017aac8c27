/** Finds the faults that keep a task from its data. What to do about them is derived when they are read, in `health/remedies`. */
import { acceptsTasks, isShuttingDown } from '../../../proto/model/cluster/shutdown.ts';
import { isBarred, type HostPart } from '../../../proto/model/health/conditions.ts';
import type { Data, Place } from '../../../proto/model/health/faults/data.ts';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import type { Node, Task } from '../../../proto/model/index.ts';
import { partsForVolume } from '../../store/index.ts';
import { explainBlocked } from '../hold.ts';
import { hasMember } from '../move/state.ts';
import { rivalsOf } from '../inventory/discovery.ts';
import { describeAll, describeData, entryOn, isMissing, isRolledBack } from '../inventory/node-inventory.ts';
import { copyOn, type Volumes } from '../volumes.ts';
import { replacedCopyOf, silentNodesOf } from '../recovery/restored-records.ts';

interface Copies {
  readonly source: string;
  readonly nodeIds: readonly string[];
}

function dataOf(source: string, { view }: Volumes): Data {
  return { source, data: describeData(source, view) };
}

export function placeOf(source: string, nodeId: string, volumes: Volumes): Place {
  return { ...dataOf(source, volumes), nodeId, hostname: volumes.hostnameOf(nodeId, source) };
}

function hostnamesOf({ source, nodeIds }: Copies, volumes: Volumes): string {
  const hostnames = nodeIds.map((nodeId) => volumes.hostnameOf(nodeId, source));
  return hostnames.toSorted().join(', ');
}

export function describePin(pin: Copies, volumes: Volumes): string {
  return `${describeData(pin.source, volumes.view)} is on ${hostnamesOf(pin, volumes)}`;
}

export function ambiguityOf(pin: Copies, volumes: Volumes): Fault<'data-ambiguous'> {
  return { kind: 'data-ambiguous', params: { ...dataOf(pin.source, volumes), hostnames: hostnamesOf(pin, volumes) } };
}

function misplaced(
  { source = '', nodeIds: [nodeId = ''] = [] }: Partial<Copies>,
  target: Node | undefined,
  why: Record<'cause' | 'detail', string>,
): Fault<'data-misplaced'> {
  return { kind: 'data-misplaced', params: { source, nodeId, eligible: target?.description.hostname ?? '', ...why } };
}

/** `targets` are the nodes on which the task could run if its data were there. */
export function splitOf(pins: readonly Copies[], targets: readonly Node[], volumes: Volumes): Fault<'data-misplaced'> {
  const detail = `${pins.map((pin) => describePin(pin, volumes)).join(', but ')}; a task needs all its data on one node`;
  const holders = pins.flatMap(({ nodeIds }) => targets.filter(({ id }) => nodeIds.includes(id)));
  const target = holders.at(-1) ?? targets[0];
  const stray = target && pins.find(({ nodeIds }) => !nodeIds.includes(target.id));
  return misplaced({ ...(stray ?? pins[0]) }, stray && target, { cause: 'split', detail });
}

export function misplacementOf(
  pin: Copies,
  reason: string,
  [target]: readonly Node[],
  volumes: Volumes,
): Fault<'data-misplaced'> {
  return misplaced(pin, target, { cause: 'placement', detail: `${describePin(pin, volumes)}, which ${reason}` });
}

function stateOf(node: Node | undefined, parts: readonly HostPart[]): string | undefined {
  if (node === undefined) return 'removed';
  if (isShuttingDown(node)) return 'shutting down';
  if (node.status.state !== 'READY') return 'down';
  if (isBarred(node, parts)) return 'sick';
  if (acceptsTasks(node)) return undefined;
  return node.spec.availability === 'DRAIN' ? 'drained' : 'paused';
}

/** Why the node that holds the data takes no tasks; undefined when it does. */
export function unavailabilityOf(source: string, nodeId: string, volumes: Volumes): Fault | undefined {
  const state = stateOf(volumes.view.get('NODE', nodeId), partsForVolume(source, volumes.view));
  if (state === undefined) return undefined;
  return { kind: 'data-unavailable', params: { ...placeOf(source, nodeId, volumes), state } };
}

/** Why a node's copy is lost or out of reach; undefined if the node is up and has its newest data. */
export function lossOf(source: string, nodeId: string, volumes: Volumes): Fault | undefined {
  const node = volumes.view.get('NODE', nodeId);
  if (node?.status.state !== 'READY') return unavailabilityOf(source, nodeId, volumes);
  return absenceOf(source, node, volumes) ?? rollbackOf(source, nodeId, volumes);
}

function absenceOf(source: string, node: Node, volumes: Volumes): Fault | undefined {
  if (!isMissing(volumes.view, node, source, copyOn(volumes.get(source), node.id))) return undefined;
  return { kind: 'data-missing', params: placeOf(source, node.id, volumes) };
}

export function rollbackOf(source: string, nodeId: string, volumes: Volumes): Fault | undefined {
  if (!isRolledBack(copyOn(volumes.get(source), nodeId))) return undefined;
  return { kind: 'data-outdated', params: placeOf(source, nodeId, volumes) };
}

/** The fault of an owner that is up, and whose data is older than a standby copy. */
export function lagOf(source: string, nodeId: string, volumes: Volumes): Fault | undefined {
  const { isOwnerBehind, sourceNodeId } = { ...volumes.view.get('REPLICATION', source) };
  if (!isOwnerBehind || sourceNodeId !== nodeId || lossOf(source, nodeId, volumes) !== undefined) return undefined;
  return { kind: 'data-behind', params: placeOf(source, nodeId, volumes) };
}

export function silenceOf(source: string, silent: readonly Node[], volumes: Volumes): Fault {
  const hostnames = silent.map(({ description }) => description.hostname).toSorted();
  const holderId = volumes.get(source).ownerNodeId || volumes.holdersOf(source)[0]?.id;
  const isKnown = holderId !== undefined && !silent.some(({ id }) => id === holderId);
  const holder = isKnown ? volumes.hostnameOf(holderId, source) : '';
  return { kind: 'data-unreported', params: { ...dataOf(source, volumes), hostnames: hostnames.join(', '), holder } };
}

/** Why a task waits: a fault, or the sentence for a wait that ends by itself. */
export type Wait = Fault | string;

/** Why it is not known which copy of a recorded volume is the newest; undefined when it is. */
export function doubtOf(source: string, volumes: Volumes): Wait | undefined {
  const volume = volumes.get(source);
  if (volume.isUnverified) {
    const [silent, replaced] = [silentNodesOf(volume, volumes), replacedCopyOf(volume, volumes)];
    if (replaced === undefined && silent.length > 0) return silenceOf(source, silent, volumes);
    return { kind: 'data-superseded', params: placeOf(source, replaced?.nodeId ?? volume.ownerNodeId, volumes) };
  }
  const stored = volumes.view.get('VOLUME', source);
  // Make the task wait if this scheduling pass has dropped or replaced the anonymous volume's record, because assigning the task would
  // recreate the record without its data. The next pass places the task.
  if (volume.ownerNodeId === '' && stored?.anonymous !== undefined && stored.ownerNodeId !== '')
    return `looking for ${stored.anonymous.target}`;
  if (volume.anonymous === undefined || volume.ownerNodeId === '') return undefined;
  const all = [volume, ...rivalsOf(volume, volumes)];
  if (all.length === 1) return undefined;
  const sources = all.map(({ id }) => id).join(', ');
  const hostnames = all.map(({ id, ownerNodeId }) => volumes.hostnameOf(ownerNodeId, id)).join(', ');
  return { kind: 'databases-ambiguous', params: { sources, hostnames, target: volume.anonymous.target } };
}

export function stalenessOf(source: string, node: Node, volumes: Volumes): Fault {
  return { kind: 'data-stale', params: placeOf(source, node.id, volumes) };
}

export function heldBy(detail: string | undefined): Fault | undefined {
  return detail === undefined ? undefined : { kind: 'data-held', params: { detail } };
}

/** Why a task has to wait for the final pass of a move; undefined when it does not. */
export function explainStopped(task: Task, volumes: Volumes): string | undefined {
  const move = volumes.moves.find((one) => one.phase === 'MOVE_STOPPED' && hasMember(one, task));
  return move && `waiting for ${describeAll(move.sources, volumes.view)} to move to ${volumes.hostnameOf(move.toId)}`;
}

/** Why a task must not use the data that a node has under this volume name or path; undefined when it may. */
export function unusabilityOf(source: string, node: Node, volumes: Volumes): Fault | undefined {
  const copy = copyOn(volumes.get(source), node.id);
  const entry = entryOn(volumes.view, node, source);
  const isStale =
    copy === undefined ? entry?.state === 'STORAGE_USED' && entry.mark?.isStale : copy.state === 'COPY_STALE';
  // An operation comes first, because it may be replacing the copy, and `volume forget` and `volume adopt` refuse to run beside it.
  return (
    heldBy(explainBlocked(source, node.id, volumes.view)) ??
    (isStale ? stalenessOf(source, node, volumes) : undefined) ??
    absenceOf(source, node, volumes) ??
    rollbackOf(source, node.id, volumes)
  );
}
