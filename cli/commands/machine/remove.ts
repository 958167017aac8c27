import { Command } from 'commander';
import type { ReplicationStatus } from '../../../proto/gen/tallship/v1/ReplicationStatus.ts';
import type { Node } from '../../../proto/model/index.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { ContextStore } from '../../client/context-store.ts';
import type { Control } from '../../client/control.ts';
import { formatEndpoint } from '../../client/endpoint.ts';
import { reopen, type Context } from '../../context.ts';
import { note, print } from '../../base/io.ts';
import { isVersion1 } from '../../legacy/agents.ts';
import { backupsOf, dataOn, lossesWithout, warnOfStranded, type Losses } from '../shared/departure.ts';
import { refuseLostBackups } from './deletion-guards.ts';
import { sshContextOf, withManager } from './endpoints.ts';
import { collectFacts, nodeIdOf, requireUnlocked } from '../../machine/checks/facts.ts';
import { Fleet, waitUntilClear, withProgress } from '../../machine/fleet.ts';
import { nodeProblem } from '../../machine/health.ts';
import type { Host } from '../../machine/host.ts';
import { LoginStore, noLoginFor } from '../../machine/logins.ts';
import { leaveScript } from '../../machine/retirement-mark.ts';
import { editNode, localNodeId } from '../shared/nodes.ts';
import { clusterOf, findNode } from './nodes.ts';
import { durationOption } from './options.ts';

interface RemoveFlags {
  readonly force?: boolean;
  readonly leaveData?: boolean;
  /** Whether the host is a VM that `machine destroy` is about to delete. */
  readonly isRetiring?: boolean;
  /** Whether the caller has found that the host does not answer, or is no longer this node. */
  readonly isLost?: boolean;
  readonly timeout: number;
}

export function removeCommand(context: Context): Command {
  return new Command('rm')
    .alias('remove')
    .description('Drain machines and remove them from the cluster; their volumes are never deleted')
    .argument('<machine...>', 'hostnames, node IDs or SSH destinations')
    .option('--leave-data', 'remove a machine even if it has volumes or the backups; they stay on its disk')
    .option('-f, --force', 'remove a machine that cannot be reached over SSH')
    .addOption(durationOption('--timeout', 'time to wait for tasks to stop', '5m'))
    .action(async (references: string[], flags: RemoveFlags) => {
      for (const reference of new Set(references)) {
        using current = reopen(context);
        const { name, data, wasReached } = await remove(current, reference, flags);
        const heading = wasReached
          ? `This data remains on ${name}; add the machine again to use it:`
          : `If ${name} still exists, add it again to use this data; otherwise see \`tsctl backup restore\`:`;
        if (data.length > 0) note(context.io, [heading, ...data].join('\n  '));
        print(context.io, name);
      }
    });
}

/**
 * Drains a machine and removes it from the cluster. Returns the node's hostname, and the data that stays on the host. `check` finds that
 * data, before and after the drain.
 */
export async function remove(
  context: Context,
  reference: string,
  flags: RemoveFlags,
  check = checkData,
): Promise<{ name: string; data: string[]; wasReached: boolean }> {
  const { io } = context;
  const logins = new LoginStore(io);
  const found = await findNode(context, reference);
  const node = flags.force ? await whenReachableOrDown(context, found, flags) : found;
  const name = node.description.hostname;
  const successors = await otherManagers(context, node);
  let data = await check(context, node, flags);
  await using fleet = new Fleet(io);
  const host = flags.isLost
    ? undefined
    : await findMember(logins, fleet, node).catch((error: unknown) => {
        const reason = `${name} cannot be told to leave: ${toAppError(error).message}`;
        if (!flags.force)
          throw new AppError('failedPrecondition', `${reason}\nUse --force to remove it anyway.`, error);
        note(io, `warning: ${reason}\nIf the host still exists, run \`tsctl cluster leave --force\` on it.`);
        return undefined;
      });
  await warnOfLosses(context, node);
  await handOver(context, node, successors);
  using remaining = reopen(context);
  const control = await remaining.control();
  const wait = (findProblem: () => Promise<string | undefined>): Promise<void> =>
    waitUntilClear(io, { timeoutMs: flags.timeout }, findProblem);
  await withProgress(io, [{ name }], async (_item, report) => {
    if (node.status.state === 'READY') {
      report('draining');
      await editNode(control, node.id, (spec) => ({ ...spec, availability: 'DRAIN' }));
      await wait(() => runningTask(control, node));
      report('copying built images and project files');
      await wait(() => uncopiedContent(remaining, node));
      // Check the node's data again, because a task may have created a volume since the first check.
      data = await check(remaining, node, flags);
    }
    if (node.spec.role === 'MANAGER' || node.manager !== undefined) {
      report('demoting');
      await editNode(control, node.id, (spec) => ({ ...spec, role: 'WORKER' }));
      await wait(async () => (await control.get('NODE', node.id)).manager && 'it is still a manager');
    }
    if (!flags.isLost) report('leaving');
    // The script forces the host to leave the cluster, because its agent may not know yet that the node was demoted from manager.
    await host?.run(leaveScript({ isRetiring: flags.isRetiring === true && node.status.state === 'READY' }));
    if ((await control.list('NODE', { ids: [node.id] })).length > 0) await control.remove('NODE', node.id, true);
    logins.remove(node.id);
    report('removed');
  });
  return { name, data, wasReached: host !== undefined };
}

async function warnOfLosses(context: Context, node: Node): Promise<void> {
  const losses = await lossesWithout(context, node);
  const { hostname } = node.description;
  warnOfStranded(context, node, losses);
  for (const source of losses.unsentSources)
    note(
      context.io,
      `warning: only ${hostname} has the last writes to ${source}, which can now fail over without them`,
    );
  if (losses.isThirdVoter)
    note(
      context.io,
      `warning: without ${hostname}, the cluster has two managers, and stops if either fails; automatic failover ends, which restarts any service that has it`,
    );
}

/**
 * Waits until the node either answers or is marked down, and returns its current record. A node whose agent has just stopped counts as
 * ready for a while, but it cannot be drained.
 */
export async function whenReachableOrDown(context: Context, node: Node, { timeout }: RemoveFlags): Promise<Node> {
  let current = node;
  await waitUntilClear(context.io, { timeoutMs: timeout }, async () => {
    current = await findNode(context, node.id);
    if (current.status.state === 'READY') await clusterOf(context).ping(node.id);
    return undefined;
  });
  return current;
}

async function otherManagers(context: Context, node: Node): Promise<Node[]> {
  const nodes = await (await context.control()).list('NODE');
  const others = nodes.filter(
    (one) => one.id !== node.id && one.spec.role === 'MANAGER' && nodeProblem(one) === undefined,
  );
  if (others.length > 0 || node.manager === undefined) return others;
  throw new AppError(
    'failedPrecondition',
    `${node.description.hostname} is the last working manager; promote another node first`,
  );
}

/** Throws if only this node has some data, unless the user has accepted leaving it. */
async function checkData(context: Context, node: Node, flags: RemoveFlags): Promise<string[]> {
  return checkLosses(context, node, await lossesWithout(context, node), flags);
}

export async function checkLosses(
  context: Context,
  node: Node,
  losses: Losses,
  { leaveData = false }: RemoveFlags,
): Promise<string[]> {
  const data = await dataOn(context, node, losses);
  const { hostname } = node.description;
  if (node.status.state !== 'READY')
    note(
      context.io,
      `warning: ${hostname} is down, so its anonymous volumes cannot be listed, nor its built images copied`,
    );
  if (leaveData) return [...data, ...backupsOf(losses)];
  refuseLostBackups(node, losses, 'To leave all of this on the host, use --leave-data.', data);
  if (data.length === 0) return data;
  // A volume cannot be moved or removed while its node is down.
  const advice =
    node.status.state === 'READY'
      ? 'Move it with `tsctl volume move`, remove it, or use --leave-data to leave it on the host.'
      : 'Recover what you need with `tsctl volume promote` or `tsctl backup restore`, and use --leave-data to leave the rest on the host.';
  throw new AppError(
    'failedPrecondition',
    `${[`${hostname} has data that the cluster would lose access to:`, ...data].join('\n  ')}\n${advice}`,
  );
}

/** Connects to the node's host over SSH. Returns undefined if an earlier attempt has already made the host leave the cluster. */
export async function findMember(logins: LoginStore, fleet: Fleet, node: Node): Promise<Host | undefined> {
  const login = logins.get(node.id);
  if (login === undefined) throw new AppError('notFound', noLoginFor(node));
  const host = fleet.add(login);
  await host.connect('required');
  const facts = await collectFacts(host);
  if (facts.agent === undefined) throw new AppError('unavailable', 'its agent is not responding');
  requireUnlocked(facts);
  if (nodeIdOf(facts) === node.id) return host;
  if (nodeIdOf(facts) === undefined && node.status.state !== 'READY') return undefined;
  throw new AppError('failedPrecondition', `${host.name} is no longer that node`);
}

/**
 * Makes sure that this client can still reach the cluster without the node. If the context connects through that node, `successors` take
 * its place among the endpoints. Throws if the node is the client's only way to the cluster.
 */
async function handOver(context: Context, node: Node, successors: readonly Node[]): Promise<void> {
  const logins = new LoginStore(context.io);
  const saved = sshContextOf(context);
  const own = logins.get(node.id);
  const url = own && formatEndpoint(own.endpoint);
  if (saved?.endpoints.some((endpoint) => endpoint === url)) {
    const rest = { ...saved, endpoints: saved.endpoints.filter((endpoint) => endpoint !== url) };
    const next = successors.flatMap(({ id }) => logins.get(id) ?? []).reduce<typeof saved>(withManager, rest);
    if (next.endpoints.length > 0) return new ContextStore(context.io.env).save(next);
  }
  if (node.manager === undefined || context.target.endpoints.length > 1 || (await localNodeId(context)) !== node.id)
    return;
  const problem = `this client reaches the cluster only through ${node.description.hostname}`;
  throw new AppError('failedPrecondition', `${problem}; run the command against another manager`);
}

async function uncopiedContent(context: Context, node: Node): Promise<string | undefined> {
  if (isVersion1(node)) return undefined;
  const request = { query: { leaving: node.id }, body: { digests: [] } };
  const engine = await context.managerEngine();
  const { pending, error } = await engine.json<ReplicationStatus>('POST', '/content/replicate', request);
  if (pending.length === 0) return undefined;
  return `it has the only copy of built images or project files, so it stays in the cluster, drained${error && `: ${error}`}`;
}

async function runningTask(control: Control, { id }: Node): Promise<string | undefined> {
  const tasks = await control.list('TASK', { nodeIds: [id] });
  const task = tasks.find(({ status }) => status.state === 'RUNNING' || status.state === 'STARTING');
  return (
    task &&
    `a task of ${task.serviceName} is still running${task.waitsFor ? `, ${task.waitsFor}` : ''}; the node stays drained`
  );
}
