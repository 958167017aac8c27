/** Implements `machine create --cluster`, which runs `machine init` and `machine add` on the new VMs. */
import { command } from '../../../proto/base/text/command-line.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { note, type Io } from '../../base/io.ts';
import { ContextStore, defaultContext } from '../../client/context-store.ts';
import { reopen, type Context } from '../../context.ts';
import type { VmResource } from '../../machine/drivers/driver.ts';
import { collectFacts, isMember, type Facts } from '../../machine/checks/facts.ts';
import { attemptAll, Fleet } from '../../machine/fleet.ts';
import { nodeProblem } from '../../machine/health.ts';
import type { Host } from '../../machine/host.ts';
import type { VmGroup } from '../../machine/vms/vm-group.ts';
import { add } from './add.ts';
import { savedLoginsOf } from './groups.ts';
import { initialize, warnOfOverride } from './init.ts';

const managersWanted = 3;

/** The name of the context for the group's cluster. Throws, before anything is billed, if another cluster has that name. */
export function clusterContextOf(io: Io, group: VmGroup, vms: readonly VmResource[]): string {
  const contexts = new ContextStore(io.env);
  const saved = vms.flatMap(({ name }) => savedLoginsOf(io, group, name)).flatMap(({ context }) => context ?? []);
  const [name, other] = new Set(saved.filter((one) => contexts.has(one)));
  if (other !== undefined) {
    const problem = `the VMs of group ${group.name} are in two clusters, ${name} and ${other}`;
    throw new AppError('failedPrecondition', `${problem}; omit --cluster, and use \`tsctl machine add\``);
  }
  if (name !== undefined) return name;
  if (group.name !== defaultContext && !contexts.has(group.name)) return group.name;
  const alternative = group.files === undefined ? '' : 'choose another --group, or ';
  const remedy = `${alternative}run ${command('context', 'rm', group.name)} if its cluster is gone`;
  throw new AppError('alreadyExists', `context "${group.name}" exists, but has none of the group's VMs; ${remedy}`);
}

export async function formCluster(
  context: Context,
  group: VmGroup,
  names: readonly string[],
  { contextName, timeout }: { readonly contextName: string; readonly timeout: number },
): Promise<void> {
  const { io } = context;
  const contexts = new ContextStore(io.env);
  const members = contexts.has(contextName) ? undefined : await findMembers(io, group, names);
  if (members !== undefined)
    await initialize(context, group.loginOf(members[0] ?? names[0] ?? ''), { name: contextName, timeout });
  using cluster = reopen(context, { context: contextName });
  const nodes = await (await cluster.control()).list('NODE');
  const nodeOf = (name: string): (typeof nodes)[number] | undefined =>
    nodes.find(({ id }) => savedLoginsOf(io, group, name).some(({ nodeId }) => nodeId === id));
  const pending = [...new Set([...(members ?? []), ...names])].filter((name) => {
    const node = nodeOf(name);
    return node === undefined || nodeProblem(node) !== undefined;
  });
  // Make new nodes managers only if that brings the cluster to three managers, because two managers tolerate no failure.
  const fresh = pending.filter((name) => !nodes.some(({ description }) => description.hostname === name));
  const lacking = managersWanted - nodes.filter(({ spec }) => spec.role === 'MANAGER').length;
  const managers = lacking > 0 && fresh.length >= lacking ? fresh.slice(0, lacking) : [];
  const join = async (role: 'manager' | 'worker', joining: readonly string[]): Promise<void> => {
    const logins = joining.map((name) => group.loginOf(name));
    if (logins.length > 0) await add(cluster, logins, { role, timeout });
  };
  await join('manager', managers);
  await join(
    'worker',
    pending.filter((name) => !managers.includes(name)),
  );
  if (contexts.current() === defaultContext) contexts.use(contextName);
  if (contexts.current() !== contextName)
    return note(io, `The cluster is ready. Switch to it with ${command('context', 'use', contextName)}.`);
  note(io, `The cluster is ready for \`tsctl stack deploy\`. The current context is "${contextName}".`);
  warnOfOverride(context, contextName);
}

/**
 * Asks each VM whether it is already a cluster node, and returns the names of those that are, managers first. This keeps a computer that
 * lacks the cluster's context from starting a second cluster.
 */
async function findMembers(io: Io, group: VmGroup, names: readonly string[]): Promise<string[]> {
  // For local VMs, ask only the named ones, because they share their network with the VMs of any other local cluster.
  const vms = (await group.vms()).filter(({ name }) => group.files !== undefined || names.includes(name));
  const { answers, failures } = await askVms(io, group, vms);
  const [failure] = failures;
  // Fail if a VM does not answer, because it may be in a cluster. If a manager has answered, the group's cluster is known, and the failure
  // is ignored.
  if (failure !== undefined && !answers.some(({ facts }) => facts.agent?.isManager)) throw failure;
  return answers.filter(({ facts }) => isMember(facts)).map(({ name }) => name);
}

/** Collects the host facts of each VM. Returns the facts of the VMs that answer, managers first, and an error for each of the others. */
export async function askVms(
  io: Io,
  group: VmGroup,
  vms: readonly VmResource[],
): Promise<{ answers: { name: string; facts: Facts }[]; failures: AppError[] }> {
  const found = new Map<string, Facts>();
  const errors = await attemptAll(vms, async ({ name, state }) => {
    if (state === 'stopped')
      throw new AppError(
        'failedPrecondition',
        `it is stopped; run ${command('machine', 'start', group.loginOf(name).endpoint.host)}`,
      );
    found.set(name, await onVm(io, group, name, collectFacts));
  });
  io.signal.throwIfAborted();
  return {
    answers: [...found]
      .map(([name, facts]) => ({ name, facts }))
      .toSorted((a, b) => rankOf(a.facts) - rankOf(b.facts) || a.name.localeCompare(b.name)),
    failures: [...errors].map(
      ([{ name }, { code, message }]) =>
        new AppError(code, `cannot ask ${name} whether it is in a cluster: ${message}`),
    ),
  };
}

function rankOf({ agent }: Facts): number {
  return agent?.isManager ? 0 : 1;
}

export async function onVm<Result>(
  io: Io,
  group: VmGroup,
  name: string,
  work: (host: Host) => Promise<Result>,
): Promise<Result> {
  await using fleet = new Fleet(io);
  const host = fleet.add(group.loginOf(name));
  await host.connect('required');
  return await work(host);
}
