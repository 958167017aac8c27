import { command } from '../../../proto/base/text/command-line.ts';
import type { VolumeMerge } from '../../../proto/gen/tallship/v1/VolumeMerge.ts';
import { isOlderThan } from '../../../proto/model/cluster/format-version.ts';
import { describeSource, isGlobal, mountsOf, optionsOf, type Node, type Service } from '../../../proto/model/index.ts';
import { itemsAround } from '../../../proto/model/backups/restore.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { find } from '../../../proto/rpc/objects/find.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { adoptCopy, copiesOf, keepOneAdvice } from '../inventory/copies.ts';
import { explainBlocked, requireNoHold } from '../hold.ts';
import { entryOn } from '../inventory/node-inventory.ts';
import { operationOf } from '../kept/operations.ts';
import { recordStale } from '../kept/stale.ts';
import { isEligible } from '../placement/pin.ts';
import { tasksUsing } from '../reconcile.ts';
import { copyOn, newCopy, Volumes, withCopy } from '../volumes.ts';

/**
 * Ties all slots to the copy on the node that `reference` names, and marks the other copies as stale. An empty `reference` stands for the
 * volume's owner.
 */
export function mergeCopies(tx: Transaction, source: string, reference: string): VolumeMerge {
  const { view } = tx;
  const volumes = new Volumes(view);
  const refuse = (reason: string): AppError =>
    new AppError('failedPrecondition', `cannot merge ${describeSource(source)}: ${reason}`);
  requireNoHold(source, view);
  const copies = copiesOf(source, volumes).filter(({ status }) => status !== 'stale' && status !== 'unpinned');
  if (copies.length < 2) throw refuse('it has no separate copies; see `tsctl volume ls --cluster`');
  if (source.includes('{{')) throw refuse('its name asks for a separate copy on each node');
  const unusable = copies.find(({ status }) => status !== 'active' && status !== 'unassigned');
  if (unusable !== undefined) {
    const { hostname, status } = unusable;
    const forget = command('volume', 'forget', source, hostname);
    throw refuse(`the copy on ${hostname} is ${status}; try again when it is back, or give it up with ${forget}`);
  }
  const blocked = copies.map(({ nodeId }) => explainBlocked(source, nodeId, view)).find(Boolean);
  if (blocked !== undefined) throw refuse(`${blocked}; try again shortly`);
  const nodes = copies.map(({ nodeId }) => find(view, 'NODE', nodeId));
  if (volumes.get(source).database !== undefined || nodes.some((one) => entryOn(view, one, source)?.database)) {
    throw refuse(`mixing the files of a database would corrupt it; ${keepOneAdvice(source, copies, view)}`);
  }
  const node = find(view, 'NODE', reference || volumes.get(source).ownerNodeId || (copies[0]?.nodeId ?? ''));
  const target = copies.find(({ nodeId }) => nodeId === node.id);
  if (target === undefined)
    throw refuse(`it has no current copy on ${node.description.hostname}; see \`tsctl volume ls --cluster\``);
  const users = view
    .list('SERVICE')
    .filter((one) => !one.removing && mountsOf(one, 1).some((mount) => mount.source === source));
  const obstacle = obstacleOf(users, node) ?? explainUse(source, nodes, view);
  if (obstacle !== undefined) throw refuse(obstacle);

  adoptCopy(tx, source, node);
  let volume = tx.get('VOLUME', source) ?? volumes.get(source);
  for (const other of nodes.filter(({ id }) => id !== node.id))
    volume = withCopy(volume, { ...(copyOn(volume, other.id) ?? newCopy(view, other, source)), state: 'COPY_STALE' });
  recordStale(tx, volume, operationOf(tx, 'CAUSE_CHOICE', node.id));
  tx.put('VOLUME', { ...volume, claims: volume.claims.map((claim) => ({ ...claim, nodeId: node.id })) });
  return { target, others: copies.filter((copy) => copy !== target), token: tokenOf(source, nodes, users, view) };
}

/**
 * A token that changes whenever a copy may have changed. A merge does not take exclusive use of the volume, because the client copies the
 * files and may never return. Instead, the merge fails if the token differs from that of its dry run. Starting a service changes the
 * service's version, and every operation on the volume changes the volume's. Restores are included too, because they can swap the data of a
 * volume that has no record.
 */
function tokenOf(source: string, nodes: readonly Node[], users: readonly Service[], view: View): string {
  const restores = view.list('RESTORE').filter((restore) => itemsAround(restore, source).length > 0);
  const versions = [...users, new Volumes(view).get(source)].map(({ id, version }) => `${id}@${version}`);
  return [...[...nodes, ...restores].map(({ id }) => id), ...versions].join();
}

/** Why the services could not all run beside one copy on this node. */
function obstacleOf(users: readonly Service[], node: Node): string | undefined {
  const { hostname } = node.description;
  if (isOlderThan(node, 4)) return `${hostname} is too old to merge copies; upgrade it`;
  for (const user of users) {
    const { name, mode, replicas, task } = user.spec;
    if (isGlobal(mode)) return `the global service ${name} needs a copy on each node`;
    const most = optionsOf(user).memberOf === undefined ? task.placement.maxReplicasPerNode || Infinity : 1;
    if (!isEligible(user, node) || most < replicas)
      return `the placement of service ${name} does not allow all its replicas on ${hostname}; change it first`;
  }
  return undefined;
}

/** The error for a merge while tasks use the copies, with the commands to stop and start them. Undefined if no task uses them. */
function explainUse(source: string, nodes: readonly Node[], view: View): string | undefined {
  const tasks = nodes.flatMap(({ id }) => tasksUsing(source, id, view));
  if (tasks.length === 0) return undefined;
  const services = [...new Set(tasks.map(({ serviceId }) => serviceId))].flatMap((id) => view.get('SERVICE', id) ?? []);
  const commands = (action: 'stop' | 'start'): string[] =>
    services.map(({ spec: { name, labels, replicas } }) =>
      labels[stackLabel] === undefined
        ? command('service', 'scale', `${name}=${action === 'stop' ? 0 : replicas}`)
        : command('stack', action, '-p', labels[stackLabel], name),
    );
  return `tasks are using it; run ${commands('stop').join(' and ')}, merge it, and then run ${commands('start').join(' and ')}`;
}
