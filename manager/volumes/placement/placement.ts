import { noTies } from '../../../proto/model/stacks/host-ties.ts';
import {
  isJob,
  joinedServicesOf,
  optionsOf,
  type Node,
  type Task,
  type VolumeUser,
} from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { describeFault } from '../../../proto/model/health/faults/fault.ts';
import type { DataPass, Reservation, Transaction, View } from '../../store/index.ts';
import { anonymousHomeOf, constraintOf, mountsDockerSocket } from './affinity.ts';
import { anonymousNames, anonymousVolumesOf } from '../inventory/anonymous.ts';
import { explainBlocked } from '../hold.ts';
import { gatewayWarnings, hostPeersOf, tiesOf, type Assigned } from './host-ties.ts';
import { hasAnonymousVolumes, holdsSlot, pinsNothing, stateOn } from '../inventory/node-inventory.ts';
import { followersOf, isLive } from '../tasks.ts';
import { marksFor } from '../recovery/marks.ts';
import { rollbackOf } from './data-faults.ts';
import { recordSlotOn, returnsToOlder } from './left-volumes.ts';
import { isEligible, type DataContext } from './pin.ts';
import { readOnlyWarnings } from './read-only-binds.ts';
import { fenceAssignment } from '../replication/fence.ts';
import { refreshAccess, ServerRule } from './server-rule.ts';
import { mountsOfTask, Users } from '../inventory/users.ts';
import { copyOn, Volumes } from '../volumes.ts';

/** Answers the scheduler's queries about data placement during one scheduling pass. */
export function placementOf(context: DataContext): Omit<DataPass, 'finish'> {
  const { volumes, users } = context;
  const { view } = volumes;
  const servers = new ServerRule(context);
  const assigned = new Map<string, string>();
  return {
    constrains: ({ spec, serviceId, serviceName }) =>
      spec.container.mounts.some(({ type }) => type === 'VOLUME' || type === 'BIND') ||
      joinedServicesOf(spec.container).length > 0 ||
      users.joining(serviceName).length > 0 ||
      hasTies(users.get(serviceName), view) ||
      view.lookup('VOLUME', 'anonymous', serviceName).length > 0 ||
      volumes.nodes.some((node) => hasAnonymousVolumes(view, node, serviceId)),
    constraintOf(task, user) {
      const constraint = servers.restrict(task, user, constraintOf(task, user, context, assigned));
      if (constraint.nodes.length === 0)
        return { ...constraint, stopFirst: constraint.stopFirst ?? isDrained(task, volumes) };
      return { ...constraint, home: anonymousHomeOf(task, volumes) };
    },
    reusesAnonymous: (task, node) =>
      task.desiredState === 'RUNNING' &&
      holdsSlot(view, node, task) &&
      !optionsOf(view.get('SERVICE', task.serviceId) ?? task).disposable,
    reserve(task, node) {
      servers.noteAssignment(task, node);
      assigned.set(task.serviceName, node.id);
      return reserve(task, node, context, assigned);
    },
  };
}

function hasTies(user: VolumeUser | undefined, view: View): boolean {
  return user !== undefined && tiesOf(user, view) !== noTies;
}

/** The tasks on other nodes that need to share this task's host, and whether each would be placed on that host if it were replaced. */
function separatedPeers(
  user: VolumeUser,
  node: Node,
  context: DataContext,
  assigned: Assigned,
): { task: Task; canFollow: boolean }[] {
  const { view } = context.volumes;
  return hostPeersOf(user, context)
    .filter(({ spec }) => !assigned.has(spec.name))
    .flatMap((peer) =>
      view
        .tasksOfService(peer.id)
        .filter((task) => isLive(task) && !task.leaving && task.nodeId !== '' && task.nodeId !== node.id)
        .map((task) => {
          const { nodes } = constraintOf({ ...task, nodeId: '' }, peer, context, assigned);
          const canFollow = nodes.length === 1 && nodes[0]?.id === node.id && isEligible(peer, node);
          // Never move a peer if either service is a job, so that no job is interrupted and no server is restarted for a job.
          return { task, canFollow: canFollow && ![user, peer].some(({ spec }) => isJob(spec.mode)) };
        }),
    );
}

/**
 * Whether the slot's running task is on a drained node that holds its data. That task is stopped even if its replacement cannot be placed,
 * because a drain must empty the node.
 */
function isDrained(task: Task, volumes: Volumes): boolean {
  const { view } = volumes;
  const holdsData = (nodeId: string): boolean =>
    mountsOfTask(task, view).some(({ source }) => copyOn(volumes.get(source), nodeId) !== undefined);
  return view
    .tasksOfSlot(task.serviceId, task)
    .filter(isLive)
    .some(({ nodeId }) => view.get('NODE', nodeId)?.spec.availability === 'DRAIN' && holdsData(nodeId));
}

function reserve(task: Task, node: Node, context: DataContext, assigned: Assigned): Reservation {
  const { volumes, users } = context;
  const mounts = mountsOfTask(task, volumes.view);
  for (const mount of mounts) volumes.claim(task, mount, node);
  const held = mounts.map(({ source }) => source).filter((source) => copyOn(volumes.get(source), node.id));
  const required = held.filter((source) => copyOn(volumes.get(source), node.id)?.state === 'COPY_PRESENT');
  const stranded = followersOf(task, users, volumes.view).filter(({ nodeId }) => nodeId !== node.id);
  const warnings = readOnlyWarnings(volumes.view, task, node);
  const user = users.get(task.serviceName);
  if (user !== undefined) {
    warnings.push(...gatewayWarnings(user, node, volumes.view));
    for (const { task: peer, canFollow } of separatedPeers(user, node, context, assigned)) {
      if (canFollow) stranded.push(peer);
      else
        warnings.push(
          `it does not share a host with ${peer.serviceName}, which stays on ${volumes.hostnameOf(peer.nodeId)}`,
        );
    }
  }
  const home = anonymousHomeOf(task, volumes);
  if (home !== undefined && home.id !== node.id) {
    warnings.push(`moved to ${node.description.hostname}; its anonymous volumes stay on ${home.description.hostname}`);
  }
  if (returnsToOlder(volumes.view, task, node))
    warnings.push(`it uses the older anonymous volumes that it had left on ${node.description.hostname}`);
  const warning = warnings.join('; ');
  const records = recordSlotOn(task, node, volumes);
  const commit = (tx: Transaction): void => {
    for (const write of records) write(tx);
    for (const source of held) holdCopy(tx, source, node.id);
    const adopted = required.filter((source) => copyOn(new Volumes(tx.view).get(source), node.id)?.isAdopted);
    const stopFirst = tx.get('TASK', task.id)?.storage?.stopFirst ?? false;
    const bySource = marksFor([...held, ...anonymousVolumesOf(task, tx.view).map(({ id }) => id)], node, tx.view);
    const marks = {
      ...(Object.keys(bySource).length > 0 && { marks: { bySource } }),
      ...anonymousNames(task, held, tx.view),
      ...(fenceAssignment(tx, task) && { isFenced: true }),
    };
    if (required.length > 0 || warning !== '' || marks.marks !== undefined || marks.isFenced)
      tx.patch('TASK', task.id, { storage: { stopFirst, required, adopted, warning, ...marks } });
    refreshAccess(tx, task);
    for (const { id } of stranded) tx.patch('TASK', id, { leaving: true });
  };
  return { warning, commit };
}

/** Makes the assignment conflict with a concurrent `volume forget`, `adopt` or `move`, whichever commits first. */
function holdCopy(tx: Transaction, source: string, nodeId: string): void {
  const volume = tx.get('VOLUME', source);
  if (volume === undefined || (copyOn(volume, nodeId)?.state ?? 'COPY_STALE') === 'COPY_STALE') {
    throw new AppError('conflict', `${source} is no longer on node ${nodeId}`);
  }
  const rollback = rollbackOf(source, nodeId, new Volumes(tx.view));
  const obstacle = explainBlocked(source, nodeId, tx.view) ?? (rollback && describeFault(rollback));
  if (obstacle !== undefined) throw new AppError('conflict', obstacle);
  tx.touch('VOLUME', source);
}

/** Caches the `Users` index until a service changes, because a host that shuts down calls `reasonsToStay` several times a second. */
const usersByStamp = new WeakMap<object, Users>();

export function usersIn(view: View): Users {
  const users = usersByStamp.get(view.stamp('SERVICE')) ?? Users.of(view);
  usersByStamp.set(view.stamp('SERVICE'), users);
  return users;
}

/** Says why a rebalance must leave a task where it is; empty when it may move. */
export function reasonsToStay(view: View): (task: Task) => string {
  const users = usersIn(view);
  return (task) => {
    const node = view.get('NODE', task.nodeId);
    if (node === undefined) return '';
    const kept = mountsOfTask(task, view).find(({ source }) => !pinsNothing(stateOn(view, node, source)));
    if (kept !== undefined) return `it keeps data in ${kept.source}`;
    if (holdsSlot(view, node, task)) return 'it keeps data in an anonymous volume';
    const partner = joinedServicesOf(task.spec.container)[0] ?? users.joining(task.serviceName)[0]?.spec.name;
    if (partner !== undefined) return `it runs together with ${partner}`;
    const user = users.get(task.serviceName);
    const ties = user === undefined ? noTies : tiesOf(user, view);
    const needsHost = ties.dials || ties.cdiDevices.length > 0 || ties.paths.some(({ isRequired }) => isRequired);
    if (needsHost) return "it uses its node's devices or network";
    const [peer] = user === undefined ? [] : hostPeersOf(user, { users, volumes: new Volumes(view) });
    if (peer !== undefined) return `it runs together with ${peer.spec.name}`;
    const needsManager = node.spec.role === 'MANAGER' && user !== undefined && mountsDockerSocket(user);
    return needsManager ? "it uses a manager's Docker socket" : '';
  };
}
