/**
 * PURE. What a network namespace must hold, what it holds, and the steps from one to the other. Everything is named by
 * device name, so that a plan can be read, and made before the devices exist.
 */

export interface VxlanState {
  readonly vni: number;
  /** This end of the tunnels, in the underlay. */
  readonly local: string;
  readonly port: number;
  readonly proxy: boolean;
}

export interface LinkState {
  readonly name: string;
  /** `port`: one end of a container's veth, made with the container; a plan only puts it where it belongs. */
  readonly kind: 'bridge' | 'vxlan' | 'port';
  readonly mtu: number;
  readonly up: boolean;
  /** Name of the bridge it is in; empty for none. */
  readonly master: string;
  /** Any when empty. */
  readonly mac: string;
  readonly vxlan?: VxlanState;
}

export interface AddressState {
  readonly device: string;
  /** With prefix length. */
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
}

export interface RouteState {
  readonly device: string;
  readonly destination: string;
  readonly gateway: string;
  readonly table: number;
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

export interface LinkFix {
  readonly mtu?: number;
  readonly up?: boolean;
  readonly master?: string;
  readonly mac?: string;
}

export type Step =
  | { readonly do: 'create link'; readonly link: LinkState }
  | { readonly do: 'change link'; readonly name: string; readonly change: LinkFix }
  | { readonly do: 'remove link'; readonly name: string }
  /** A container's port is gone: only the owner of the container can make it anew. */
  | { readonly do: 'restore port'; readonly name: string }
  | { readonly do: 'add address' | 'remove address'; readonly address: AddressState }
  | { readonly do: 'set neighbour' | 'remove neighbour'; readonly neighbour: NeighbourState }
  | { readonly do: 'set tunnel' | 'remove tunnel'; readonly tunnel: TunnelState }
  | { readonly do: 'set route' | 'remove route'; readonly route: RouteState }
  | { readonly do: 'add rule' | 'remove rule'; readonly rule: RuleState };

/**
 * The steps that turn `observed` into `desired`, in an order that the kernel accepts; none when they agree. `observed` holds
 * only what is ours to change. A link that must be made anew loses what hung on it: a second plan after the first finds that.
 */
export function planNamespace(desired: NamespaceState, observed: NamespaceState): Step[] {
  const links = planLinks(desired.links, observed.links);
  const addresses = compare(desired.addresses, observed.addresses, (each) => `${each.device} ${each.address}`, same);
  const neighbours = compare(
    desired.neighbours,
    observed.neighbours,
    (each) => `${each.device} ${each.address}`,
    (one, other) => one.mac === other.mac,
  );
  const tunnels = compare(
    desired.tunnels,
    observed.tunnels,
    (each) => `${each.device} ${each.mac}`,
    (one, other) => one.vtep === other.vtep,
  );
  const routes = compare(
    desired.routes,
    observed.routes,
    (each) => `${each.table} ${each.destination}`,
    (one, other) => one.gateway === other.gateway && one.device === other.device,
  );
  const rules = compare(desired.rules, observed.rules, ruleKey, same);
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

const same = (): boolean => true;

export const ruleKey = (rule: RuleState): string =>
  `${rule.family} ${rule.priority} ${rule.mark}/${rule.mask} ${rule.table}`;

interface Difference<T> {
  /** Desired, and missing or different. */
  readonly wanted: readonly T[];
  /** Observed under a key that nothing desired has. */
  readonly extra: readonly T[];
}

function compare<T>(
  desired: readonly T[],
  observed: readonly T[],
  keyOf: (item: T) => string,
  equal: (one: T, other: T) => boolean,
): Difference<T> {
  const seen = new Map(observed.map((item) => [keyOf(item), item]));
  const requests = new Set(desired.map(keyOf));
  return {
    wanted: desired.filter((item) => {
      const match = seen.get(keyOf(item));
      return match === undefined || !equal(item, match);
    }),
    extra: observed.filter((item) => !requests.has(keyOf(item))),
  };
}

/** Bridges come before what is put into them. */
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
  if (!compatible(desired, observed))
    return [
      { do: 'remove link', name: desired.name },
      { do: 'create link', link: desired },
    ];
  const change: LinkFix = {
    ...(desired.mtu === observed.mtu ? {} : { mtu: desired.mtu }),
    ...(desired.master === observed.master ? {} : { master: desired.master }),
    ...(desired.mac === '' || desired.mac === observed.mac ? {} : { mac: desired.mac }),
    ...(desired.up === observed.up ? {} : { up: desired.up }),
  };
  return Object.keys(change).length === 0 ? [] : [{ do: 'change link', name: desired.name, change }];
}

/** The kernel cannot change the kind of a link, nor most of a tunnel's properties. */
function compatible(desired: LinkState, observed: LinkState): boolean {
  if (desired.kind !== observed.kind) return false;
  const [one, other] = [desired.vxlan, observed.vxlan];
  if (one === undefined || other === undefined) return one === other;
  return one.vni === other.vni && one.local === other.local && one.port === other.port && one.proxy === other.proxy;
}
