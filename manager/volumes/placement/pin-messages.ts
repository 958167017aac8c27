import { command } from '../../../proto/base/text/command-line.ts';
import { lackingPlacement, type Node, type Task } from '../../../proto/model/index.ts';
import {
  explainChoices,
  explainDown,
  explainRecoveries,
  explainUnmounted,
  promotableStandbys,
  removalAdvice,
  type Loss,
} from '../../../proto/model/data/recovery-advice.ts';
import { acceptsTasks, isShuttingDown } from '../../../proto/model/cluster/shutdown.ts';
import { withAdvice, type WaitReason } from '../../../proto/model/services/wait-reason.ts';
import { backupFactsOf } from '../../store/index.ts';
import { explainBlocked } from '../hold.ts';
import { hasMember } from '../move/state.ts';
import { rivalsOf } from '../inventory/discovery.ts';
import {
  describeAll,
  describeData,
  entryOn,
  hasUnrecordedData,
  isFoundPath,
  isMissing,
  isRolledBack,
  localSource,
} from '../inventory/node-inventory.ts';
import { labelsOfVolume } from '../settings/labels.ts';
import { copyOn, type Volumes } from '../volumes.ts';
import { replacedCopyOf, silentNodesOf } from '../recovery/restored-records.ts';

interface Place {
  readonly source: string;
  readonly nodeIds: readonly string[];
}

export function describePin({ source, nodeIds }: Place, volumes: Volumes): string {
  const hostnames = nodeIds.map((nodeId) => volumes.hostnameOf(nodeId, source)).toSorted();
  return `${describeData(source, volumes.view)} is on ${hostnames.join(', ')}`;
}

function moveAdvice(source: string, target: Node): string {
  return `move the data with ${command('volume', 'move', source, target.description.hostname)}`;
}

export function explainAmbiguity(pin: Place, volumes: Volumes): string {
  const hostnames = pin.nodeIds.map((nodeId) => volumes.hostnameOf(nodeId, pin.source)).toSorted();
  const choices = hostnames.map((hostname) => command('volume', 'adopt', pin.source, hostname));
  return `${describePin(pin, volumes)}, as separate copies; choose one with ${choices.join(' or ')}, or, unless they hold a database, combine them with ${command('volume', 'merge', pin.source)}`;
}

/** `targets` are the nodes on which the task could run if its data were there. */
export function explainSplit(pins: readonly Place[], targets: readonly Node[], volumes: Volumes): string {
  const places = pins.map((pin) => describePin(pin, volumes)).join(', but ');
  const holders = pins.flatMap(({ nodeIds }) => targets.filter(({ id }) => nodeIds.includes(id)));
  const target = holders.at(-1) ?? targets[0];
  const stray = target && pins.find(({ nodeIds }) => !nodeIds.includes(target.id));
  const advice = target === undefined || stray === undefined ? '' : `, so ${moveAdvice(stray.source, target)}`;
  return `${places}; a task needs all its data on one node${advice}`;
}

export function explainConstraint(pin: Place, reason: string, [target]: readonly Node[], volumes: Volumes): string {
  const move = target === undefined ? '' : `, or ${moveAdvice(pin.source, target)}`;
  return `${describePin(pin, volumes)}, which ${reason}; change the placement${move}`;
}

export function lossOf(source: string, nodeId: string, volumes: Volumes, lostAtMs?: number): Loss {
  const { view } = volumes;
  const [replication, labels] = [view.get('REPLICATION', source), labelsOfVolume(view, source)];
  return {
    source,
    hostname: volumes.hostnameOf(nodeId, source),
    lostAtMs,
    replication,
    labels,
    ...backupFactsOf(view, nodeId),
    volume: volumes.get(source),
    serviceOf: (name) => view.byName('SERVICE', name),
  };
}

/**
 * Suggests adopting copies that the volume record lacks, such as a restored archive, or a copy that was promoted after the cluster's
 * snapshot. Suggests none if a standby copy can be promoted, because that is safer.
 */
function adoptionsOf(source: string, volumes: Volumes): string[] {
  const { view } = volumes;
  if (promotableStandbys(view.get('REPLICATION', source)).length > 0) return [];
  return volumes.nodes
    .filter((node) => node.status.state === 'READY' && hasUnrecordedData(view, node, source))
    .filter((node) => entryOn(view, node, source)?.mark?.isStale !== true)
    .map(
      ({ description: { hostname } }) =>
        `use the separate copy on ${hostname} with ${command('volume', 'adopt', source, hostname)}`,
    );
}

/** Why the node that holds the data takes no tasks; undefined when it does. */
export function explainUnavailable(source: string, nodeId: string, volumes: Volumes): WaitReason | undefined {
  const node = volumes.view.get('NODE', nodeId);
  const hostname = volumes.hostnameOf(nodeId, source);
  const place = `${describeData(source, volumes.view)} is on ${hostname}`;
  const choices = (): string =>
    [...adoptionsOf(source, volumes), explainChoices(lossOf(source, nodeId, volumes, node?.updatedAtMs))].join(', or ');
  if (node === undefined)
    return withAdvice(`${place}, which was removed from the cluster`, `join it again, or ${choices()}`);
  if (isShuttingDown(node)) return { reason: `${place}, which is shutting down` };
  if (node.status.state !== 'READY')
    return withAdvice(
      `${place}, which is down`,
      explainDown(lossOf(source, nodeId, volumes, node.updatedAtMs), adoptionsOf(source, volumes)),
    );
  if (node.spec.availability === 'ACTIVE') return undefined;
  const state = node.spec.availability === 'DRAIN' ? 'drained' : 'paused';
  const activate = command('node', 'update', '--availability', 'active', hostname);
  const users = volumes.get(source).claims.flatMap(({ service }) => volumes.view.byName('SERVICE', service) ?? []);
  const target = volumes.nodes.find(
    (one) => acceptsTasks(one) && users.every(({ spec }) => lackingPlacement(one, spec.task) === undefined),
  );
  const move = target === undefined ? '' : `, or ${moveAdvice(source, target)}`;
  return { reason: `${place}, which is ${state}; run ${activate}${move}` };
}

export function explainSilence(source: string, silent: readonly Node[], volumes: Volumes): string {
  const hostnames = silent.map(({ description }) => description.hostname).toSorted();
  const [first = ''] = hostnames;
  const holder = volumes.get(source).ownerNodeId || volumes.holdersOf(source)[0]?.id;
  const choice =
    holder === undefined || silent.some(({ id }) => id === holder)
      ? `give up its copy with ${command('volume', 'forget', source, first)}`
      : `use the known copy with ${command('volume', 'adopt', source, volumes.hostnameOf(holder, source))}`;
  const silence = `no report from ${hostnames.join(', ')} since the cluster was restored, so the newest copy of ${describeData(source, volumes.view)} may be there`;
  return `${silence}; bring the node back, remove it with ${command('node', 'rm', first)} if it is lost, or ${choice}`;
}

/** Why it is not known which copy of a recorded volume is the newest; undefined when it is. */
export function explainDoubt(source: string, volumes: Volumes): string | undefined {
  const volume = volumes.get(source);
  if (volume.isUnverified) {
    const [silent, replaced] = [silentNodesOf(volume, volumes), replacedCopyOf(volume, volumes)];
    if (replaced === undefined && silent.length > 0) return explainSilence(source, silent, volumes);
    const hostname = volumes.hostnameOf(replaced?.nodeId ?? volume.ownerNodeId, source);
    const choices = `use this copy with ${command('volume', 'adopt', source, hostname)}, or start empty with ${command('volume', 'forget', source, hostname)}`;
    return `${describeData(source, volumes.view)} on ${hostname} was moved or given up after the restored snapshot was taken; bring back or join the node with the newer copy, ${choices}`;
  }
  const stored = volumes.view.get('VOLUME', source);
  // Make the task wait if this scheduling pass has dropped or replaced the anonymous volume's record, because assigning the task would
  // recreate the record without its data. The next pass places the task.
  if (volume.ownerNodeId === '' && stored?.anonymous !== undefined && stored.ownerNodeId !== '')
    return `looking for ${stored.anonymous.target}`;
  if (volume.anonymous === undefined || volume.ownerNodeId === '') return undefined;
  const rivals = rivalsOf(volume, volumes);
  if (rivals.length === 0) return undefined;
  const choices = [volume, ...rivals].map(({ id, ownerNodeId }) =>
    command('volume', 'adopt', id, volumes.hostnameOf(ownerNodeId, id)),
  );
  return `several anonymous volumes hold a database for ${volume.anonymous.target}; choose one with ${choices.join(' or ')}`;
}

export function explainStale(source: string, node: Node, volumes: Volumes): string {
  const { hostname } = node.description;
  const remove = isFoundPath(volumes.view, source, [node])
    ? 'rename it there'
    : removalAdvice(localSource(node, source), hostname);
  return `${hostname} has a stale copy of ${describeData(source, volumes.view)}; ${remove}, or use it with ${command('volume', 'adopt', source, hostname)}`;
}

/** Why a task has to wait for the final pass of a move; undefined when it does not. */
export function explainStopped(task: Task, volumes: Volumes): string | undefined {
  const move = volumes.moves.find((one) => one.phase === 'MOVE_STOPPED' && hasMember(one, task));
  return move && `waiting for ${describeAll(move.sources, volumes.view)} to move to ${volumes.hostnameOf(move.toId)}`;
}

export function explainRolledBack(source: string, nodeId: string, volumes: Volumes): WaitReason | undefined {
  if (!isRolledBack(copyOn(volumes.get(source), nodeId))) return undefined;
  const hostname = volumes.hostnameOf(nodeId, source);
  const adopt = `give up the later writes with ${command('volume', 'adopt', source, hostname)}`;
  const choices = explainRecoveries(lossOf(source, nodeId, volumes), [], adopt);
  return withAdvice(
    `${describeData(source, volumes.view)} is an older copy, because ${hostname} was restored from a disk snapshot`,
    choices,
  );
}

/** Why a task must not use the data that a node has under this volume name or path; undefined when it may. */
export function explainUnusable(source: string, node: Node, volumes: Volumes): WaitReason | undefined {
  const copy = copyOn(volumes.get(source), node.id);
  const entry = entryOn(volumes.view, node, source);
  const isStale =
    copy === undefined ? entry?.state === 'STORAGE_USED' && entry.mark?.isStale : copy.state === 'COPY_STALE';
  if (isStale) return { reason: explainStale(source, node, volumes) };
  if (!isMissing(volumes.view, node, source, copy)) {
    const reason = explainBlocked(source, node.id, volumes.view);
    return reason === undefined ? explainRolledBack(source, node.id, volumes) : { reason };
  }
  const { hostname } = node.description;
  const forget = `start empty with ${command('volume', 'forget', source, hostname)}`;
  const choices =
    entry?.state === 'STORAGE_UNMOUNTED'
      ? explainUnmounted(lossOf(source, node.id, volumes), forget)
      : explainRecoveries(lossOf(source, node.id, volumes), ['restore it'], forget);
  return withAdvice(`${describeData(source, volumes.view)} is missing on ${hostname}`, choices);
}
