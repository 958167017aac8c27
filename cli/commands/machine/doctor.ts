import { Command } from 'commander';
import { command } from '../../../proto/base/text/command-line.ts';
import { conditionsOf, describeConditions } from '../../../proto/model/health/conditions.ts';
import { isOfNodes } from '../../../proto/model/health/problem-scope.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Node } from '../../../proto/model/index.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { checkFeatures, unchecked, type Finding, type Verdict } from '../../../proto/model/health/host-checks.ts';
import { checkDomainPorts } from '../../machine/checks/domain-ports.ts';
import { emptyLayout, examine, loadLayout, type Layout } from '../../machine/checks/examine.ts';
import { collectFacts, isMember, nodeIdOf, type Facts } from '../../machine/checks/facts.ts';
import { attemptAll, Fleet } from '../../machine/fleet.ts';
import { nodeProblem } from '../../machine/health.ts';
import { destinationOf, type Login } from '../../machine/host.ts';
import { checkKernelTables, kernelTablesScript } from '../../machine/checks/kernel-tables.ts';
import { asListed } from '../../machine/checks/listed.ts';
import { resolveLogin } from '../../machine/destination.ts';
import { LoginStore, noLoginFor } from '../../machine/logins.ts';
import { printList, withListFlags, type ListFlags, type Listing } from '../../output/list.ts';
import { localNodeId } from '../shared/nodes.ts';
import { listIfKnown, noteEntries } from '../shared/problems.ts';
import { listNodes } from './list-nodes.ts';
import { identityOption } from './options.ts';

interface Row extends Finding {
  readonly machine: string;
}

interface NodeRow extends Row {
  readonly nodeId?: string | undefined;
}

const listing: Listing<Row> = {
  id: ({ machine, check }) => `${machine}/${check}`,
  columns: (['machine', 'check', 'status', 'detail'] as const).map((field) => ({
    title: field.toUpperCase(),
    value: (row: Row) => row[field].replaceAll('\n', ' '),
  })),
};

export function doctorCommand(context: Context): Command {
  return withListFlags(new Command('doctor').addOption(identityOption()))
    .description('Check the kernel, ports, clock, MTU, addresses and connectivity of hosts')
    .argument('[machine...]', 'hostnames or SSH destinations (default: all nodes, or this host without a cluster)')
    .action(async (references: string[], flags: ListFlags & { identity?: string }) => {
      if (flags.identity !== undefined && references.length === 0)
        throw new AppError('invalid', '--identity requires a list of machines');
      const { found, nodeIds } = await diagnose(context, references, flags.identity);
      const list = nodeIds.length > 0 ? await listIfKnown(context) : { problems: [], risks: [] };
      const rows = found.map(({ nodeId = '', ...row }) => asListed(row, nodeId, list));
      const shown = flags.quiet ? rows.filter(({ status }) => status !== 'ok') : rows;
      // Never truncate the table to fit the terminal, because the DETAIL column matters most.
      await printList(context.io, listing, shown, { ...flags, trunc: false });
      const isExamined = (entry: OpenProblem): boolean =>
        entry.nodeIds.length === 0 || entry.nodeIds.some((id) => nodeIds.includes(id));
      noteEntries(context, [...list.problems, ...list.risks].filter(isOfNodes).filter(isExamined));
      if (rows.some(({ status, isUnchecked }) => status === 'error' || isUnchecked)) context.exitCode = 1;
    });
}

async function diagnose(
  context: Context,
  references: readonly string[],
  identity: string | undefined,
): Promise<{ found: NodeRow[]; nodeIds: string[] }> {
  const logins = new LoginStore(context.io);
  const named = references.map((reference) => resolveLogin(context.io, context.target.name, reference, identity));
  const rows: NodeRow[] = [];
  let layout = emptyLayout;
  try {
    if (context.hasManager) layout = await readLayout(context);
  } catch (error) {
    rows.push({ machine: '-', check: 'cluster', status: 'error', detail: toAppError(error).message });
  }
  await using fleet = new Fleet(context.io);
  const hosts = (named.length > 0 ? named : await allLogins(context, layout)).map((login) => fleet.add(login));
  const unreachable = await fleet.connect('optional');
  const examined = new Set<string | undefined>();
  const failures = await attemptAll(
    hosts.filter((host) => !unreachable.has(host)),
    async (host) => {
      const facts = await collectFacts(host);
      const { findings } = await examine(host, facts, layout, { isManager: layout.nodes.length === 0 });
      const tables = checkKernelTables(await host.run(kernelTablesScript));
      const former = layout.nodes.find(({ id }) => {
        const login = logins.get(id);
        return login !== undefined && destinationOf(login) === host.name;
      });
      const membership = checkReinstalled(facts, former, host.name) ?? checkNode(facts, layout);
      const all = [...findings, { check: 'tables', ...tables }, { check: 'node', ...membership }];
      if (facts.system === 'Linux') all.push(checkFeatures(facts));
      rows.push(...all.map((finding) => ({ machine: facts.hostname, nodeId: nodeIdOf(facts), ...finding })));
      examined.add(nodeIdOf(facts));
    },
  );
  context.io.signal.throwIfAborted();
  for (const [{ name }, { message }] of [...unreachable, ...failures]) {
    rows.push({ machine: name, check: 'ssh', status: 'error', detail: message });
  }
  if (named.length === 0)
    rows.push(...layout.nodes.filter(({ id }) => !examined.has(id)).map((node) => unexamined(node, logins)));
  const nodes = layout.nodes.filter(({ id }) => named.length === 0 || examined.has(id));
  rows.push(...(await Promise.all(nodes.map((node) => domainRows(context, layout, node)))).flat());
  return { found: rows.toSorted((a, b) => a.machine.localeCompare(b.machine)), nodeIds: nodes.map(({ id }) => id) };
}

/** Reads the cluster's layout. Without a quorum it fails as soon as `tsctl status` would answer, because that command suggests this one. */
async function readLayout(context: Context): Promise<Layout> {
  const { loss } = await listNodes(context);
  if (loss !== undefined) throw new AppError('unavailable', `${loss.title}; see \`tsctl status\``);
  return loadLayout(await context.control());
}

async function domainRows(context: Context, layout: Layout, { id, description }: Node): Promise<NodeRow[]> {
  const findings = await checkDomainPorts(layout, id, (nodeId) => context.engine(nodeId));
  return findings.map((finding) => ({ machine: description.hostname, nodeId: id, ...finding }));
}

/** The SSH logins of all machines to check. An undefined entry stands for the local host. */
async function allLogins(context: Context, { nodes }: Layout): Promise<(Login | undefined)[]> {
  const logins = new LoginStore(context.io);
  const { name, endpoints, sshOptions = [] } = context.target;
  const known = nodes.length === 0 ? logins.inContext(name) : nodes.flatMap(({ id }) => logins.get(id) ?? []);
  if (!context.isRemote) {
    const localId = await localNodeId(context).catch(() => undefined);
    return [undefined, ...known.filter(({ nodeId }) => nodeId !== localId)];
  }
  const others = endpoints
    .filter((one) => one.kind === 'ssh')
    .filter(({ host }) => !known.some(({ endpoint }) => endpoint.host === host));
  return [...known, ...others.map((endpoint) => ({ endpoint, sshOptions }))];
}

/** Reports a host that is in no cluster, although `former`, the node that was added with its login, has never left. */
function checkReinstalled(facts: Facts, former: Node | undefined, destination: string): Verdict | undefined {
  if (former?.status.state !== 'DOWN' || former.status.hasLeft === true) return undefined;
  if (isMember(facts) || (facts.agentError ?? facts.agent?.lockReason) !== undefined) return undefined;
  const replace = command('machine', 'replace', former.id, destination);
  return {
    status: 'warning',
    detail: `no longer node ${former.description.hostname}; if the host was reinstalled, run ${replace}`,
  };
}

function checkNode(facts: Facts, { nodes }: Layout): Verdict {
  const failure = facts.agentError ?? facts.agent?.lockReason;
  if (failure !== undefined) return { status: 'error', detail: failure };
  if (facts.agent?.conditions?.length) return { status: 'error', detail: describeConditions(facts.agent.conditions) };
  if (!isMember(facts)) return { status: 'ok', detail: 'not in a cluster' };
  if (nodeIdOf(facts) === undefined) return unchecked('it has a node certificate, but no agent that reports a node ID');
  const node = nodes.find(({ id }) => id === nodeIdOf(facts));
  if (node === undefined) return unchecked("its managers did not answer, or the context is not its cluster's");
  const problem = nodeProblem(node);
  return problem === undefined
    ? { status: 'ok', detail: `ready, version ${node.description.version}` }
    : { status: 'error', detail: problem };
}

function unexamined(node: Node, logins: LoginStore): Row {
  const subject = { machine: node.description.hostname, check: 'node' };
  const conditions = node.status.state === 'READY' ? conditionsOf(node) : [];
  const problem = conditions.length > 0 ? describeConditions(conditions) : nodeProblem(node);
  if (problem !== undefined) return { ...subject, status: 'error', detail: problem };
  // A node without a login does not fail the command, because a cluster that was installed by hand has no logins at all.
  if (logins.get(node.id) === undefined)
    return { ...subject, status: 'warning', detail: `not tested: ${noLoginFor(node)}` };
  return { ...subject, ...unchecked('it is ready, but was not reached with its login') };
}
