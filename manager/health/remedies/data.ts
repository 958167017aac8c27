/** The remedies for a task that waits for its data. The first is the step of an entry, and those with a `purpose` are the ways out. */
import { acceptsTasks } from '../../../proto/model/cluster/shutdown.ts';
import { sharingAdvice } from '../../../proto/model/data/data-access.ts';
import { backupTimesOf, hasReplicaCopies, promotableStandbys } from '../../../proto/model/data/recovery-advice.ts';
import { hasSuitableNode, releaseOf } from '../../../proto/model/data/restore-steps.ts';
import { hasBadDisk, isBarred } from '../../../proto/model/health/conditions.ts';
import type { Place } from '../../../proto/model/health/faults/data.ts';
import { commandOf, suggest, suggestOn } from '../../../proto/model/health/remedy.ts';
import { lackingPlacement, type Node } from '../../../proto/model/index.ts';
import { holdOn } from '../../volumes/hold.ts';
import { entryOn, isFoundPath, localSource } from '../../volumes/inventory/node-inventory.ts';
import { partsForVolume } from '../../store/index.ts';
import { explainUnrevocable } from '../../volumes/recovery/other-writer.ts';
import { canHandOver, groupOf } from '../../volumes/replication/group.ts';
import { nameOf } from '../check.ts';
import type { Advice, Present, Remedies } from './advice.ts';
import { listCopies, recoveryUnderway, usersOf, waysOf, waysWithoutNode } from './lost-data.ts';
import { listWaiting, unlessAlive } from './nodes.ts';

const awaitOperation: Advice = {
  remedy: suggest('operation ls'),
  wait: 'the task starts once the operation on its data has ended',
};

function adopt(source: string, hostname: string, purpose: string): Advice {
  return { remedy: suggest('volume adopt', source, hostname), purpose };
}

function forget(source: string, hostname: string, purpose = 'start empty'): Advice {
  return { remedy: suggest('volume forget', source, hostname), purpose };
}

function move(source: string, hostname: string | undefined): Advice[] {
  return hostname ? [{ remedy: suggest('volume move', source, hostname), purpose: 'move the data' }] : [];
}

function unlessRecovering(place: Place, present: Present, ways: () => readonly Advice[]): readonly Advice[] {
  const recovery = recoveryUnderway(place, present);
  return recovery === undefined ? ways() : [recovery];
}

/** Decides by the node's present state, which may be newer than the fault's. */
function whileUnavailable(place: Place, present: Present): readonly Advice[] {
  const node = present.view.get('NODE', place.nodeId);
  if (node?.status.state === 'READY') return whileOwnerIsSick(place, present) ?? whileClosed(place, node, present);
  const manual = node === undefined ? 'join it again' : 'bring it back';
  const ways = (): Advice[] => withHostOff(place, present, waysWithoutNode(place, present, manual));
  return unlessAlive(place.nodeId, present, listCopies, ways);
}

/** The flag with which each command that gives up a node's copy is told that the node's host is off. */
const hostOffFlags: Readonly<Record<string, string>> = {
  'backup restore': '--tasks-are-stopped',
  'volume adopt': '--tasks-are-stopped',
  'volume forget': '--tasks-are-stopped',
  'node rm': '--force',
};

/** Adds the flag that confirms that a host is off, and a warning to switch it off, if standby nodes may be keeping its task alive. */
function withHostOff(
  { source, nodeId }: Pick<Place, 'source' | 'nodeId'>,
  { view }: Present,
  ways: Advice[],
): Advice[] {
  const { reason, hostname } = { ...explainUnrevocable([source], nodeId, view) };
  if (reason === undefined) return ways;
  return ways.map(({ remedy, ...way }, at) => {
    const flag = hostOffFlags[remedy.kind];
    return {
      ...way,
      remedy: flag === undefined ? remedy : { ...remedy, args: [flag, ...remedy.args] },
      ...(at === 0 && {
        caveats: [...(way.caveats ?? []), `${reason}, so switch ${hostname} off before you give it up`],
      }),
    };
  });
}

/** The remedies for a replicated volume that its sick owner cannot use. Undefined unless a standby copy could take over. */
function whileOwnerIsSick(place: Place, present: Present): Advice[] | undefined {
  const { view } = present;
  const group = groupOf(place.source, view);
  const [standby] = promotableStandbys(view.get('REPLICATION', place.source));
  if (group?.problem !== 'sick' || standby === undefined) return undefined;
  const manual = 'repair the node';
  // The data still exists, and a standby has most of it, so nothing suggests giving it up.
  if (!canHandOver(group)) return waysOf(place, present, { manual });
  const remedy = suggest('volume move', place.source, standby.hostname);
  return [
    { remedy, manual, hint: 'a move loses nothing' },
    { remedy, purpose: 'move the data' },
  ];
}

/** The remedies for data on a node that is up, but takes no tasks. */
function whileClosed({ source }: Place, node: Node, { view }: Present): Advice[] {
  const parts = partsForVolume(source, view);
  // Do not undo a drain that is still moving the data away.
  if (holdOn(source, view) !== undefined) return [awaitOperation];
  const users = usersOf(view, source);
  const target = view
    .list('NODE')
    .filter((one) => acceptsTasks(one) && !isBarred(one, parts))
    .find((one) => users.every(({ spec }) => lackingPlacement(one, spec.task) === undefined));
  // A move from a node with a bad disk is refused.
  const away = hasBadDisk(node, parts) ? [] : move(source, target && nameOf(target));
  if (isBarred(node, parts))
    return [{ remedy: suggest('doctor', nameOf(node)), purpose: 'find out what it lacks' }, ...away];
  if (node.spec.availability === 'ACTIVE') return [];
  return [
    { remedy: suggest('node update', '--availability', 'active', nameOf(node)), purpose: 'activate it' },
    ...away,
  ];
}

function whileMissing(place: Place, present: Present): Advice[] {
  const { view } = present;
  const { source, nodeId, hostname } = place;
  const [node, giveUp] = [view.get('NODE', nodeId), forget(source, hostname)];
  if (node === undefined || entryOn(view, node, source)?.state !== 'STORAGE_UNMOUNTED')
    return waysOf(place, present, { withoutCopy: 'restore it', isDeleted: true, giveUp });
  // The data of a file system that is not mounted still exists, and a restore would need that file system.
  const hasBackup = backupTimesOf(source, view.list('BACKUP_RUN')).length > 0;
  const hint = 'mount its file system';
  const restore = '; if that is lost, mount an empty one and then restore its newest backup';
  const manual = hint + (hasBackup && !hasReplicaCopies(view.get('VOLUME', source)) ? restore : '');
  return [{ remedy: listCopies, hint, manual }, giveUp];
}

function whileOlder(place: Place, present: Present, purpose: string): readonly Advice[] {
  const giveUp = adopt(place.source, place.hostname, purpose);
  const keep = `run \`${commandOf(giveUp.remedy)}\``;
  // Unlike lost data, this copy still exists, so an entry must name it whichever step it suggests.
  const hintOf = ({ remedy, hint }: Advice): string =>
    remedy.kind === 'backup restore --dry-run'
      ? `the copy on ${place.hostname} may be newer than the backup; to keep it, ${keep}`
      : [hint, `to keep the copy on ${place.hostname}, ${keep}`].filter(Boolean).join('; ');
  return unlessRecovering(place, present, () =>
    waysOf(place, present, { giveUp }).map((way, at) => (at === 0 ? { ...way, hint: hintOf(way) } : way)),
  );
}

/** Removes the constraints that allow a service only nodes that are down, while its data is on `nodeId`, as after `restore --to`. */
function release(nodeId: string, { view, service }: Present): Advice | undefined {
  const [holder, nodes] = [view.get('NODE', nodeId), view.list('NODE')];
  if (service === undefined || holder === undefined || hasSuitableNode([service], nodes)) return undefined;
  const isTied = nodes.some((node) => node.status.state === 'DOWN' && releaseOf(service, node) === undefined);
  const remedy = isTied ? releaseOf(service, holder) : undefined;
  return remedy && { remedy, purpose: 'change the placement' };
}

export const dataRemedies: Remedies = {
  'data-unavailable': ({ params }, present) =>
    unlessRecovering(params, present, () => whileUnavailable(params, present)),
  'data-missing': ({ params }, present) => unlessRecovering(params, present, () => whileMissing(params, present)),
  'data-outdated': ({ params }, present) => whileOlder(params, present, 'give up the later writes'),
  'data-behind': ({ params }, present) => whileOlder(params, present, 'use this data'),
  'data-held': () => [awaitOperation],
  'data-stale'({ params: { source, nodeId, hostname } }, { view }) {
    const node = view.get('NODE', nodeId);
    if (node === undefined) return [];
    const use = adopt(source, hostname, 'use it');
    // A directory that had its files before the cluster used it is never deleted.
    if (isFoundPath(view, source, [node])) return [{ remedy: listCopies, manual: 'rename it there' }, use];
    const remove = { remedy: suggestOn(hostname, 'volume rm', localSource(node, source)), purpose: 'delete it' };
    return [{ remedy: listCopies }, remove, use];
  },
  'data-misplaced': ({ params: { source, nodeId, cause, eligible } }, present) => [
    cause === 'placement'
      ? (release(nodeId, present) ?? { remedy: listWaiting(present), manual: 'change the placement' })
      : { remedy: listWaiting(present) },
    ...move(source, eligible),
  ],
  'data-ambiguous': ({ params: { source, hostnames } }) => [
    { remedy: listCopies },
    ...hostnames.split(', ').map((hostname) => adopt(source, hostname, `choose the one on ${hostname}`)),
    { remedy: suggest('volume merge', source), purpose: 'unless they hold a database, combine them' },
  ],
  'databases-ambiguous': ({ params: { sources, hostnames } }, present) => [
    { remedy: listWaiting(present) },
    ...sources.split(', ').map((source, at) => adopt(source, hostnames.split(', ')[at] ?? '', 'choose one')),
  ],
  'data-unreported'({ params: { source, hostnames, holder } }, present) {
    const [silent = ''] = hostnames.split(', ');
    const [node] = present.view.nodesWithHostname(silent).filter(({ status }) => status.state === 'DOWN');
    const ways = (): Advice[] => [
      { remedy: listWaiting(present), manual: 'bring the node back' },
      { remedy: suggest('node rm', silent), purpose: 'if it is lost, remove it' },
      holder === '' ? forget(source, silent, 'give up its copy') : adopt(source, holder, 'use the known copy'),
    ];
    if (node === undefined) return ways();
    const place = { source, nodeId: node.id };
    return unlessAlive(node.id, present, listWaiting(present), () => withHostOff(place, present, ways()));
  },
  'data-superseded': ({ params: { source, hostname } }) => [
    { remedy: listCopies, manual: 'bring back or join the node with the newer copy' },
    adopt(source, hostname, 'use this copy'),
    forget(source, hostname),
  ],
  'database-in-use': ({ params }, present) => [
    { remedy: listWaiting(present), caveats: [sharingAdvice(params)] },
    params.service === present.task?.serviceName
      ? { remedy: suggest('service scale', `${params.service}=1`), purpose: 'keep one replica' }
      : { remedy: suggest('service rm', params.service), purpose: 'remove that service' },
  ],
  'database-unshared': ({ params }, present) => [{ remedy: listWaiting(present), caveats: [sharingAdvice(params)] }],
  'database-server-lost': ({ params: { nodeId, hostname } }, present) =>
    unlessAlive(nodeId, present, listWaiting(present), () => [
      { remedy: listWaiting(present) },
      { remedy: suggest('node rm', '--force', hostname), purpose: 'once it is powered off, remove it' },
    ]),
  'path-missing'(_, present) {
    const hint = 'add it to a node, and the task starts by itself';
    return [{ remedy: listWaiting(present), hint, manual: hint }];
  },
};
