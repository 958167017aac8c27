import type { ObservedPort } from '../../../proto/model/index.ts';
import { countOf } from '../../../proto/model/network/port-range.ts';
import { hookCommands, hookRules, synPackets, userChain, type HookRule } from './firewall-hooks.ts';
import { canonical, families, familyOf, type Family } from '../ip.ts';
import { arrivalRule, hex, ingressMask, memberChains, ofFamily, returningRules } from './peer-rules.ts';
import type { IngressPeer } from './peer-rules.ts';
import { gatewayPrefix } from '../gateway/addresses.ts';
import { withReachableNodes } from '../ports/reachable-nodes.ts';
import { isGatewayName } from '../records.ts';

/**
 * PURE. The host's iptables rules, as input for `iptables-restore --noflush`. They are in the agent's own chains, which are replaced
 * as a whole; the built-in chains jump to them (`firewall-hooks.ts`).
 */

export interface BridgeRules {
  readonly device: string;
  readonly subnets: readonly string[];
  /** Whether the network is internal, which allows only traffic between its own containers. */
  readonly internal: boolean;
  readonly masquerade: boolean;
  /** Whether the bridge's containers may connect to each other directly (ICC). They can reach published ports either way. */
  readonly isIccEnabled: boolean;
}

export interface PortRule {
  readonly protocol: 'tcp' | 'udp' | 'sctp';
  /** The host address that the port is published on, or empty for all addresses. */
  readonly hostIp: string;
  readonly hostPort: number;
  readonly containerPort: number;
  /** The number of consecutive ports; absent for one. */
  readonly count?: number;
  /** The container's addresses on a bridge of this host, without prefix length; empty where the family is absent. */
  readonly ipv4: string;
  readonly ipv6: string;
}

/** A range of ports of the routing mesh. Each port number is the first of its range. */
export interface ServiceRule {
  readonly protocol: 'tcp' | 'udp';
  readonly publishedPort: number;
  readonly targetPort: number;
  /** The number of consecutive ports; absent for one. */
  readonly count?: number;
  /** The port that nodes use to forward this port's connections to each other; see ports/mesh-ports.ts. */
  readonly meshPort: number | undefined;
  /** The host address that the port is published on; empty for all. */
  readonly hostIp: string;
  /** Addresses of ready containers on this host, both families. */
  readonly local: readonly string[];
  /** The listening port, by container address, of containers that run an earlier version of the service and do not use `targetPort`. */
  readonly otherTargetPorts?: ReadonlyMap<string, number>;
  /** Ingress addresses of other nodes that run ready tasks, both families. */
  readonly remote: readonly string[];
  /**
   * Set if connections are spread over the tasks on all nodes. Otherwise the `remote` nodes get connections only while `local` is empty.
   */
  readonly spread?: {
    /** The ready tasks behind each address in `remote`. */
    readonly taskCounts: ReadonlyMap<string, number>;
    /**
     * If true, a client whose address would be masqueraded on the way to another node is sent only to local tasks, because a network policy
     * admits clients by address.
     */
    readonly keepsSources: boolean;
  };
}

export interface FirewallState {
  readonly bridges: readonly BridgeRules[];
  readonly ports: readonly PortRule[];
  readonly services: readonly ServiceRule[];
  /** The routing mesh's interface, and the VXLAN port; absent outside a cluster. */
  readonly ingress?: {
    readonly device: string;
    /** The interface on which detours end; absent if the cluster takes none. */
    readonly detourDevice?: string;
    /** This node's addresses on the device, both families. */
    readonly addresses: readonly string[];
    /** The device's MTU with encryption, whether or not it is on. */
    readonly encryptedMtu: number;
    readonly tunnelPort: number;
    /** The only addresses from which VXLAN is accepted. */
    readonly tunnelSources: readonly string[];
    readonly peers: readonly IngressPeer[];
  };
  /** The ingress addresses of the nodes behind a dead link; absent if there are none. */
  readonly unreachable?: readonly string[];
  /** Whether the routing mesh's jump rules are needed; see `Cluster.usesMesh`. */
  readonly usesMesh?: boolean;
  /** Whether a rule can tell that the agent is absent; see agent-presence.ts. */
  readonly detectsAbsence?: boolean;
  /** The address families in which the host forwards only container traffic; see underlay/host-settings.ts. */
  readonly restricted?: readonly Family[];
}

export interface Table {
  readonly name: string;
  /** Sets the policy of FORWARD to DROP. Otherwise the policy is left alone. */
  readonly dropsForwarded?: boolean;
  readonly chains: Readonly<Record<string, readonly string[]>>;
  readonly hooks: readonly HookRule[];
}

/** Builds the iptables chains of one address family, by table. Equal states produce identical rule text. */
export function firewallTables(family: Family, state: FirewallState): Table[] {
  const hooks = hookRules(family, state.usesMesh === true ? state.ingress?.device : undefined);
  const tables: Omit<Table, 'hooks'>[] = [
    {
      name: 'filter',
      dropsForwarded: state.restricted?.includes(family) ?? false,
      chains: { 'TS-FORWARD': forwardRules(state) },
    },
    {
      name: 'nat',
      chains: {
        'TS-PORTS': [...ingressArrivals(family, state), ...publishedRules(family, state)],
        'TS-LEAVE': leaveRules(family, state),
        'TS-MESH': meshSourceRules(family, state),
        'TS-SNAT': ofFamily(family, state.ingress?.addresses ?? []).map((own) => `-j SNAT --to-source ${own}`),
      },
    },
    {
      name: 'mangle',
      chains: {
        // Drop packets to 127.0.0.0/8 from other interfaces. A container with CAP_NET_RAW could otherwise reach servers on the host's
        // loopback, which trust their clients.
        'TS-LOOPBACK': family === 'ipv4' ? ['! -i lo -j DROP'] : [],
        'TS-FORGED': forgedTunnelRules(state),
        'TS-ARRIVE': arrivalRules(state),
        'TS-RETURN': returnRules(family, state),
        'TS-TUNNEL': tunnelRules(family, state),
        'TS-CLAMP': clampRules(family, state),
        ...memberChains(family, state.ingress),
      },
    },
  ];
  return tables.map((table) => ({ ...table, hooks: hooks.filter((hook) => hook.table === table.name) }));
}

/**
 * Renders the `iptables-restore` input that rewrites all of the agent's chains and corrects the jumps. `jumps` are the jumps that the
 * kernel currently has.
 */
export function firewallText(tables: readonly Table[], jumps: readonly HookRule[]): string {
  const lines = tables.flatMap(({ name, chains, hooks, dropsForwarded }) => [
    `*${name}`,
    ...(dropsForwarded === true ? [':FORWARD DROP [0:0]'] : []),
    ...Object.keys(chains).map((chain) => `:${chain} - [0:0]`),
    ...Object.entries(chains).flatMap(([chain, rules]) => rules.map((rule) => `-A ${chain} ${rule}`)),
    ...hookCommands(name, hooks, jumps),
    'COMMIT',
  ]);
  return `${lines.join('\n')}\n`;
}

/**
 * Renders the `iptables-restore` input that turns the applied tables into the desired ones. It appends to chains that only grew, and
 * replaces other chains that differ. Returns undefined if the jumps differ, because the kernel may already have some of them and must be
 * read first.
 */
export function firewallPatch(applied: readonly Table[], desired: readonly Table[]): string | undefined {
  if (desired.some(({ hooks }, at) => hooks.length !== applied[at]?.hooks.length)) return undefined;
  const blocks = desired.map(({ name, chains, dropsForwarded }) => {
    const before = applied.find((table) => table.name === name);
    const changes = Object.entries(chains).map(([chain, rules]) => {
      const old = before?.chains[chain];
      const isKept = old?.every((rule, at) => rule === rules[at]) === true;
      return { chain, isKept, added: rules.slice(isKept ? old.length : 0) };
    });
    const lines = [
      ...(dropsForwarded === true && before?.dropsForwarded !== true ? [':FORWARD DROP [0:0]'] : []),
      ...changes.filter(({ isKept }) => !isKept).map(({ chain }) => `:${chain} - [0:0]`),
      ...changes.flatMap(({ chain, added }) => added.map((rule) => `-A ${chain} ${rule}`)),
    ];
    return lines.length === 0 ? '' : `*${name}\n${lines.join('\n')}\nCOMMIT\n`;
  });
  return blocks.join('');
}

/**
 * Builds the TS-FORWARD chain. It first isolates internal bridges. It then accepts established connections, published ports and traffic
 * within a bridge, drops all other traffic to a bridge (also from other bridges), and accepts outbound traffic.
 */
function forwardRules({ bridges, ingress }: FirewallState): string[] {
  const internal = bridges.filter((bridge) => bridge.internal);
  // Match all gateway bridges and uplinks at once, and first, because they carry the traffic of all overlay networks.
  const gateways = bridges.filter(({ device }) => isGatewayName(device)).slice(0, 1);
  const open = [
    ...gateways.map((bridge) => ({ ...bridge, device: `${gatewayPrefix}+` })),
    ...bridges.filter((bridge) => !bridge.internal && !isGatewayName(bridge.device)),
  ];
  const devices = [...open.map(({ device }) => device), ...(ingress === undefined ? [] : [ingress.device])];
  const detours = ingress?.detourDevice === undefined ? [] : [ingress.detourDevice];
  const within = ({ device, isIccEnabled }: BridgeRules): string[] =>
    isIccEnabled ? [`-i ${device} -o ${device} -j ACCEPT`] : [];
  return [
    ...internal.flatMap(within),
    ...internal.flatMap(({ device }) => [`-i ${device} -j DROP`, `-o ${device} -j DROP`]),
    ...devices.flatMap((device) => [
      `-o ${device} -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT`,
      `-i ${device} -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT`,
    ]),
    ...open.flatMap(within),
    ...devices.map((device) => `-o ${device} -j DROP`),
    // A detour carries only the host's own VXLAN packets and probes.
    ...detours.flatMap((device) => [`-i ${device} -j DROP`, `-o ${device} -j DROP`]),
    ...open.map(({ device }) => `-i ${device} -j ACCEPT`),
    // Drop all other traffic from the routing mesh, which carries only published ports and their replies. This host is not a router for
    // other nodes.
    ...(ingress === undefined ? [] : [`-i ${ingress.device} -j DROP`]),
  ];
}

/**
 * The DNAT rules for connections that another node has forwarded here. They go only to local containers, because forwarding them again
 * could cause a loop.
 */
function ingressArrivals(family: Family, { ingress, services }: FirewallState): string[] {
  if (ingress === undefined) return [];
  const arrivals = services.flatMap((service) =>
    service.meshPort === undefined
      ? []
      : dnatRules(
          `-i ${ingress.device} `,
          { protocol: service.protocol, port: service.meshPort, count: countOf(service) },
          localTargets(family, service),
        ),
  );
  return [...arrivals, `-i ${ingress.device} -j RETURN`];
}

interface Target {
  readonly address: string;
  readonly port: number;
  /** The target's share of the connections, relative to the other targets. */
  readonly weight: number;
}

function targetsAt(
  family: Family,
  addresses: readonly string[],
  port: number,
  weights?: ReadonlyMap<string, number>,
): Target[] {
  return ofFamily(family, addresses).map((address) => ({ address, port, weight: weights?.get(address) ?? 1 }));
}

function localTargets(family: Family, { local, targetPort, otherTargetPorts }: ServiceRule): Target[] {
  return local.flatMap((address) => targetsAt(family, [address], otherTargetPorts?.get(address) ?? targetPort));
}

/** Consecutive destination ports, of which `port` is the first. */
interface Match {
  readonly protocol: string;
  readonly port: number;
  readonly count: number;
}

const isWithin = ({ port: first, count }: Match, port: number): boolean => first <= port && port < first + count;

/** A published range of a container or a service, in one family. */
interface Route extends Match {
  /** The host address that the port is published on, or empty for all addresses. */
  readonly hostIp: string;
  readonly targets: readonly Target[];
  /**
   * The source subnets whose clients get only the targets listed here, so that their addresses are not masqueraded on the way to another
   * node.
   */
  readonly kept?: { readonly sources: readonly string[]; readonly targets: readonly Target[] };
  /** The other nodes that replace `targets` while the agent is absent, because this node's tasks cannot look up names then. */
  readonly fallbacks?: readonly Target[];
}

/** The lists of the `recent` match. `address` is also the mask, so that every client matches the one entry. */
export const presenceLists = {
  ipv4: { name: 'tallship-agent4', address: '0.0.0.0' },
  ipv6: { name: 'tallship-agent6', address: '::' },
} as const;
/** Longer than a restart of the agent takes, and shorter than the leader waits before it declares the node down. */
const absenceSeconds = 10;
/** Limits the rules of a service that runs on many nodes, and how often they change. */
const fallbacksMax = 3;

function serviceTargets(
  family: Family,
  service: ServiceRule,
  state: FirewallState,
): Pick<Route, 'targets' | 'kept' | 'fallbacks'> {
  const { meshPort, spread } = service;
  const local = localTargets(family, service);
  const remote = meshPort === undefined ? [] : targetsAt(family, service.remote, meshPort, spread?.taskCounts);
  if (local.length === 0) return { targets: remote };
  const fallbacks = state.detectsAbsence === true ? remote.slice(0, fallbacksMax) : [];
  if (spread === undefined || state.ingress === undefined || remote.length === 0) return { targets: local, fallbacks };
  const targets = [...local, ...remote];
  if (!spread.keepsSources) return { targets, fallbacks };
  const returning = state.ingress.peers
    .filter(({ ingressAddresses }) => ingressAddresses.some((address) => spread.taskCounts.has(address)))
    .flatMap(({ hostAddresses }) => hostAddresses);
  return {
    targets,
    fallbacks,
    kept: { sources: ofFamily(family, [...hostLocalSubnets(state), ...returning]), targets: local },
  };
}

/**
 * Lists the published ports of one address family in rule order. As with sockets, a port on one address takes precedence over the same port
 * on all addresses.
 */
function routesOf(family: Family, state: FirewallState): Route[] {
  const { ports, services } = state;
  const all: Route[] = [
    ...ports.map(({ protocol, hostIp, hostPort, containerPort, count = 1, [family]: address }) => ({
      protocol,
      hostIp,
      port: hostPort,
      count,
      targets: address === '' ? [] : targetsAt(family, [address], containerPort),
    })),
    ...services.map((service) => {
      const { protocol, hostIp, publishedPort: port } = service;
      return { protocol, hostIp, port, count: countOf(service), ...serviceTargets(family, service, state) };
    }),
  ];
  return all
    .filter(({ hostIp }) => hostIp === '' || familyOf(hostIp) === family)
    .map((route) => ({ ...route, hostIp: route.hostIp && canonical(route.hostIp).replace(/^(0\.0\.0\.0|::)$/, '') }))
    .sort((a, b) => Number(a.hostIp === '') - Number(b.hostIp === ''));
}

function publishedRules(family: Family, state: FirewallState): string[] {
  const services = state.services.map((service) => withReachableNodes(service, state.unreachable));
  const routes = routesOf(family, { ...state, services });
  const onAll = routes.filter(({ hostIp }) => hostIp === '');
  const { name, address: mask } = presenceLists[family];
  const isAbsent = ` -m recent ! --rcheck --seconds ${absenceSeconds} --name ${name} --mask ${mask}`;
  return routes.flatMap((route) => {
    const { hostIp, targets, kept, fallbacks = [] } = route;
    const address = hostIp === '' ? '' : `-d ${hostIp} `;
    const overlaps = (other: Route): boolean =>
      other.protocol === route.protocol && (isWithin(other, route.port) || isWithin(route, other.port));
    // If a port on one address has no target, its clients must not fall through to the rule for the same port on all addresses.
    if (hostIp !== '' && targets.length === 0 && onAll.some(overlaps))
      return [`${address}${portMatch(route)} -j RETURN`];
    const exceptions =
      kept?.sources.flatMap((source) => dnatRules(`-s ${source} ${address}`, route, kept.targets)) ?? [];
    return [...exceptions, ...dnatRules(address, route, fallbacks, isAbsent), ...dnatRules(address, route, targets)];
  });
}

function portMatch({ protocol, port, count }: Match): string {
  return `-p ${protocol} --dport ${count === 1 ? port : `${port}:${port + count - 1}`}`;
}

/**
 * Builds DNAT rules that spread new connections over the targets by weight. Each rule's probability is its target's share of the
 * connections that the earlier rules did not take. `prefix` has further matches, each followed by a space. `suffix` has those that are
 * tested only after the port, each preceded by a space.
 */
function dnatRules(prefix: string, match: Match, targets: readonly Target[], suffix = ''): string[] {
  const { protocol, port, count } = match;
  // A shifted range needs a rule for each port, because the kernel's own shift (`FIRST-LAST/BASE`) is not exact. If a client uses one
  // source port for two connections that end at the same port, as through two nodes, `nf_nat_l4proto_unique_tuple` sends the second to
  // the next port.
  if (count > 1 && targets.some((target) => target.port !== port)) {
    return Array.from({ length: count }, (_, offset) => {
      const shifted = targets.map((target) => ({ ...target, port: target.port + offset }));
      return dnatRules(prefix, { protocol, port: port + offset, count: 1 }, shifted, suffix);
    }).flat();
  }
  let left = targets.reduce((sum, { weight }) => sum + weight, 0);
  return targets.map((target) => {
    const { weight } = target;
    const share = left === weight ? '' : ` -m statistic --mode random --probability ${(weight / left).toFixed(8)}`;
    left -= weight;
    // An address without a port keeps each packet's port.
    const destination = count === 1 ? withPort(target.address, target.port) : target.address;
    return `${prefix}${portMatch(match)}${suffix}${share} -j DNAT --to-destination ${destination}`;
  });
}

const withPort = (address: string, port: number): string =>
  address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;

/**
 * Builds the TS-LEAVE chain, which masquerades source addresses that replies could not reach. These are loopback addresses, clients on the
 * target's own bridge, and bridge subnets when traffic leaves the host. A node's own connection that is forwarded back to it is also
 * translated, because that node's kernel drops packets with a local source address.
 */
function leaveRules(family: Family, { bridges, ingress }: FirewallState): string[] {
  const own = bridges.flatMap((bridge) => ofFamily(family, bridge.subnets).map((subnet) => ({ ...bridge, subnet })));
  const masqueraded = own.filter(({ masquerade, internal }) => masquerade && !internal);
  return [
    ...(ingress === undefined ? [] : [`-o ${ingress.device} -j TS-MESH`]),
    ...(family === 'ipv4' ? ['-s 127.0.0.0/8 -m conntrack --ctstate DNAT -j MASQUERADE'] : []),
    ...own.map(({ subnet, device }) => `-s ${subnet} -o ${device} -m conntrack --ctstate DNAT -j MASQUERADE`),
    ...masqueraded.map(({ subnet, device }) => `-s ${subnet} ! -o ${device} -j MASQUERADE`),
  ];
}

/**
 * Builds the rules that translate host-local source addresses on the routing mesh. They use SNAT, because the kernel drops MASQUERADE
 * connections when the interface is re-created, which happens when encryption is turned on or off.
 */
function meshSourceRules(family: Family, state: FirewallState): string[] {
  if (state.ingress === undefined) return [];
  const local = ofFamily(family, hostLocalSubnets(state)).map((subnet) => `-s ${subnet} -j TS-SNAT`);
  return local.concat(...state.ingress.peers.map(returningRules[family]));
}

/** The source subnets that other nodes cannot route back to: loopback, and the subnets of masqueraded bridges. */
function hostLocalSubnets({ bridges }: FirewallState): string[] {
  return ['127.0.0.0/8', ...bridges.flatMap((bridge) => (bridge.masquerade && !bridge.internal ? bridge.subnets : []))];
}

/** Drops VXLAN packets sent by containers, because a forged packet could enter any network of the cluster. */
function forgedTunnelRules({ bridges, ingress }: FirewallState): string[] {
  if (ingress === undefined) return [];
  const named = bridges.map(({ device }) => device).filter((device) => !device.startsWith('ts'));
  return [
    ...(ingress.detourDevice === undefined ? [] : [`-i ${ingress.detourDevice} -j RETURN`]),
    ...['ts+', ...named].map((device) => `-i ${device} -p udp --dport ${ingress.tunnelPort} -j DROP`),
  ];
}

/** Sets a connmark for the forwarding node, identified by the frame's source MAC address. */
function arrivalRules({ ingress }: FirewallState): string[] {
  return ingress === undefined ? [] : ['-m conntrack ! --ctstate NEW -j RETURN', ...ingress.peers.map(arrivalRule)];
}

/**
 * Copies the connmark to reply packets, so that they are routed back to the entry node. Arriving IPv6 packets get the mark too, because
 * firewalld's strict reverse path filter would otherwise find no route to the client through the mesh and drop them.
 */
function returnRules(family: Family, { ingress }: FirewallState): string[] {
  if (ingress === undefined) return [];
  const mask = hex(ingressMask);
  const restore = `-j CONNMARK --restore-mark --nfmask ${mask} --ctmask ${mask}`;
  return [`-m conntrack --ctdir REPLY ${restore}`, ...(family === 'ipv6' ? [`-i ${ingress.device} ${restore}`] : [])];
}

function tunnelRules(family: Family, { ingress }: FirewallState): string[] {
  if (ingress === undefined) return [];
  return [
    // Clear the mark, because the outer VXLAN packet would inherit it and be routed into the tunnel again.
    `-j MARK --set-xmark 0x0/${hex(ingressMask)}`,
    // Clamp the MSS so that both ends learn the tunnel's smaller MTU, because some networks drop ICMP "packet too big".
    `${synPackets} -j TCPMSS --clamp-mss-to-pmtu`,
    // Limit the MSS to what fits with encryption, so that encryption can be turned on while connections are open. TCPMSS never raises the
    // value.
    `${synPackets} -j TCPMSS --set-mss ${ingress.encryptedMtu - (family === 'ipv4' ? 40 : 60)}`,
  ];
}

/**
 * Clamps the MSS of connections that leave a bridge. Bridges use the default route's MTU, but a private network or VPN may have a smaller
 * one.
 */
function clampRules(family: Family, { bridges }: FirewallState): string[] {
  return bridges.flatMap(({ subnets, device }) =>
    ofFamily(family, subnets).map(
      (subnet) => `-s ${subnet} ! -o ${device} ${synPackets} -j TCPMSS --clamp-mss-to-pmtu`,
    ),
  );
}

/** The UDP routes in rule order. */
export type DatagramRoutes = readonly (Route & { readonly family: Family })[];

export function datagramRoutes(state: FirewallState): DatagramRoutes {
  const udp = {
    ...state,
    ports: state.ports.filter(({ protocol }) => protocol === 'udp'),
    services: state.services.filter(({ protocol }) => protocol === 'udp'),
  };
  return families.flatMap((family) => routesOf(family, udp).map((route) => ({ ...route, family })));
}

/** Where datagrams to an address of this host go; undefined if the port is not published there. */
export function findDatagramRoute(routes: DatagramRoutes, address: string, port: number): Route | undefined {
  return routes.find(
    (route) => isWithin(route, port) && route.family === familyOf(address) && [address, ''].includes(route.hostIp),
  );
}

/** A UDP flow to an address of this host, and the address and port that conntrack sends it to. */
interface Flow {
  readonly destination: string;
  readonly port: number;
  readonly replySource: string;
  readonly replySourcePort: number;
}

/** Returns a test for the flows that a change of the routes leaves with a wrong target. Returns undefined if no route has changed. */
export function staleFlowTest(before: DatagramRoutes, after: DatagramRoutes): ((flow: Flow) => boolean) | undefined {
  const byText = (routes: DatagramRoutes): Map<string, Route> =>
    new Map(routes.map((route) => [JSON.stringify(route), route]));
  const [old, now] = [byText(before), byText(after)];
  const changed = [...old, ...now].flatMap(([text, route]) => (old.has(text) && now.has(text) ? [] : route));
  if (changed.length === 0) return undefined;
  return ({ destination, port, replySource, replySourcePort }) => {
    if (!changed.some((route) => isWithin(route, port))) return false;
    const route = findDatagramRoute(after, destination, port);
    return !route?.targets.some(
      (target) => target.port + port - route.port === replySourcePort && canonical(target.address) === replySource,
    );
  };
}

/** The part of the output of `iptables-save` that shows whether rules were removed. */
export interface SavedRules {
  /** `table chain` -> number of rules. */
  readonly counts: ReadonlyMap<string, number>;
  /** The jumps from built-in chains to the agent's chains. */
  readonly jumps: readonly HookRule[];
  readonly dropsForwarded: boolean;
}

/** Summarizes the output of `iptables-save`. It only counts each chain's rules, because iptables normalizes their text. */
export function readSaved(text: string): SavedRules {
  const counts = new Map<string, number>();
  const jumps: HookRule[] = [];
  let table = '';
  for (const line of text.split('\n')) {
    if (line.startsWith('*')) table = line.slice(1);
    const [, chain = '', rule = ''] = /^-A (\S+) (.*-[jg] .*)/.exec(line) ?? [];
    if (chain === '') continue;
    counts.set(`${table} ${chain}`, (counts.get(`${table} ${chain}`) ?? 0) + 1);
    if (/^[A-Z]+$/.test(chain) && /-[jg] TS-/.test(rule)) jumps.push({ table, chain, rule });
  }
  return { counts, jumps, dropsForwarded: text.includes('\n:FORWARD DROP') };
}

/**
 * Parses the published ports from the output of `iptables-save`, and lists each port of a range. Rules that match an input interface, a
 * source address or the agent's absence are skipped.
 */
export function readPorts(saved: string): ObservedPort[] {
  const ports = new Map<string, ObservedPort>();
  for (const line of saved.split('\n')) {
    if (!line.startsWith('-A TS-PORTS ') || / -[is] | -m recent /.test(line)) continue;
    const value = (option: string): string => new RegExp(` ${option} (\\S+)`).exec(line)?.[1] ?? '';
    const [protocol, hostIp] = [value('-p'), value('-d').replace(/\/(32|128)$/, '')];
    const [first = 0, last = first] = value('--dport').split(':').map(Number);
    const target = value('--to-destination');
    if (target === '') continue;
    for (let port = first; port <= last; port++) {
      const key = `${hostIp} ${port}/${protocol}`;
      const own = first === last ? target : withPort(target, port);
      ports.set(key, { protocol, hostIp, port, targets: [...(ports.get(key)?.targets ?? []), own] });
    }
  }
  return [...ports.values()];
}

/** Whether every chain has the expected number of rules, and the jumps are right. */
export function isIntact(tables: readonly Table[], saved: SavedRules): boolean {
  const chains = tables.flatMap(({ name, chains: all }) =>
    Object.entries(all).map(([chain, rules]) => (saved.counts.get(`${name} ${chain}`) ?? 0) === rules.length),
  );
  const hasPolicy = saved.dropsForwarded || !tables.some(({ dropsForwarded }) => dropsForwarded === true);
  const hasHooks = tables.every(({ name, hooks }) => hookCommands(name, hooks, saved.jumps).length === 0);
  return hasPolicy && hasHooks && chains.every(Boolean);
}

/** Removes the agent's jumps and chains, given the output of `iptables-save`. The operator's chain is removed only if it is empty. */
export function removalText(saved: string): string {
  const blocks = saved.split('\n*').map((block) => block.replace(/^[^*]*\*/s, '').split('\n'));
  return blocks
    .map(([table = '', ...lines]) => {
      const used = lines.some((line) => line.startsWith(`-A ${userChain} `));
      const chains = lines.flatMap((line) => /^:(TS-\S+)/.exec(line)?.[1] ?? []);
      const ours = chains.filter((chain) => chain !== userChain || !used);
      const jumps = lines.filter((line) => /^-A (?!TS-).*-j TS-/.test(line));
      const flush = ours.filter((chain) => chain !== userChain).map((chain) => `:${chain} - [0:0]`);
      const steps = [...flush, ...jumps.map((line) => line.replace('-A', '-D')), ...ours.map((chain) => `-X ${chain}`)];
      return steps.length === 0 ? '' : `*${table}\n${steps.join('\n')}\nCOMMIT\n`;
    })
    .join('');
}
