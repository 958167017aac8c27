import { Command, Option } from 'commander';
import { isOfNodes } from '../../proto/model/health/problem-scope.ts';
import { unmatchedLabels } from '../../proto/base/text/unmatched-removal.ts';
import { buildName } from '../../proto/base/version.ts';
import type { NodeSpec } from '../../proto/gen/tallship/v1/NodeSpec.ts';
import { hasOutdatedRoots } from '../../proto/model/cluster/root-rotation.ts';
import type { Node } from '../../proto/model/index.ts';
import { waitsOnNode } from '../../proto/model/services/member-groups.ts';
import { groupKeyOf } from '../../proto/model/services/service-options.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { isSick } from '../../proto/model/health/conditions.ts';
import { pairsOf } from '../values/pairs.ts';
import type { Context } from '../context.ts';
import { note, print } from '../base/io.ts';
import type { Listing } from '../output/list.ts';
import { binarySize, labelText, pairLines, shortId, timestamp } from '../output/units.ts';
import { describeUnpinned, lossesWithout, warnOfLeftCheckpoints, warnOfStranded } from './shared/departure.ts';
import { dockerObject, inspectObjectCommand } from './shared/inspect-object.ts';
import { noteListed, noteProblems } from './shared/problems.ts';
import { removeObjectCommand } from './shared/remove-object.ts';
import { repeated } from './shared/repeated-option.ts';
import { showTasks, withTaskFlags, type TaskFlags } from './service/show.ts';
import { showList, withShowFlags, type ShowFlags } from './shared/show-list.ts';
import { nodeStatsCommand } from './stats/index.ts';
import { hasLabel } from '../output/match.ts';
import { renderOutline } from '../output/outline.ts';
import { editNode, findNode, localNodeId, nodeStates } from './shared/nodes.ts';
import { moveReplicatedOff, moveVolumesOff, reportVolumesOn } from './volume/move.ts';

const nodeListing: Listing<Node> = {
  id: (node, full) => shortId(node.id, full),
  labels: ({ spec }) => spec.labels,
  filters: {
    name: ({ description }, name) => description.hostname.startsWith(name),
    label: ({ spec, description }, label) => hasLabel(spec.labels, label) || hasLabel(description.labels, label),
    'node.label': ({ spec }, label) => hasLabel(spec.labels, label),
    // Every node's membership is `accepted`, because the join token admits a node without a pending state.
    membership: (_node, membership) => membership === 'accepted',
  },
  columns: [
    { title: 'ID', spare: 2, value: (node, full) => shortId(node.id, full) },
    { title: 'HOSTNAME', value: ({ description }) => description.hostname },
    { title: 'STATUS', value: statusOf },
    { title: 'AVAILABILITY', value: ({ spec }) => capitalized(spec.availability) },
    { title: 'MANAGER STATUS', value: managerStatus },
    { title: 'ADDRESS', value: ({ status }) => status.address },
    { title: 'BUILD', spare: 1, value: ({ description }) => buildName(description) },
    { title: 'ROLE', wide: true, value: ({ spec }) => spec.role.toLowerCase() },
    { title: 'ENGINE VERSION', wide: true, value: ({ description }) => description.version },
    { title: 'PLATFORM', wide: true, value: platformOf },
    { title: 'CPUS', wide: true, value: ({ description }) => String(description.resources.nanoCpus / 1e9) },
    { title: 'MEMORY', wide: true, value: ({ description }) => binarySize(description.resources.memoryBytes) },
    { title: 'LABELS', wide: true, value: ({ spec }) => labelText(spec.labels) },
    { title: 'MESSAGE', wide: true, value: ({ status }) => status.message },
  ],
};

function capitalized(word: string): string {
  return word.slice(0, 1) + word.slice(1).toLowerCase();
}

function platformOf({ description: { platform } }: Node): string {
  return `${platform.os}/${platform.architecture}`;
}

function statusOf({ status, description }: Node): string {
  if (status.state === 'READY' && status.shutdown !== undefined) return 'Shutting down';
  if (status.state === 'READY' && isSick({ description })) return 'Ready (sick)';
  if (status.state === 'READY' && description.diskPressure !== undefined) return 'Ready (disk pressure)';
  return nodeStates[status.state];
}

function managerStatus({ manager, spec }: Node): string {
  if (manager === undefined) return spec.role === 'MANAGER' ? 'Joining' : '';
  if (manager.leader) return 'Leader';
  if (manager.reachability === 'UNREACHABLE') return 'Unreachable';
  return manager.voter ? 'Reachable' : 'Catching up';
}

function prettyNode(node: Node): string {
  const { spec, description, status, manager } = node;
  const { platform, resources } = description;
  return renderOutline({
    ID: node.id,
    Labels: pairLines(spec.labels),
    Hostname: description.hostname,
    'Joined at': timestamp(node.createdAtMs),
    Status: {
      State: nodeStates[status.state],
      Message: status.message,
      Availability: capitalized(spec.availability),
      Address: status.address,
    },
    'Manager Status': manager && {
      Address: manager.address,
      'Raft Status': manager.leader ? 'Reachable' : managerStatus(node),
      Leader: manager.leader ? 'Yes' : 'No',
    },
    Platform: { 'Operating System': platform.os, Architecture: platform.architecture },
    Resources: { CPUs: resources.nanoCpus / 1e9, Memory: binarySize(resources.memoryBytes) },
    'Engine Version': description.version,
    'Engine Labels': pairLines(description.labels),
  });
}

export function nodeCommand(context: Context): Command {
  const inspect = inspectObjectCommand(context, {
    description: 'Show details of nodes; "self" is the local node',
    argument: '<node...>',
    load: (reference) => findNode(context, reference),
    docker: ({ id }) => dockerObject(context, `/nodes/${id}`),
    pretty: prettyNode,
    afterPretty: (nodes) =>
      noteProblems(context, {}, (entry) => isOfNodes(entry) && nodes.some(({ id }) => entry.nodeIds.includes(id))),
  });
  return new Command('node')
    .description('Manage cluster nodes')
    .addCommand(listCommand(context))
    .addCommand(inspect)
    .addCommand(updateCommand(context))
    .addCommand(roleCommand(context, 'promote', 'MANAGER'))
    .addCommand(roleCommand(context, 'demote', 'WORKER'))
    .addCommand(removeCommand(context))
    .addCommand(tasksCommand(context))
    .addCommand(nodeStatsCommand(context));
}

/** Docker's `TLSStatus`: whether the node trusts the cluster's current root CA. A node that has never connected has not said so. */
function tlsStatusOf(node: Node): string {
  if (node.description.version === '') return 'Unknown';
  return hasOutdatedRoots(node) ? 'Needs Rotation' : 'Ready';
}

function listCommand(context: Context): Command {
  const load = async (): Promise<Node[]> => {
    const nodes = await (await context.control()).list('NODE');
    return nodes.toSorted((a, b) => a.description.hostname.localeCompare(b.description.hostname));
  };
  const command = new Command('ls').alias('list').description('List nodes');
  return withShowFlags(command).action(async (flags: ShowFlags) => {
    // Ignore a failure to find the local node's ID, because a remote client has no local node.
    const self = /self|json/i.test(flags.format ?? '') ? await localNodeId(context).catch(() => undefined) : undefined;
    const fields = { Self: ({ id }: Node) => id === self, TLSStatus: tlsStatusOf };
    await showList(context, { listing: { ...nodeListing, fields }, load, from: 'cluster' }, flags);
    await noteProblems(context, flags, isOfNodes);
  });
}

interface UpdateFlags {
  readonly availability?: string;
  readonly role?: string;
  readonly moveVolumes?: boolean;
  readonly labelAdd?: string[];
  readonly labelRm?: string[];
}

function updateCommand(context: Context): Command {
  return new Command('update')
    .description("Change a node's labels, availability or role")
    .argument('<node>')
    .addOption(
      new Option('--availability <state>', 'pause stops new tasks; drain also moves running ones away').choices([
        'active',
        'pause',
        'drain',
      ]),
    )
    .option('--move-volumes', "with --availability drain: first move the services' volumes to other nodes")
    .addOption(new Option('--role <role>', 'node role').choices(['worker', 'manager']))
    .addOption(repeated('--label-add <key=value>', 'add or change a node label'))
    .addOption(repeated('--label-rm <key>', 'remove a node label'))
    .action(async (reference: string, flags: UpdateFlags) => {
      const isDrained = flags.availability === 'drain';
      if (flags.moveVolumes && !isDrained)
        throw new AppError('invalid', '--move-volumes requires --availability drain');
      const node = await findNode(context, reference);
      if (isDrained) await prepareDrain(context, node, flags);
      await editNode(await context.control(), node.id, (spec) => edited(spec, flags));
      for (const warning of unmatchedLabels(`node ${node.description.hostname}`, node.spec.labels, flags.labelRm ?? []))
        note(context.io, `warning: ${warning}`);
      print(context.io, node.description.hostname);
    });
}

async function prepareDrain(context: Context, node: Node, { moveVolumes }: UpdateFlags): Promise<void> {
  const losses = await lossesWithout(context, node);
  warnOfStranded(context, node, losses);
  // A move has its own warnings.
  warnOfLeftCheckpoints(
    context,
    losses,
    losses.unpinned.filter(({ isCurrent }) => isCurrent && !moveVolumes),
  );
  if (moveVolumes) await moveVolumesOff(context, node, losses);
  else await moveReplicatedOff(context, node);
  await reportVolumesOn(context, node);
  if (losses.unpinned.length > 0) await reportUnpinned(context, node);
  await reportWaitingMembers(context, node);
}

async function reportUnpinned(context: Context, node: Node): Promise<void> {
  const { unpinned, onlyCopies } = await lossesWithout(context, node);
  const waiting = onlyCopies.flatMap(({ services }) => services);
  for (const volume of unpinned.filter(({ isCurrent, mount }) => isCurrent && !waiting.includes(mount.service)))
    note(
      context.io,
      `warning: ${describeUnpinned(volume)} stays on ${node.description.hostname}; on its next node, the task gets an empty volume, or an older one that it has left there`,
    );
}

async function reportWaitingMembers(context: Context, { id, description }: Node): Promise<void> {
  const control = await context.control();
  const services = (await control.list('SERVICE')).filter((service) => groupKeyOf(service) !== undefined);
  if (services.length === 0) return;
  const tasks = await control.list('TASK', { serviceIds: services.map((service) => service.id) });
  for (const wait of waitsOnNode(id, { nodes: await control.list('NODE'), services, tasks }, context.io.clock.now()))
    note(context.io, `warning: ${wait}; it keeps running on ${description.hostname} until then`);
}

const availabilities = { active: 'ACTIVE', pause: 'PAUSE', drain: 'DRAIN' } as const;

function edited(spec: NodeSpec, { availability, role, labelAdd = [], labelRm = [] }: UpdateFlags): NodeSpec {
  const labels = Object.fromEntries(Object.entries(spec.labels).filter(([key]) => !labelRm.includes(key)));
  Object.assign(labels, pairsOf(labelAdd));
  return {
    labels,
    availability: availabilities[availability as keyof typeof availabilities] ?? spec.availability,
    role: role === undefined ? spec.role : role === 'manager' ? 'MANAGER' : 'WORKER',
  };
}

function roleCommand(context: Context, name: string, role: 'MANAGER' | 'WORKER'): Command {
  const command = new Command(name).argument('<node...>');
  // Only `demote` has `--force`, because only a demotion can lose the quorum.
  if (role === 'MANAGER') command.description('Promote nodes to managers');
  else
    command.description('Demote managers to workers').option('-f, --force', 'demote even at the risk of losing quorum');
  return command.action(async (references: string[], { force = false }: { force?: boolean }) => {
    for (const reference of references) {
      const { id, description } = await findNode(context, reference);
      await editNode(await context.control(), id, (spec) => ({ ...spec, role }), force);
      print(context.io, `${description.hostname} will become a ${role.toLowerCase()}`);
    }
  });
}

function removeCommand(context: Context): Command {
  return removeObjectCommand(context, 'NODE')
    .description('Remove nodes that have left or are down')
    .option('-f, --force', 'remove a running worker or a permanently lost manager');
}

function tasksCommand(context: Context): Command {
  const command = new Command('ps')
    .description('List the tasks on nodes (default: all nodes; "self" is the local node)')
    .argument('[node...]');
  return withTaskFlags(command).action(async (references: string[], flags: TaskFlags) => {
    const control = await context.control();
    const nodes = await Promise.all(references.map((reference) => findNode(context, reference)));
    const nodeIds = nodes.map(({ id }) => id);
    await showTasks(context, (narrow) => control.list('TASK', { ...narrow, nodeIds }), flags);
    // The tasks of a node that is down keep the states that it last reported, so say why they are not to be trusted.
    const downIds = nodes.flatMap(({ id, status }) => (status.state === 'DOWN' ? id : []));
    if (downIds.length > 0)
      await noteListed(context, (entry) => entry.kind === 'node-down' && downIds.includes(entry.nodeIds[0] ?? ''));
  });
}
