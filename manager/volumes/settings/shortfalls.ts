/**
 * Explains why a volume has fewer copies than its labels ask for, or cannot fail over. The answer is based on the roles and availabilities
 * that users have set, so it is correct as soon as a change is stored, before the replicator has reacted.
 */
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import {
  hasPlatform,
  isBindSource,
  lackingPlacement,
  mountsOf,
  type DataMount,
  type Node,
  type VolumeUser,
} from '../../../proto/model/index.ts';
import {
  copiesLabel,
  describeFailoverLabel,
  failoverLabel,
  volumeOptionsOf,
  type Labels,
} from '../../../proto/model/data/replication-options.ts';
import type { View } from '../../store/index.ts';
import { currentNodes, pinsNothing, stateOn } from '../inventory/node-inventory.ts';
import { explainPartial } from '../replication/failover.ts';
import { managersMin, supportsFastFailover, wantsFailover } from '../replication/fence.ts';
import { groupOf, wantsCopies } from '../replication/group.ts';
import { wasChanged, willBeRefillable } from '../inventory/unchanged.ts';
import { slotsOf, Users } from '../inventory/users.ts';
import { labelsOfVolume, namedMountsOf, settingsOf } from './labels.ts';
import { liveServices } from './presence.ts';

export interface ShortfallContext {
  readonly view: View;
  /** The services that mount the volume. */
  readonly users: readonly VolumeUser[];
  /** An index of all services, including those that do not mount the volume. */
  readonly services: Users;
  readonly labelsOf: (name: string) => Labels;
  /** The ID of a node that is about to leave, and is treated as down. */
  readonly leavingId?: string | undefined;
}

const reasonsMax = 3;

/**
 * Why each volume of the stored services has less protection than its labels ask for, by volume name. An anonymous volume gets the reasons
 * of the volume that it is replicated with.
 */
export function shortfallsByVolume(view: View, leavingId?: string): Map<string, string[]> {
  const names = view.list('VOLUME_SETTINGS').flatMap(({ id }) => (wantsCopies(id, view) ? id : []));
  if (names.length === 0) return new Map();
  const mounts = indexMounts(view);
  return new Map(
    names.map((name) => {
      const context = { ...contextOf(name, view, mounts), leavingId };
      const copies = lackOfNodes(name, context) ?? lackOfStandbys(name, context) ?? [];
      return [name, [copies, obstaclesToFailover(name, context)].flat()];
    }),
  );
}

interface MountIndex {
  readonly uses: ReadonlyMap<string, readonly { readonly user: VolumeUser }[]>;
  readonly services: Users;
}

/** The index of the last view that was asked about. It is reused until a service or a volume record changes. */
const indexesByStamp = new WeakMap<object, { readonly volumes: object; readonly mounts: MountIndex }>();

/** The part of `shortfallsByVolume` that says why one volume cannot fail over. */
export function failoverShortfallsOf(name: string, view: View): string[] {
  if (view.get('VOLUME_SETTINGS', name) === undefined || !wantsCopies(name, view)) return [];
  const [known, volumes] = [indexesByStamp.get(view.stamp('SERVICE')), view.stamp('VOLUME')];
  const mounts = known?.volumes === volumes ? known.mounts : indexMounts(view);
  indexesByStamp.set(view.stamp('SERVICE'), { volumes, mounts });
  return obstaclesToFailover(name, contextOf(name, view, mounts));
}

function indexMounts(view: View): MountIndex {
  const mounts = liveServices(view).flatMap((user) => namedMountsOf(user, view).map(([name]) => ({ name, user })));
  return { uses: Map.groupBy(mounts, ({ name }) => name), services: Users.of(view) };
}

function contextOf(name: string, view: View, { uses, services }: MountIndex): ShortfallContext {
  const labelsOf = (source: string): Labels => labelsOfVolume(view, source);
  return { view, users: uses.get(name)?.map(({ user }) => user) ?? [], services, labelsOf };
}

function obstaclesToFailover(name: string, context: ShortfallContext): string[] {
  const lacking = lackOfFailover(name, context);
  return lacking.length > 0 ? lacking : partialFailover(name, context.view);
}

/**
 * Why a volume would have less protection than its labels ask for, judged by specs and nodes alone. The specs and labels need not be stored
 * yet.
 */
export function predictShortfalls(name: string, context: ShortfallContext): string[] {
  return [lackOfNodes(name, context) ?? [], lackOfFailover(name, context)].flat();
}

export function isUp(node: Node | undefined, leavingId: string | undefined): boolean {
  return node?.status.state === 'READY' && node.id !== leavingId;
}

/** Why the node cannot keep a copy that the services could use; undefined if it can. */
function explainUnusable(name: string, node: Node, { view, users, leavingId }: ShortfallContext): string | undefined {
  const { hostname } = node.description;
  if (!isUp(node, leavingId)) return `${hostname} ${node.id === leavingId ? 'has left' : 'is down'}`;
  if (node.spec.availability === 'DRAIN') return `${hostname} is drained`;
  // A paused node is usable only if it is the owner, because it keeps its existing tasks.
  if (node.spec.availability === 'PAUSE' && view.get('VOLUME', name)?.ownerNodeId !== node.id)
    return `${hostname} is paused`;
  if (versionOf(node) < 3) return `${hostname} needs an upgrade`;
  const foreign = users.find(({ spec }) => !hasPlatform(node, spec.task.placement.platforms));
  if (foreign !== undefined) return `${hostname} cannot run the image of service ${foreign.spec.name}`;
  const excluding = users.find(({ spec }) => lackingPlacement(node, spec.task) !== undefined);
  return excluding && `the placement of service ${excluding.spec.name} excludes ${hostname}`;
}

function lackOfNodes(name: string, context: ShortfallContext): string | undefined {
  const { copies } = volumeOptionsOf(context.labelsOf(name));
  const nodes = currentNodes(context.view);
  const reasons = nodes.flatMap((node) => explainUnusable(name, node, context) ?? []).toSorted();
  const usable = nodes.length - reasons.length;
  if (usable >= copies) return undefined;
  const listed = reasons.slice(0, reasonsMax).join(', ') + (reasons.length > reasonsMax ? ', and more' : '');
  const cause = listed === '' ? `the cluster has ${usable}` : `${usable} can keep a copy: ${listed}`;
  return `${copiesLabel}=${copies} needs ${copies} nodes, but ${cause}`;
}

/**
 * Reports missing copies although there are enough nodes: a standby has yet to be replaced, or the replicator has found no suitable node.
 */
function lackOfStandbys(name: string, context: ShortfallContext): string | undefined {
  const { view } = context;
  const { standbys = [], shortage = '' } = view.get('REPLICATION', name) ?? {};
  const isUsable = (nodeId: string): boolean => {
    const node = view.get('NODE', nodeId);
    return node !== undefined && explainUnusable(name, node, context) === undefined;
  };
  const ownerId = view.get('VOLUME', name)?.ownerNodeId ?? '';
  const holders = [{ nodeId: ownerId, snapshot: true }, ...standbys].filter(({ nodeId }) => nodeId !== '');
  const usable = holders.filter(({ nodeId }) => isUsable(nodeId));
  const complete = usable.filter(({ snapshot }) => snapshot).length;
  const { copies } = settingsOf(view, name);
  // A standby that is still receiving its first copy does not count as a shortfall.
  if (complete >= copies || (usable.length === holders.length && shortage === '')) return undefined;
  return `it has ${complete} of ${copies} usable copies until another is made; see \`tsctl volume ls --cluster\``;
}

function lackOfFailover(name: string, context: ShortfallContext): string[] {
  const isAuto = volumeOptionsOf(context.labelsOf(name)).failover === 'auto';
  return [
    ...(isAuto ? lackOfManagers(name, context) : []),
    ...lackOfSpeed(name, context),
    ...dataThatStays(name, context),
  ];
}

function lackOfSpeed(name: string, { view, labelsOf }: ShortfallContext): string[] {
  const owner = view.get('NODE', view.get('VOLUME', name)?.ownerNodeId ?? '');
  if (!volumeOptionsOf(labelsOf(name)).isFast || owner === undefined || supportsFastFailover(owner.id, view)) return [];
  return [
    `${owner.description.hostname} needs an upgrade for ${failoverLabel}=fast; until then, its tasks keep the long lease`,
  ];
}

/**
 * Reports the group's other data that lacks the same replication labels. Such data prevents a failover, which never starts a service with
 * only part of its data.
 */
function dataThatStays(name: string, context: ShortfallContext): string[] {
  const { view, users, labelsOf } = context;
  const isAuto = (source: string): boolean => volumeOptionsOf(labelsOf(source)).failover === 'auto';
  const follows = (source: string): boolean => (isAuto(name) ? isAuto(source) : hasCopies(source, context));
  const lackOf = (mount: DataMount): string => {
    if (wasChanged(mount, view)) return 'has changed since it was deployed';
    return isAuto(name) && !isBindSource(mount.source) ? `lacks ${failoverLabel}=auto` : 'has no standby copy';
  };
  const nodes = currentNodes(view);
  const sentences = withNeighbors(context).flatMap((user) => {
    const bySlot = slotsOf(user, view).map((slot) => mountsOf(user, slot));
    const mounts = bySlot.find((own) => own.some(({ source }) => source === name)) ?? bySlot[0] ?? mountsOf(user, 1);
    const subject = `service ${user.spec.name}${users.includes(user) ? '' : ' must run beside it, and'}`;
    return mounts
      .filter((mount) => !willBeRefillable(user, mount, view))
      .filter(({ source }) => !follows(source) && !nodes.some((node) => pinsNothing(stateOn(view, node, source))))
      .map((one) => `${subject} cannot fail over while it also keeps data in ${one.source}, which ${lackOf(one)}`);
  });
  return [...new Set(sentences)];
}

function hasCopies(source: string, { labelsOf }: ShortfallContext): boolean {
  return volumeOptionsOf(labelsOf(source)).copies > 1;
}

/** The volume's services, and those that would fail over with them because they share a replicated volume or a namespace. */
function withNeighbors(context: ShortfallContext): VolumeUser[] {
  const { users, services } = context;
  const found = new Map(users.map((user) => [user.spec.name, user]));
  const neighbors = users.flatMap((user) => services.groupOf(user, (_, { source }) => hasCopies(source, context)));
  for (const user of neighbors) if (!found.has(user.spec.name)) found.set(user.spec.name, user);
  return [...found.values()];
}

/**
 * Reports too few managers for automatic failover. They must keep their quorum when the owner's host fails, which may itself be a manager.
 */
function lackOfManagers(name: string, { view, leavingId, labelsOf }: ShortfallContext): string[] {
  const managers = currentNodes(view).filter(({ spec }) => spec.role === 'MANAGER');
  const needed = Math.max(managersMin, Math.floor(managers.length / 2) + 2);
  const up = managers.filter((node) => isUp(node, leavingId)).length;
  const owner = view.get('NODE', view.get('VOLUME', name)?.ownerNodeId ?? '');
  const isFailingOver = owner?.status.state === 'DOWN' && view.get('REPLICATION', name)?.failoverError === '';
  if (up >= needed || isFailingOver) return [];
  const cause = `the cluster has ${up}${up < managers.length ? ' in working order' : ''}`;
  // If enough managers exist but some are down, the tasks stay fenced, so the volume still fails over while the quorum lasts.
  const effect =
    managers.length < managersMin ? 'failover is manual' : 'losing another manager kills its tasks, without a failover';
  return [`${describeFailoverLabel(labelsOf(name))} needs ${needed} managers, but ${cause}; until then, ${effect}`];
}

function partialFailover(name: string, view: View): string[] {
  const group = wantsFailover(name, view) ? groupOf(name, view) : undefined;
  const reason = group && explainPartial(group);
  return reason === undefined ? [] : [`no automatic failover: ${reason}`];
}
