import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import { isEqual, problemsOfCluster, problemsOfNode, type Cluster, type Node } from '../../../proto/model/index.ts';
import { problemsOfRootRotation } from '../../../proto/model/cluster/root-rotation.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { missingNatsServer, noNatsServerCapability } from '../../../proto/rpc/nats-server.ts';
import { requireManagerVersion } from '../../ca/index.ts';
import { isReachable, type RaftMemberStatus, type RaftStatus } from '../../raft/index.ts';
import type { Transaction } from '../../store/index.ts';
import { requireRevocable } from '../../volumes/recovery/other-writer.ts';
import { updateEncryption } from '../network/data-path-encryption.ts';
import { unsentSourcesOf } from './departure.ts';
import { setAutolock } from './key-settings.ts';
import { meshSubnetConflicts } from '../network/mesh-subnet.ts';
import { refuse, type ObjectChange } from '../objects/object-change.ts';

export function updateNode(
  tx: Transaction,
  node: Node,
  { object, force }: ObjectChange<'NODE'>,
  raft: RaftStatus,
): void {
  const { spec } = object;
  refuse(problemsOfNode(spec));
  if (node.spec.role === 'MANAGER' && spec.role === 'WORKER') refuseLostQuorum(tx, node, raft, force);
  if (node.spec.role === 'WORKER' && spec.role === 'MANAGER') {
    requireManagerVersion(tx, nameOf(node), versionOf(node));
    const { capabilities, platform } = node.description;
    // Refuse to promote a node that lacks nats-server. The error advises a restart of the agent, because the agent looks for nats-server
    // only when it starts.
    if (capabilities.includes(noNatsServerCapability))
      throw missingNatsServer(nameOf(node), platform.architecture, 'sudo systemctl restart tsagent');
  }
  // Record `force` even if the node is already a worker in its spec, because an earlier demotion may still be waiting for a quorum.
  const demotedByForce = spec.role === 'WORKER' && (force || node.demotedByForce);
  if (isEqual(spec, node.spec) && demotedByForce === node.demotedByForce) return;
  const retired = spec.role === 'WORKER' ? raft.members.find(({ nodeId }) => nodeId === node.id) : undefined;
  tx.patch('NODE', node.id, { spec, demotedByForce, ...(retired && { retiredRaftId: retired.raftId }) });
}

/** Throws unless the remaining managers would have a quorum without this node. With `force`, one remaining voter is enough. */
function refuseLostQuorum(tx: Transaction, node: Node, raft: RaftStatus, force: boolean): void {
  const name = nameOf(node);
  const isStaying = (id: string): boolean => id !== node.id && tx.get('NODE', id)?.spec.role === 'MANAGER';
  const staying = raft.members.filter(
    ({ voter, nodeId, raftId }) => voter && isStaying(nodeId) && tx.get('NODE', nodeId)?.retiredRaftId !== raftId,
  );
  if (staying.length === 0) {
    const joining = tx.view.list('NODE').filter(({ id }) => isStaying(id));
    const advice =
      joining.length === 0
        ? 'promote another node first'
        : `wait until ${joining.map(nameOf).join(' or ')} has joined: tsctl node ls`;
    throw new AppError('failedPrecondition', `${name} is the last voting manager; ${advice}`);
  }
  const reachable = staying.filter(({ raftId }) => isReachable(raft, raftId));
  if (!force && reachable.length * 2 <= staying.length) {
    throw new AppError(
      'failedPrecondition',
      `without ${name} only ${reachable.length} of ${staying.length} managers would be reachable, which is not a quorum; bring the others back first, or use --force`,
    );
  }
  // Touch the cluster object so that concurrent demotions conflict and the second is checked again. Otherwise each demotion could count the
  // manager that the other one removes.
  const cluster = tx.view.cluster();
  if (cluster !== undefined) tx.touch('CLUSTER', cluster.id);
}

function nameOf({ id, description }: Node): string {
  return description.hostname === '' ? id : description.hostname;
}

/** Removes a node. A running manager must be demoted first, so that it shuts down. A lost manager can be removed by force. */
export function removeNode(tx: Transaction, node: Node, { force }: ObjectChange<'NODE'>, raft: RaftStatus): void {
  const name = nameOf(node);
  const isManager = node.spec.role === 'MANAGER' || node.manager !== undefined;
  const isMember = ({ nodeId }: RaftMemberStatus): boolean => nodeId === node.id;
  const isUp =
    node.status.state === 'READY' || raft.members.filter(isMember).some(({ raftId }) => isReachable(raft, raftId));
  const former = isUp ? formerNodesHint(tx, node) : '';
  if (isManager && (isUp || !force)) {
    const demote = `demote it first: tsctl node demote ${name}`;
    const remove = isUp ? '' : `; or, if it is lost permanently, force its removal: tsctl node rm --force ${name}`;
    throw new AppError('failedPrecondition', `node ${name} is a manager; ${demote}${remove}${former}`);
  }
  if (isUp && !force) {
    throw new AppError(
      'failedPrecondition',
      `node ${name} is up; run \`tsctl cluster leave\` on it first, or use --force${former}`,
    );
  }
  const unsent = force ? [] : unsentSourcesOf(tx.view, node);
  if (unsent.length > 0) {
    throw new AppError(
      'failedPrecondition',
      `the agent on ${name} was stopped, and only that host has the last writes to ${unsent.join(', ')}; start the agent, or give up those writes with --force`,
    );
  }
  const sources = tx.view.lookup('VOLUME', 'node', node.id).map(({ id }) => id);
  if (!force) requireRevocable(sources, node.id, tx.view, '--force');
  if (isManager) refuseLostQuorum(tx, node, raft, force);
  tx.remove('NODE', node.id);
}

/**
 * A hint for an error message that names the down entries with this node's hostname. A hostname resolves to the current node, but the user
 * may mean the entry from before the host rejoined.
 */
function formerNodesHint(tx: Transaction, { id, description }: Node): string {
  const namesakes = tx.view.nodesWithHostname(description.hostname);
  const former = namesakes.filter((other) => other.id !== id && other.status.state === 'DOWN');
  if (former.length === 0) return '';
  return `. To remove its old entry, which is down: tsctl node rm ${former.map((other) => other.id).join(' ')}`;
}

export function updateCluster(tx: Transaction, cluster: Cluster, { object }: ObjectChange<'CLUSTER'>): void {
  refuse(problemsOfCluster(object.spec));
  const { dataPathPort } = cluster.spec;
  // Accept 0 as "unchanged", because older clients do not know `dataPathPort` and send 0.
  if (![0, dataPathPort].includes(object.spec.dataPathPort))
    refuse(['the data path port is fixed when the cluster is created']);
  const meshSubnet = object.spec.meshSubnet || cluster.spec.meshSubnet;
  if (meshSubnet !== cluster.spec.meshSubnet) refuse(meshSubnetConflicts(tx.view, meshSubnet));
  const spec = { ...object.spec, ...updateEncryption(tx, cluster.spec, object.spec), dataPathPort, meshSubnet };
  if (cluster.spec.autolock !== undefined) spec.autolock ??= cluster.spec.autolock;
  // Keep the settings that the request lacks, because Docker's clients and older ones send the spec back without them.
  for (const key of [
    'auditRetentionMs',
    'previewsMax',
    'rebalanceDelayMs',
    'copyIntervalMs',
    'releaseWatchMs',
  ] as const)
    if (cluster.spec[key] !== undefined) spec[key] ??= cluster.spec[key];
  if (cluster.spec.networkLayout !== undefined) spec.networkLayout ??= cluster.spec.networkLayout;
  for (const key of ['standbyRenewal', 'dataPathDetours'] as const)
    if (cluster.spec[key] !== undefined) spec[key] ??= cluster.spec[key];
  setAutolock(tx, spec.autolock === true);
  const { forceRotate = 0 } = cluster.spec;
  // Keep the stored `forceRotate` counter if the request has none, because older clients do not know the field.
  if (forceRotate > 0) spec.forceRotate ||= forceRotate;
  if ((spec.forceRotate ?? 0) !== forceRotate) refuse(problemsOfRootRotation(tx.view.list('NODE')));
  if (!isEqual(spec, cluster.spec)) tx.patch('CLUSTER', cluster.id, { spec });
}
