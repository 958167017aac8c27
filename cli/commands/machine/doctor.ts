import { Command } from 'commander';
import { untilAborted } from '../../../proto/base/abort.ts';
import { timeoutSignal } from '../../../proto/base/clock.ts';
import { command } from '../../../proto/base/text/command-line.ts';
import { conditionsOf, describeConditions } from '../../../proto/model/health/conditions.ts';
import { isOfNodes } from '../../../proto/model/health/problem-scope.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Node } from '../../../proto/model/index.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { isTerminal, note, printVerbatim } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import { checkFeatures, unchecked, type Finding, type Verdict } from '../../../proto/model/health/host-checks.ts';
import { checkDomainPorts } from '../../machine/checks/domain-ports.ts';
import { emptyLayout, examine, loadLayout, type Layout } from '../../machine/checks/examine.ts';
import { collectFacts, isMember, nodeIdOf, type Facts } from '../../machine/checks/facts.ts';
import { attemptAll, Fleet } from '../../machine/fleet.ts';
import { nodeProblem } from '../../machine/health.ts';
import { destinationOf, type Host, type Login } from '../../machine/host.ts';
import { checkKernelTables, kernelTablesScript } from '../../machine/checks/kernel-tables.ts';
import { asListed } from '../../machine/checks/listed.ts';
import { resolveLogin } from '../../machine/destination.ts';
import { LoginStore, noLoginFor } from '../../machine/logins.ts';
import { listLines, printList, withListFlags, type ListFlags, type Listing } from '../../output/list.ts';
import { localNodeId } from '../shared/nodes.ts';
import { isForReading, listIfKnown, noteEntries } from '../shared/problems.ts';
import { listNodes } from './list-nodes.ts';
import { identityOption } from './options.ts';

interface Row extends Finding {
  readonly machine: string;
}

interface NodeRow extends Row {
  readonly nodeId?: string | undefined;
}

/** The results so far. */
interface Diagnosis {
  readonly found: readonly NodeRow[];
  readonly nodeIds: readonly string[];
}

/** Receives the results of the hosts that have finished, the names of the others, and every name that a later row may have. */
type OnDelay = (partial: Diagnosis, pending: readonly string[], machines: readonly string[]) => void;

/** How long one step may take on a host. A host that is merely slow, such as an emulated VM, must stay below it. */
const stepMsMax = 60_000;
/** What the network's checks may take in addition for each node, because the probes of silent nodes time out in batches. */
const probesMsPerNode = 2000;
/** After this long, a table starts with the hosts that have finished. */
const tableDelayMs = 10_000;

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
      const judge = async ({ found, nodeIds }: Diagnosis) => {
        const list = nodeIds.length > 0 ? await listIfKnown(context) : { problems: [], risks: [] };
        const sorted = found.toSorted((a, b) => a.machine.localeCompare(b.machine));
        return { list, rows: sorted.map(({ nodeId = '', ...row }) => asListed(row, nodeId, list)) };
      };
      // Never truncate the table to fit the terminal, because the DETAIL column matters most.
      const format = { ...flags, trunc: false };
      let first: Promise<{ rows: Row[]; spacers: Row[] }> | undefined;
      const printFirst: OnDelay = (partial, pending, machines) => {
        if (!isForReading(flags)) return;
        const spacers = machines.map((machine): Row => ({
          machine,
          check: 'reachability',
          status: 'warning',
          detail: '',
        }));
        first = judge(partial).then(async ({ rows }) => {
          for (const line of await tableLines(rows, spacers, format)) printVerbatim(context.io, line);
          note(context.io, `note: waiting for ${pending.join(', ') || 'the probes of the proxies'}`);
          return { rows, spacers };
        });
      };
      const { found, nodeIds } = await diagnose(context, references, flags.identity, printFirst);
      const printed = await first;
      const { list, rows: rest } = await judge({ found: found.slice(printed?.rows.length ?? 0), nodeIds });
      const rows = [...(printed?.rows ?? []), ...rest];
      if (printed === undefined)
        await printList(context.io, listing, flags.quiet ? rows.filter(({ status }) => status !== 'ok') : rows, format);
      else
        for (const line of (await tableLines(rest, printed.spacers, format)).slice(1)) printVerbatim(context.io, line);
      const isExamined = (entry: OpenProblem): boolean =>
        entry.nodeIds.length === 0 || entry.nodeIds.some((id) => nodeIds.includes(id));
      noteEntries(context, [...list.problems, ...list.risks].filter(isOfNodes).filter(isExamined));
      if (rows.some(({ status, isUnchecked }) => status === 'error' || isUnchecked)) context.exitCode = 1;
    });
}

/** Renders a part of a table. The `spacers` are not shown, and give the columns of all parts the same width. */
async function tableLines(rows: readonly Row[], spacers: readonly Row[], flags: ListFlags): Promise<string[]> {
  return (await listLines(listing, [...rows, ...spacers], flags)).slice(0, rows.length + 1);
}

/** Examines the hosts independently of each other. The rows that `onDelay` has received are the first ones of the result. */
async function diagnose(
  context: Context,
  references: readonly string[],
  identity: string | undefined,
  onDelay: OnDelay,
): Promise<Diagnosis> {
  const { io } = context;
  const logins = new LoginStore(io);
  const named = references.map((reference) => resolveLogin(io, context.target.name, reference, identity));
  const rows: NodeRow[] = [];
  let layout = emptyLayout;
  try {
    if (context.hasManager) layout = await step(context, 'reading the nodes from the managers', readLayout(context));
  } catch (error) {
    rows.push({ machine: '-', check: 'cluster', status: 'error', detail: toAppError(error).message });
  }
  // End the programs of the steps that have missed their deadline.
  const finished = new AbortController();
  await using fleet = new Fleet({ ...io, signal: AbortSignal.any([io.signal, finished.signal]) });
  using cleanup = new DisposableStack();
  cleanup.defer(() => finished.abort());
  const hosts = (named.length > 0 ? named : await allLogins(context, layout)).map((login) => fleet.add(login));
  // A login on a terminal has no deadline, because ssh may be waiting for the user.
  const unreachable = isTerminal(io.stdin) ? await fleet.connect('optional') : undefined;
  const domainChecks = new Map<Node, Promise<NodeRow[]>>();
  const domainsOf = (node: Node): Promise<NodeRow[]> => {
    const check = domainChecks.get(node) ?? domainRows(context, layout, node);
    domainChecks.set(node, check);
    return check;
  };
  // A node that is not reached with a login still has its domains checked.
  if (named.length === 0) for (const node of layout.nodes) void domainsOf(node);
  const examined = new Set<string | undefined>();
  const pending = new Set(hosts);
  const machines = [...hosts.map(({ name }) => name), ...layout.nodes.map(({ description }) => description.hostname)];
  const reportDelay = (): void => {
    const nodeIds = layout.nodes.map(({ id }) => id).filter((id) => examined.has(id));
    const names = [...pending].map(({ name }) => name);
    if (examined.size > 0) onDelay({ found: [...rows], nodeIds }, names, machines);
    else cancelDelay = io.clock.after(1000, reportDelay, 'deadline');
  };
  let cancelDelay = io.clock.after(tableDelayMs, reportDelay, 'deadline');
  cleanup.defer(() => cancelDelay());
  await attemptAll(hosts, async (host) => {
    try {
      if (unreachable === undefined) await step(context, 'the login', host.connect('optional'));
      else if (unreachable.has(host)) throw unreachable.get(host);
      const facts = await step(context, "reading the host's disks, kernel and agent", collectFacts(host));
      const nodeId = nodeIdOf(facts);
      const node = layout.nodes.find(({ id }) => id === nodeId);
      if (node !== undefined) void domainsOf(node);
      const findings = await checkHost(context, host, facts, layout);
      rows.push(...findings.map((finding) => ({ machine: facts.hostname, nodeId, ...finding })));
      const isFirstLogin = !examined.has(nodeId);
      examined.add(nodeId);
      // Another node probes the proxy, and must not hold back this host's other rows.
      if (node !== undefined && isFirstLogin) rows.push(...(await domainsOf(node)));
    } catch (error) {
      rows.push({ machine: host.name, check: 'ssh', status: 'error', detail: toAppError(error).message });
    }
    pending.delete(host);
  });
  io.signal.throwIfAborted();
  const others = named.length > 0 ? [] : layout.nodes.filter(({ id }) => !examined.has(id));
  rows.push(...others.map((node) => unexamined(node, logins)), ...(await Promise.all(others.map(domainsOf))).flat());
  io.signal.throwIfAborted();
  const nodes = layout.nodes.filter(({ id }) => named.length === 0 || examined.has(id));
  return { found: rows, nodeIds: nodes.map(({ id }) => id) };
}

/** Returns the result of `work`, or throws an error that names it as `what` if it misses its deadline. */
function step<T>({ io }: Context, what: string, work: Promise<T>, extraMs = 0): Promise<T> {
  const limitMs = stepMsMax + extraMs;
  const deadline = timeoutSignal(io.clock, limitMs);
  return untilAborted(work, deadline).catch((error: unknown) => {
    throw deadline.aborted ? new AppError('timeout', `${what} did not finish within ${limitMs / 1000}s`) : error;
  });
}

async function checkHost(context: Context, host: Host, facts: Facts, layout: Layout): Promise<Finding[]> {
  const examination = examine(host, facts, layout, { isManager: layout.nodes.length === 0 });
  const { findings } = await step(context, 'probing the network', examination, probesMsPerNode * layout.nodes.length);
  const tables = checkKernelTables(await step(context, "reading the kernel's tables", host.run(kernelTablesScript)));
  const logins = new LoginStore(context.io);
  const former = layout.nodes.find(({ id }) => {
    const login = logins.get(id);
    return login !== undefined && destinationOf(login) === host.name;
  });
  const membership = checkReinstalled(facts, former, host.name) ?? checkNode(facts, layout);
  const all = [...findings, { check: 'tables', ...tables }, { check: 'node', ...membership }];
  return facts.system === 'Linux' ? [...all, checkFeatures(facts)] : all;
}

/** Reads the cluster's layout. Without a quorum it fails as soon as `tsctl status` would answer, because that command suggests this one. */
async function readLayout(context: Context): Promise<Layout> {
  const { loss } = await listNodes(context);
  if (loss !== undefined) throw new AppError('unavailable', `${loss.title}; see \`tsctl status\``);
  return loadLayout(await context.control());
}

async function domainRows(context: Context, layout: Layout, { id, description }: Node): Promise<NodeRow[]> {
  const probing = checkDomainPorts(layout, id, (nodeId) => context.engine(nodeId));
  const findings = await step(context, 'probing the proxy', probing).catch((error: unknown) => [
    { check: 'domains', ...unchecked(toAppError(error).message) },
  ]);
  return findings.map((finding) => ({ machine: description.hostname, nodeId: id, ...finding }));
}

/** The SSH logins of all machines to check. An undefined entry stands for the local host. */
async function allLogins(context: Context, { nodes }: Layout): Promise<(Login | undefined)[]> {
  const logins = new LoginStore(context.io);
  const { name, endpoints, sshOptions = [] } = context.target;
  const known = nodes.length === 0 ? logins.inContext(name) : nodes.flatMap(({ id }) => logins.get(id) ?? []);
  if (!context.isRemote) {
    const localId = await step(context, 'asking the local agent', localNodeId(context)).catch(() => undefined);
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
  if (problem !== undefined) return { status: 'error', detail: problem };
  const inconclusive = facts.agent?.inconclusiveTests ?? [];
  return inconclusive.length > 0
    ? { status: 'warning', detail: `in the past hour, ${describeConditions(inconclusive)}` }
    : { status: 'ok', detail: `ready, version ${node.description.version}` };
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
