import { sleep } from '../../../proto/base/index.ts';
import { Netlink, isNamespace, readUdpEntries } from '../../host/index.ts';
import type { Context } from '../context.ts';
import { datagramRoutes, findDatagramRoute } from '../firewall/firewall-plan.ts';
import { firewallState } from '../namespaces/host-plan.ts';
import { canonical } from '../ip.ts';
import { withoutPrefixLength, type SandboxRecord } from '../records.ts';
import { findAddressConflicts } from './address-conflicts.ts';

export interface HostProblem {
  readonly text: string;
  /** The destination address of the affected flows, or empty if the problem is not about flows. */
  readonly destination: string;
}

/** How long a problem must persist to be reported. The delay lets the agent delete the conntrack entries of a task that has just left. */
const recheckMs = 2000;

/** Finds faults that probes on new connections would miss: duplicate addresses on the LAN, and UDP flows that still go to a former task. */
export async function auditHost(context: Context, sandboxes: readonly SandboxRecord[]): Promise<HostProblem[]> {
  const first = await findProblems(context, sandboxes);
  if (first.length === 0) return [];
  await sleep(context.clock, recheckMs);
  return (await findProblems(context, sandboxes)).filter(({ text }) => first.some((earlier) => earlier.text === text));
}

async function findProblems(context: Context, sandboxes: readonly SandboxRecord[]): Promise<HostProblem[]> {
  const { model } = context;
  const published = datagramRoutes(firewallState(model.host()));
  const targetsOf: TargetsOf = (address, port) =>
    model.uplinks.addresses.includes(address)
      ? findDatagramRoute(published, address, port)?.targets.map((target) => target.address)
      : undefined;
  const found = await Promise.all([
    duplicatesOf(context, model.localVtep),
    published.length === 0 ? [] : staleFlows(targetsOf),
    ...sandboxes.map((sandbox) =>
      auditContainer(context, sandbox).catch((error: unknown) => {
        if (isNamespace(sandbox.path)) throw error;
        return [];
      }),
    ),
  ]);
  return found.flat();
}

async function auditContainer(context: Context, sandbox: SandboxRecord): Promise<HostProblem[]> {
  const { path, endpoints, request } = sandbox;
  const backends = new Map(
    context.model.virtualServices(endpoints).map((each) => [canonical(each.address), each.backends]),
  );
  const onLan = endpoints.filter(
    ({ endpoint }) => context.model.networks.get(endpoint.networkId)?.driver === 'macvlan',
  );
  const found = await Promise.all([
    backends.size === 0 ? [] : staleFlows((address) => backends.get(address), path),
    ...onLan.map(({ endpoint }) => duplicatesOf(context, withoutPrefixLength(endpoint.ipv4), path)),
  ]);
  return found
    .flat()
    .map(({ text, destination }) => ({ text: `container ${request.containerName}: ${text}`, destination }));
}

async function duplicatesOf({ clock }: Context, address: string, namespace?: string): Promise<HostProblem[]> {
  const macs = await findAddressConflicts(clock, address, namespace);
  return macs.map((mac) => ({
    text: `duplicate address ${address}: the machine with MAC address ${mac} also answers for it`,
    destination: '',
  }));
}

/** Returns the backends to which flows for an address and port may go, or undefined if that address and port are not load-balanced. */
type TargetsOf = (address: string, port: number) => readonly string[] | undefined;

async function staleFlows(targetsOf: TargetsOf, namespace?: string): Promise<HostProblem[]> {
  using netlink = Netlink.open(namespace, 'netfilter');
  const stale = (await readUdpEntries(netlink)).filter(
    ({ destination, port, replySource }) =>
      replySource !== destination && targetsOf(destination, port)?.map(canonical).includes(replySource) === false,
  );
  const conntrack = namespace === undefined ? 'conntrack' : `nsenter --net=${namespace} conntrack`;
  const problems = stale.map(({ destination, port, replySource }) => ({
    destination,
    text: `a stale conntrack entry sends UDP for ${destination} port ${port} to ${replySource}, which is not a backend; run \`${conntrack} -D -p udp --reply-src ${replySource}\``,
  }));
  return [...new Map(problems.map((problem) => [problem.text, problem])).values()];
}
