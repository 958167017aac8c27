import { isEqual } from '../../../proto/model/index.ts';
import { floodMac } from '../../host/index.ts';

/**
 * PURE. The state of a network namespace, and the steps from one state to another. Interfaces are identified by name, so that a plan
 * is readable, and can be made before they exist.
 */

export interface VxlanState {
  readonly vni: number;
  /** The local VTEP address. */
  readonly local: string;
  readonly port: number;
  readonly proxy: boolean;
}

export interface LinkState {
  readonly name: string;
  /**
   * The link's type. A `port` is one end of the veth of a container or a gateway. It is created with that container or gateway, and a plan
   * only configures it.
   */
  readonly kind: 'bridge' | 'vxlan' | 'port';
  readonly mtu: number;
  readonly up: boolean;
  /** The name of the bridge that the link is attached to, or empty for none. */
  readonly master: string;
  /** The link's MAC address. In a desired state, empty means that any address is acceptable. */
  readonly mac: string;
  readonly vxlan?: VxlanState;
  /** Whether the bridge sends frames back out of the VXLAN interface on which they have arrived. */
  readonly hairpin?: boolean;
  /**
   * Set in a desired state for the VXLAN interface that carries multicast and broadcast. Its filter and its rate limit are not read back,
   * because it is only brought up once it has them.
   */
  readonly floods?: true;
}

export interface AddressState {
  readonly device: string;
  /** The IP address with its prefix length. */
  readonly address: string;
}

export interface NeighbourState {
  readonly device: string;
  readonly address: string;
  readonly mac: string;
}

export interface TunnelState {
  readonly device: string;
  readonly mac: string;
  readonly vtep: string;
  /** The VNI under which the frames are sent, if it is not the device's own. */
  readonly vni?: number;
}

export interface RouteState {
  readonly device: string;
  readonly destination: string;
  readonly gateway: string;
  readonly table: number;
  readonly metric?: number;
}

export interface RuleState {
  readonly family: 'ipv4' | 'ipv6';
  readonly priority: number;
  readonly mark: number;
  readonly mask: number;
  readonly table: number;
}

export interface NamespaceState {
  readonly links: readonly LinkState[];
  readonly addresses: readonly AddressState[];
  readonly neighbours: readonly NeighbourState[];
  readonly tunnels: readonly TunnelState[];
  readonly routes: readonly RouteState[];
  readonly rules: readonly RuleState[];
}

export const emptyNamespace: NamespaceState = {
  links: [],
  addresses: [],
  neighbours: [],
  tunnels: [],
  routes: [],
  rules: [],
};

export type LinkFix = Partial<Pick<LinkState, 'mtu' | 'up' | 'master' | 'mac' | 'hairpin'>>;

export type Step =
  | { readonly do: 'create link' | 'start flooding'; readonly link: LinkState }
  | { readonly do: 'change link'; readonly name: string; readonly change: LinkFix }
  | { readonly do: 'remove link'; readonly name: string }
  /** Reports that a container's bridge port is missing. Only the container's reconciler can re-create it. */
  | { readonly do: 'restore port'; readonly name: string }
  | { readonly do: 'add address' | 'remove address'; readonly address: AddressState }
  | { readonly do: 'set neighbour' | 'remove neighbour'; readonly neighbour: NeighbourState }
  | { readonly do: 'set tunnel' | 'remove tunnel'; readonly tunnel: TunnelState }
  | { readonly do: 'set route' | 'remove route'; readonly route: RouteState }
  | { readonly do: 'add rule' | 'remove rule'; readonly rule: RuleState };

/**
 * The steps from `observed` to `desired`, in an order that the kernel accepts. `observed` holds only what the agent owns. A re-created
 * link loses its addresses and entries, which the next plan restores.
 */
export function planNamespace(desired: NamespaceState, observed: NamespaceState): Step[] {
  const links = planLinks(desired.links, observed.links);
  const addresses = compare(desired.addresses, observed.addresses, addressKey);
  const neighbours = compare(desired.neighbours, observed.neighbours, addressKey, ['mac']);
  const tunnels = compare(desired.tunnels, observed.tunnels, entryKey, ['vtep', 'vni']);
  const routes = compare(desired.routes, observed.routes, routeKey, ['gateway', 'device']);
  const rules = compare(desired.rules, observed.rules, ruleKey);
  return [
    ...rules.extra.map((rule): Step => ({ do: 'remove rule', rule })),
    ...routes.extra.map((route): Step => ({ do: 'remove route', route })),
    ...tunnels.extra.map((tunnel): Step => ({ do: 'remove tunnel', tunnel })),
    ...neighbours.extra.map((neighbour): Step => ({ do: 'remove neighbour', neighbour })),
    ...addresses.extra.map((address): Step => ({ do: 'remove address', address })),
    ...links,
    ...addresses.wanted.map((address): Step => ({ do: 'add address', address })),
    ...neighbours.wanted.map((neighbour): Step => ({ do: 'set neighbour', neighbour })),
    ...tunnels.wanted.map((tunnel): Step => ({ do: 'set tunnel', tunnel })),
    ...routes.wanted.map((route): Step => ({ do: 'set route', route })),
    ...rules.wanted.map((rule): Step => ({ do: 'add rule', rule })),
  ];
}

const addressKey = ({ device, address }: AddressState): string => `${device} ${address}`;
export const tunnelKey = ({ mac, vtep }: Omit<TunnelState, 'device'>): string =>
  mac === floodMac ? `${mac} ${vtep}` : mac;
const entryKey = (tunnel: TunnelState): string => `${tunnel.device} ${tunnelKey(tunnel)}`;
const routeKey = ({ table, destination }: RouteState): string => `${table} ${destination}`;
export const ruleKey = (rule: RuleState): string =>
  `${rule.family} ${rule.priority} ${rule.mark}/${rule.mask} ${rule.table}`;

interface Difference<T> {
  /** The desired items that are missing or different in the observed state. */
  readonly wanted: readonly T[];
  /** The observed items whose key is not in the desired state. */
  readonly extra: readonly T[];
}

function compare<T extends object>(
  desired: readonly T[],
  observed: readonly T[],
  keyOf: (item: T) => string,
  fields: readonly (keyof T)[] = [],
): Difference<T> {
  const seen = new Map(observed.map((item) => [keyOf(item), item]));
  const keys = new Set(desired.map(keyOf));
  return {
    wanted: desired.filter((item) => {
      const match = seen.get(keyOf(item));
      return match === undefined || fields.some((field) => item[field] !== match[field]);
    }),
    extra: observed.filter((item) => !keys.has(keyOf(item))),
  };
}

/** Plans the steps for links, ordered so that bridges are created before their ports. */
function planLinks(desired: readonly LinkState[], observed: readonly LinkState[]): Step[] {
  const seen = new Map(observed.map((link) => [link.name, link]));
  const names = new Set(desired.map((link) => link.name));
  const gone = observed.filter((link) => !names.has(link.name));
  const inOrder = [...desired].sort((one, other) => Number(one.master !== '') - Number(other.master !== ''));
  return [
    ...gone.map((link): Step => ({ do: 'remove link', name: link.name })),
    ...inOrder.flatMap((link) => planLink(link, seen.get(link.name))),
  ];
}

function planLink(desired: LinkState, observed: LinkState | undefined): Step[] {
  if (observed === undefined && desired.kind === 'port') return [{ do: 'restore port', name: desired.name }];
  if (observed === undefined) return [{ do: 'create link', link: desired }];
  // Re-create the link, because the kernel cannot change a link's kind or most VXLAN properties.
  if (desired.kind !== observed.kind || !isEqual(desired.vxlan, observed.vxlan))
    return [
      { do: 'remove link', name: desired.name },
      { do: 'create link', link: desired },
    ];
  const change: LinkFix = {
    ...(desired.mtu === observed.mtu ? {} : { mtu: desired.mtu }),
    ...(desired.master === observed.master ? {} : { master: desired.master }),
    ...(desired.mac === '' || desired.mac === observed.mac ? {} : { mac: desired.mac }),
    ...(desired.up === observed.up ? {} : { up: desired.up }),
    ...(desired.hairpin === observed.hairpin ? {} : { hairpin: desired.hairpin === true }),
  };
  if (Object.keys(change).length === 0) return [];
  return [desired.floods ? { do: 'start flooding', link: desired } : { do: 'change link', name: desired.name, change }];
}
