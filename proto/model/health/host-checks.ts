/** The checks of a host. `doctor` and `machine` run them on facts from SSH, and each agent runs them on its own host for the leader's list. */
import { binarySize } from '../../base/text/size.ts';
import { transferPort } from '../data/transfer-port.ts';
import { containsAddress, overlaps, parseAddress, parseCidr } from '../network/cidr.ts';
import { wireguardPortOf } from '../network/encryption.ts';
import { ingressPorts } from '../routes/ingress-settings.ts';
import { describeConditions, isOfDisk } from './conditions.ts';
import { architectureOf, isMember, type Facts, type HostAddress } from './host-facts.ts';

export const checkNames = ['system', 'kernel', 'disk', 'ports', 'clock', 'mtu', 'addresses', 'reachability'] as const;

export interface Verdict {
  readonly status: 'ok' | 'warning' | 'error';
  readonly detail: string;
  /** Set if the check applies to the host, but could not run. `doctor` then fails, because the host may have the fault. */
  readonly isUnchecked?: true;
  /** Set for a warning that the leader's list leaves out, because it does no harm, or because the harm is a problem of its own. */
  readonly isAdvice?: true;
}

export interface Finding extends Verdict {
  readonly check: string;
}

export interface Probe {
  readonly address: string;
  readonly port: number;
}

export interface ProbeResult {
  readonly state: 'open' | 'refused' | 'unreachable';
  /** The address from which the host connects. */
  readonly source: string | undefined;
}

/** What a node found when it connected to a host. */
export interface InboundResult {
  /** The hostname of the node that connected. */
  readonly from: string;
  readonly address: string;
  readonly blockedPorts: readonly number[];
  /** Why the node could not run the probe. */
  readonly failure?: string;
}

export interface PeerProbe extends Probe {
  readonly hostname: string;
  /**
   * What the probe tests. A `service` probe must be accepted. For the other kinds, a refused connection also proves that packets arrive.
   */
  readonly kind: 'service' | 'own-address' | 'liveness' | 'transfer' | 'vxlan';
}

/** A host and its place in the cluster, current or intended. */
export interface Subject {
  readonly facts: Facts;
  readonly isManager: boolean;
  /** Whether the host may run the ingress proxy. False only if the ingress constraints are known to exclude the host. */
  readonly mayServeDomains?: boolean;
  /** The cluster's nodes. Empty if no manager could list them. */
  readonly nodes?: readonly unknown[];
  readonly dataPathPort: number;
  /** Which overlay networks are encrypted. `all` includes the routing mesh. */
  readonly encryption?: 'none' | 'some' | 'all';
  /** The interface that carries traffic to other nodes. */
  readonly link: HostAddress | undefined;
  /**
   * The cluster's address ranges. An `allocated` range is already in use and cannot be moved, so any overlap with the host's networks is an
   * error.
   */
  readonly ranges: readonly { readonly name: string; readonly cidr: string; readonly allocated: boolean }[];
  readonly probes: readonly (PeerProbe & ProbeResult)[];
  /** The result of connecting to the host from an existing node. Present only for a new manager, or a new host with a firewall. */
  readonly inbound?: InboundResult | undefined;
  /** Whether the path to a manager drops packets of the link's MTU, or `unknown` if the test could not tell. */
  readonly dropsLargePackets: boolean | 'unknown';
}

const ok = (detail: string): Verdict => ({ status: 'ok', detail });
const warning = (detail: string): Verdict => ({ status: 'warning', detail });
const advice = (detail: string): Verdict => ({ ...warning(detail), isAdvice: true });
const error = (detail: string): Verdict => ({ status: 'error', detail });

export function unchecked(reason: string): Verdict {
  return { status: 'warning', detail: `not tested: ${reason}`, isUnchecked: true };
}

const managerPorts = [2377, 4222, 4223, 4224, 6222].map((port) => `${port}/tcp`);
const slowTransfers =
  'so a standby there cannot renew leases, and volumes and images may have to go through the leader';
const proxyPorts = ingressPorts.map((port) => `${port}/tcp`);
const proxyConflict =
  'once a service has a domain, the proxy takes its ports whenever they are free: stop that program, or exclude this node with `tsctl ingress configure --constraint`';
const freeBytesMin = 500 * 2 ** 20;
const freeBytesLow = 2 * 2 ** 30;
const clockOffsetMsHigh = 5000;
/**
 * The clock offset above which the check fails. It is half of the hour by which certificates are backdated, because two hosts can be off in
 * opposite directions.
 */
const clockOffsetMsMax = 30 * 60_000;
const vxlanOverheadBytes = 50;
const ipv6MtuMin = 1280;

const checks: Record<(typeof checkNames)[number], (subject: Subject) => Verdict> = {
  system: checkSystem,
  kernel: checkKernel,
  disk: checkDisk,
  ports: checkPorts,
  clock: checkClock,
  mtu: checkMtu,
  addresses: checkAddresses,
  reachability: checkReachability,
};

export function runChecks(subject: Subject): Finding[] {
  const names = subject.facts.system === 'Linux' ? checkNames : (['system'] as const);
  return names.map((check) => ({ check, ...checks[check](subject) }));
}

/**
 * Warns about optional features that the host lacks. This check is not in `checkNames`, because it never keeps a host from joining, and its
 * result is complete only after the installation.
 */
export function checkFeatures({ missingFeatures }: Pick<Facts, 'missingFeatures'>): Finding {
  const verdict = combine(missingFeatures.map(warning), 'nothing is missing');
  // An optional feature that is missing harms nothing until it is used, and then its failure is a problem of its own. So is a missing
  // container runtime, which the agent's host tests report as `host-sick`.
  const isOptional = verdict.status !== 'ok' && !verdict.detail.includes('cannot work as a node');
  return { check: 'features', ...(isOptional ? advice(verdict.detail) : verdict) };
}

/** Another node, as far as the probes need it. */
export interface Peer {
  readonly hostname: string;
  readonly address: string;
  /** Undefined for a worker. */
  readonly managerPort: number | undefined;
}

export const clusterPorts = { manager: 2377, bus: 4222, busRoute: 6222 } as const;

/** The TCP ports of a peer that a host must be able to reach. */
export function probesOfPeer({ hostname, address, managerPort }: Peer, fromManager: boolean): PeerProbe[] {
  const { manager, bus, busRoute } = clusterPorts;
  const services = managerPort === undefined ? [] : [managerPort, bus, ...(fromManager ? [busRoute] : [])];
  const probes = services.map((port): PeerProbe => ({ kind: 'service', hostname, address, port }));
  if (managerPort === undefined && fromManager) probes.push({ kind: 'liveness', hostname, address, port: manager });
  return [...probes, { kind: 'transfer', hostname, address, port: transferPort }];
}

export function isOlder(version: string, than: string): boolean {
  return version.localeCompare(than, 'en', { numeric: true }) < 0;
}

function checkSystem({ facts }: Subject): Verdict {
  if (facts.system !== 'Linux') return error(`nodes must run Linux, not ${facts.system}`);
  if (architectureOf(facts) === undefined) return error(`nodes must be amd64 or arm64, not ${facts.machine}`);
  if (facts.missingPrograms.length > 0)
    return error(`install the missing programs: ${facts.missingPrograms.join(', ')}`);
  if (facts.hasSystemd) return ok(`${architectureOf(facts)} with systemd`);
  return (facts.agent === undefined ? error : advice)('systemd is not running');
}

function checkKernel({ facts }: Subject): Verdict {
  const { kernel, missingModules, missingOptions, hasModuleList, missingControllers } = facts;
  const modules = missingModules.join(', ');
  if (isOlder(kernel, '5.10')) return error(`Linux ${kernel} is too old; use 6.1 or later`);
  if (missingOptions.length > 0) return error(`Linux ${kernel} was built without ${missingOptions.join(', ')}`);
  if (modules !== '' && hasModuleList)
    return error(
      `Linux ${kernel} lacks these modules: ${modules}; install linux-modules-extra or kernel-modules-extra`,
    );
  if (modules !== '') return warning(`cannot find the modules ${modules}; reboot if the kernel was upgraded`);
  if (missingControllers.length > 0) {
    const remedy = 'boot without cgroup_disable, or on a Raspberry Pi with cgroup_enable=memory';
    const unmeasured = missingControllers.includes('memory')
      ? ", containers' memory is not measured, and memory reservations only decide placement"
      : '';
    return warning(`tasks with ${missingControllers.join(' or ')} limits cannot start${unmeasured}; ${remedy}`);
  }
  return isOlder(kernel, '6.1') ? advice(`Linux ${kernel} is untested; use 6.1 or later`) : ok(`Linux ${kernel}`);
}

function checkDisk({ facts: { freeBytes, agent } }: Subject): Verdict {
  const unwritable = agent?.conditions?.filter(isOfDisk) ?? [];
  if (unwritable.length > 0) return error(describeConditions(unwritable));
  if (Number.isNaN(freeBytes)) return unchecked('`df` did not report the free space');
  const detail = `${binarySize(freeBytes)} free for /var/lib/tallship`;
  if (freeBytes < freeBytesMin) return error(`only ${detail}`);
  return freeBytes < freeBytesLow ? warning(`only ${detail}`) : ok(detail);
}

function checkPorts({ facts, isManager, mayServeDomains = true, dataPathPort, encryption = 'none' }: Subject): Verdict {
  if (facts.failedPrograms.includes('ss')) return unchecked('`ss` did not list the ports in use');
  const ports = [...(isManager ? managerPorts : []), `${dataPathPort}/udp`];
  if (encryption !== 'none') ports.push(`${wireguardPortOf(dataPathPort)}/udp`);
  // On a cluster member, assume that a port whose owner is unknown ("another program") is Tallship's, because `ss` names no owner for
  // kernel sockets, or when it runs without root.
  const isOurs = (owner: string): boolean =>
    isMember(facts) && /^(ts|node|MainThread|nats-server|wireguard|another )/.test(owner);
  const problems = [...facts.listeners].flatMap(([port, owner]) => {
    const detail = `${port} is in use by ${owner}`;
    if (isOurs(owner)) return [];
    if (port === `${transferPort}/tcp`) return warning(`${detail}, ${slowTransfers}`);
    return ports.includes(port) ? error(detail) : [];
  });
  const taken = (mayServeDomains && !facts.runsProxy ? proxyPorts : []).flatMap((port) => {
    const owner = facts.listeners.get(port);
    // A port that the agent holds is a published port, and no conflict. A process named node does not count as the agent here, because it
    // is more likely the user's web server.
    const isPublished = isMember(facts) && /^(tsagent|another )/.test(owner ?? '');
    return owner === undefined || isPublished ? [] : `${port} is in use by ${owner}`;
  });
  if (taken.length > 0) problems.push(warning(`${taken.join(', and ')}; ${proxyConflict}`));
  return combine(problems, 'no conflicts');
}

function checkClock({ facts: { clockOffsetMs } }: Subject): Verdict {
  if (Number.isNaN(clockOffsetMs)) return unchecked('`date` did not print the time');
  const offsetMs = Math.abs(clockOffsetMs);
  if (offsetMs <= clockOffsetMsHigh) return ok('agrees with this computer');
  const detail = `${Math.round(offsetMs / 1000)} s ${clockOffsetMs > 0 ? 'ahead of' : 'behind'} this computer; enable NTP on both`;
  return offsetMs > clockOffsetMsMax ? error(detail) : warning(detail);
}

function checkMtu({ link, dropsLargePackets }: Subject): Verdict {
  if (link === undefined) return warning('no interface has a routable address');
  const detail = `${link.mtu} on ${link.device}`;
  if (link.mtu < ipv6MtuMin) return error(`${detail}; at least ${ipv6MtuMin} is required`);
  if (link.mtu < ipv6MtuMin + vxlanOverheadBytes) return warning(`${detail} is too small for IPv6 on overlay networks`);
  if (dropsLargePackets === 'unknown')
    return warning(`${detail}; the path to the manager was not tested, because ping is missing or gets no reply`);
  return dropsLargePackets ? warning(`${detail}, but packets of that size do not reach the manager`) : ok(detail);
}

function checkAddresses({ facts, nodes, ranges, probes }: Subject): Verdict {
  if (facts.failedPrograms.includes('ip')) return unchecked('`ip` did not list the routes');
  const routes = facts.routes.flatMap((route) => {
    const parsed = parseCidr(route.cidr);
    return parsed === undefined || parsed.prefix < 8 || route.device.startsWith('ts') ? [] : [{ ...route, parsed }];
  });
  const problems = routes.flatMap(({ cidr, device, parsed }) => [
    ...ranges.flatMap((range) => {
      const other = parseCidr(range.cidr);
      if (other === undefined || !overlaps(parsed, other)) return [];
      const detail = `${cidr} on ${device} overlaps ${range.name} (${range.cidr})`;
      return range.allocated || parsed.prefix <= other.prefix ? error(detail) : warning(detail);
    }),
    ...probes.flatMap(({ address, hostname }) => {
      const peer = parseAddress(address);
      const isHidden = isContainerDevice(device) && peer !== undefined && containsAddress(parsed, peer);
      return isHidden ? warning(`${cidr} on ${device} contains the address of ${hostname}`) : [];
    }),
  ]);
  if (problems.length === 0 && isMember(facts) && nodes?.length === 0)
    return unchecked("no manager has listed the cluster's address ranges");
  return combine(problems, 'no overlaps');
}

export function isContainerDevice(device: string): boolean {
  return /^(ts|docker|br-|veth|cni|virbr)/.test(device);
}

function checkReachability(subject: Subject): Verdict {
  const { facts, nodes, probes, inbound, dataPathPort, encryption } = subject;
  const [tunnel, tunnelPort] =
    encryption === 'all' ? ['WireGuard', wireguardPortOf(dataPathPort)] : ['VXLAN', dataPathPort];
  const problems = probes.flatMap(({ kind, state, hostname, address, port }) => {
    if (state === 'open' || (state === 'refused' && kind !== 'service')) return [];
    if (kind === 'vxlan')
      return warning(`no reply from ${hostname} over ${tunnel}: allow ${tunnelPort}/udp between nodes`);
    const detail = `${port}/tcp on ${hostname} (${address}) ${state === 'refused' ? 'refuses connections' : 'is unreachable'}`;
    if (kind === 'transfer') return warning(`${detail}, ${slowTransfers}`);
    return kind === 'liveness' ? warning(`${detail}, so a slow agent restart counts as a failure`) : error(detail);
  });
  if (inbound !== undefined) problems.unshift(...inboundProblems(inbound, subject));
  if (inbound?.blockedPorts.length || probes.some(({ state }) => state === 'unreachable'))
    problems.push(...firewallAdvice(subject));
  if (problems.length > 0 || probes.length > 0) return combine(problems, 'all probes were answered');
  const isAlone = nodes === undefined || nodes.length === (isMember(facts) ? 1 : 0);
  return isAlone ? ok('no other nodes') : unchecked('no other node is known to be ready');
}

/** How to open the ports between nodes in the host's firewall. Other hosts of the cluster are likely to run the same firewall. */
function firewallAdvice({ facts: { firewall }, probes, dataPathPort, encryption }: Subject): Verdict[] {
  if (firewall === undefined || encryption === undefined) return [];
  const tcp = new Set([...Object.values(clusterPorts), transferPort, ...probes.map(({ port }) => port)]);
  const sorted = [...tcp].toSorted((a, b) => a - b);
  const udp = encryption === 'none' ? [] : [`${wireguardPortOf(dataPathPort)}/udp`];
  const flags = [...sorted.map((port) => `${port}/tcp`), ...udp].map((port) => `--add-port=${port}`);
  const commands =
    firewall === 'ufw'
      ? [`${sorted.join(',')}/tcp`, ...udp].map((ports) => `sudo ufw allow ${ports}`)
      : [`sudo firewall-cmd --permanent ${flags.join(' ')}`, 'sudo firewall-cmd --reload'];
  // The commands leave out the VXLAN port, because they open ports to every address, and VXLAN has no authentication.
  const vxlan = encryption === 'all' ? '' : `, and allow ${dataPathPort}/udp from the other nodes only`;
  return [warning(`${firewall} may be the cause: on each host that has it, run \`${commands.join(' && ')}\`${vxlan}`)];
}

function inboundProblems({ from, address, blockedPorts, failure }: InboundResult, { isManager }: Subject): Verdict[] {
  if (failure !== undefined) return [warning(`cannot test inbound ports from ${from}: ${failure}`)];
  if (blockedPorts.length === 0) return [];
  const ports = `${blockedPorts.join(',')}/tcp`;
  // A worker can do without inbound connections, because it opens its own to the managers.
  return [
    (isManager ? error : warning)(
      `${from} cannot reach this host (${address}): allow inbound ${ports} in its firewall`,
    ),
  ];
}

function combine(problems: readonly Verdict[], otherwise: string): Verdict {
  if (problems.length === 0) return ok(otherwise);
  const detail = [...new Set(problems.map((problem) => problem.detail))].join('; ');
  return problems.some(({ status }) => status === 'error') ? error(detail) : warning(detail);
}
