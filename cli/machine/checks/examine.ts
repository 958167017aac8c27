import { isIP } from 'node:net';
import type { IngressNodeStatus } from '../../../proto/gen/tallship/v1/IngressNodeStatus.ts';
import { transferPort } from '../../../proto/model/data/transfer-port.ts';
import { defaultDataPathPort } from '../../../proto/model/network/address-plan.ts';
import { containsAddress, parseAddress, parseCidr } from '../../../proto/model/network/cidr.ts';
import type { Cluster, Network, Node } from '../../../proto/model/index.ts';
import { isShuttingDown } from '../../../proto/model/cluster/shutdown.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import type { Control } from '../../client/control.ts';
import { getIngress } from '../../client/ingress.ts';
import {
  clusterPorts as ports,
  isContainerDevice,
  probesOfPeer,
  runChecks,
  type Finding,
  type PeerProbe,
  type Subject,
} from '../../../proto/model/health/host-checks.ts';
import { nodeIdOf, type Facts, type HostAddress } from './facts.ts';
import type { Host } from '../host.ts';
import type { InboundProbe } from './inbound.ts';
import { withOverlapRemedies, type Range } from './overlap-remedies.ts';
import { dropsLargePackets, probe } from './probes.ts';

/** The cluster that a host is checked against. */
export interface Layout extends Pick<Subject, 'dataPathPort' | 'encryption'> {
  readonly ranges: readonly Range[];
  /** Absent, like `networks`, for a cluster that does not exist yet. */
  readonly cluster?: Cluster | undefined;
  readonly networks?: readonly Network[];
  readonly nodes: readonly Node[];
  /** The state of the ingress proxy on each node. Undefined if no manager that supports domains could be asked. */
  readonly ingressNodes?: readonly IngressNodeStatus[] | undefined;
}

/** The role and addresses that are planned for a host that is not a node yet. */
export interface Intent {
  readonly isManager: boolean;
  readonly advertiseAddr?: string | undefined;
  readonly dataPathAddr?: string | undefined;
  readonly probeInbound?: InboundProbe | undefined;
}

export interface Examination {
  readonly findings: readonly Finding[];
  readonly advertiseAddress: string | undefined;
  readonly dataPathAddress: string | undefined;
}

export const emptyLayout: Layout = { nodes: [], ranges: [], dataPathPort: defaultDataPathPort };
/**
 * The NAT address that QEMU and VirtualBox give to every guest. It is the last choice for a host's address, because it does not identify
 * the host.
 */
const guestNatAddress = '10.0.2.15';

export async function loadLayout(control: Control): Promise<Layout> {
  const [[cluster], nodes, networks, ingress] = await Promise.all([
    control.list('CLUSTER'),
    control.list('NODE'),
    control.list('NETWORK'),
    getIngress(control).catch((error: unknown) => {
      if (toAppError(error).code === 'unsupported') return undefined;
      throw error;
    }),
  ]);
  const ranges = networks
    .filter(({ vni }) => vni !== 0)
    .flatMap((network) =>
      network.subnets.map(({ cidr }): Range => ({
        name: `network ${network.spec.name}`,
        cidr,
        allocated: true,
        network,
      })),
    );
  if (cluster?.spec.meshSubnet)
    ranges.push({ name: 'the mesh subnet', cidr: cluster.spec.meshSubnet, allocated: true });
  const perNetwork = networks.some(({ encrypted }) => encrypted === true) ? 'some' : 'none';
  const encryption = cluster?.spec.dataPathEncryption === true ? 'all' : perNetwork;
  const dataPathPort = cluster?.spec.dataPathPort || defaultDataPathPort;
  return { cluster, networks, nodes, ingressNodes: ingress?.nodes, ranges, dataPathPort, encryption };
}

/** Probes the network from and to a host, chooses its addresses and runs all checks. */
export async function examine(host: Host, facts: Facts, layout: Layout, intent: Intent): Promise<Examination> {
  const node = layout.nodes.find(({ id }) => id === nodeIdOf(facts));
  const isManager = nodeIdOf(facts) === undefined ? intent.isManager : facts.agent?.isManager === true;
  const wanted = node?.status.address ?? resolveAddress(facts, '--advertise-addr', intent.advertiseAddr);
  const dataPathAddress = node?.network.vtepAddress ?? resolveAddress(facts, '--data-path-addr', intent.dataPathAddr);
  const own: PeerProbe[] =
    isManager && wanted !== undefined && linkOf(facts, wanted) === undefined
      ? [{ kind: 'own-address', hostname: 'its own advertised address', address: wanted, port: ports.manager }]
      : [];
  const peers = layout.nodes.filter((peer) => peer !== node && peer.status.state === 'READY' && !isShuttingDown(peer));
  const probes = await probe(host, [...own, ...peers.flatMap((peer) => probesOf(peer, isManager, node !== undefined))]);
  const toManager = probes.find(({ kind, state }) => kind === 'service' && state === 'open');
  const link = linkOf(facts, toManager?.source) ?? linkOf(facts, wanted) ?? defaultLink(facts);
  const drops =
    toManager !== undefined && link !== undefined && (await dropsLargePackets(host, toManager.address, link.mtu));
  const advertiseAddress = wanted ?? link?.address;
  const inboundPorts = isManager ? Object.values(ports) : [ports.manager, transferPort];
  const inbound =
    (isManager || facts.firewall !== undefined) && nodeIdOf(facts) === undefined && advertiseAddress !== undefined
      ? await intent.probeInbound?.(advertiseAddress, inboundPorts)
      : undefined;
  const subject = {
    ...layout,
    facts,
    isManager,
    mayServeDomains: node === undefined || layout.ingressNodes?.some(({ id }) => id === node.id) !== false,
    probes,
    inbound,
    link: linkOf(facts, dataPathAddress) ?? link,
    dropsLargePackets: drops,
  };
  return { findings: withOverlapRemedies(runChecks(subject), subject), advertiseAddress, dataPathAddress };
}

function probesOf(
  { description: { hostname }, status: { address }, manager, network }: Node,
  fromManager: boolean,
  fromMember: boolean,
): PeerProbe[] {
  const managerPort = manager && Number(manager.address.split(':').at(-1));
  const probes = probesOfPeer({ hostname, address, managerPort }, fromManager);
  // Test the tunnel by connecting to the peer's mesh address, which is reachable only through the tunnel.
  if (fromMember) probes.push({ kind: 'vxlan', hostname, address: network.ingressIpv4, port: ports.manager });
  return probes;
}

function linkOf({ addresses }: Facts, wanted: string | undefined): HostAddress | undefined {
  return addresses.find(({ address }) => address === wanted);
}

/** Chooses the host's address if none was given. IPv4 is preferred, and within an address family, the address that SSH connected to. */
export function defaultLink({ addresses, sshAddress }: Facts): HostAddress | undefined {
  const rank = ({ address }: HostAddress): number =>
    isIP(address) * 10 + (address === guestNatAddress ? 2 : address === sshAddress ? 0 : 1);
  return addresses.filter(({ device }) => !isContainerDevice(device)).toSorted((a, b) => rank(a) - rank(b))[0];
}

/** Resolves an IP address, an interface name or a subnet to an address. */
export function resolveAddress({ addresses }: Facts, flag: string, given: string | undefined): string | undefined {
  if (given === undefined || isIP(given) !== 0) return given;
  const subnet = parseCidr(given);
  const found = addresses.find(({ device, address }) => {
    const parsed = parseAddress(address);
    return subnet === undefined ? device === given : parsed !== undefined && containsAddress(subnet, parsed);
  });
  if (found !== undefined) return found.address;
  const choices = addresses.map(({ address, device }) => `${address} on ${device}`).join(', ');
  throw new AppError('invalid', `${flag}: "${given}" matches none of the host's addresses (${choices})`);
}
