import { closeSync, openSync } from 'node:fs';
import {
  Netlink,
  addAddress,
  addRule,
  addressDump,
  changeLink,
  changePort,
  createLink,
  createNamespace,
  deleteNamespace,
  forwardingDump,
  getLink,
  isNamespace,
  isFloatingAddress,
  linkDump,
  linkIndex,
  neighbourDump,
  parseAddress,
  parseForwarding,
  parseLink,
  parseNeighbour,
  parseRoute,
  parseRule,
  removeAddress,
  removeForwarding,
  removeLink,
  removeNeighbour,
  removeRoute,
  removeRule,
  replaceForwarding,
  replaceNeighbour,
  replaceRoute,
  mainTable,
  routeDump,
  ruleDump,
} from '../../host/index.ts';
import type { KernelError, KernelRequest, Link, LinkAddress } from '../../host/index.ts';
import { startFlooding } from '../multicast/start-flooding.ts';
import type { LinkFix, LinkState, NamespaceState, Step } from './plan.ts';
import { isTunnelAddress } from '../wireguard/addressing.ts';

/** The part of a namespace that the agent owns. The rest is neither read nor changed. */
export interface Scope {
  readonly ownsLink: (name: string) => boolean;
  /**
   * Whether the agent owns a routing table. Ownership extends to the policy rules that refer to the table, and to routes in the main table
   * whose metric is the table's ID. Absent if the agent owns no table.
   */
  readonly ownsTable?: (table: number) => boolean;
}

/**
 * A netlink socket in the managed namespace, and another in the host's namespace. VXLAN interfaces are created through the host's socket,
 * so that their packets leave from the host's namespace.
 */
export interface NetlinkSockets {
  readonly netlink: Netlink;
  readonly hostNetlink: Netlink;
  /** Path of the namespace; empty when it is the host's own. */
  readonly path: string;
  /** Returns the path of the WireGuard namespace, from which encrypted VXLAN interfaces are created instead of through `hostNetlink`. */
  readonly wireguardNamespace: () => string;
  readonly onFloodingUnsupported: (error: KernelError) => void;
}

/** Creates the network namespace at `path` unless it exists. A plain file that a crash left there is replaced. */
export function ensureNamespace(path: string): void {
  if (isNamespace(path)) return;
  deleteNamespace(path);
  createNamespace(path);
}

const linkKinds: Readonly<Record<string, LinkState['kind']>> = { bridge: 'bridge', vxlan: 'vxlan', veth: 'port' };

export async function readNamespace({ netlink }: NetlinkSockets, scope: Scope): Promise<NamespaceState> {
  const links = await readLinks(netlink);
  const names = new Map(links.map((link) => [link.index, link.name]));
  const own = links.filter((link) => linkKinds[link.kind] !== undefined && scope.ownsLink(link.name));
  const tunnelDevices = own.filter((link) => link.kind === 'vxlan');
  const addressed = own.filter((link) => link.kind !== 'veth' || link.masterIndex === 0);
  const [addresses, neighbours, tunnels, routing] = await Promise.all([
    readOwnAddresses(netlink, addressed),
    Promise.all(tunnelDevices.map((link) => readNeighbours(netlink, link))),
    Promise.all(tunnelDevices.map((link) => readTunnels(netlink, link))),
    readRouting(netlink, scope, names),
  ]);
  return {
    links: own.map((link) => linkState(link, names)),
    addresses,
    neighbours: neighbours.flat(),
    tunnels: tunnels.flat(),
    ...routing,
  };
}

export async function readLinks(netlink: Netlink): Promise<Link[]> {
  return (await netlink.dump(linkDump.type, linkDump.body)).map(parseLink);
}

export async function readLink(netlink: Netlink, name: string): Promise<Link> {
  return parseLink(await netlink.ask(getLink(name)));
}

export async function readLinkIndex(netlink: Netlink, name: string): Promise<number> {
  return linkIndex(await netlink.ask(getLink(name)));
}

/** Reads all addresses in a namespace except floating IPs, which are not the host's own. */
export async function readAddresses(netlink: Netlink): Promise<LinkAddress[]> {
  const messages = await netlink.dump(addressDump.type, addressDump.body);
  return messages.filter((message) => !isFloatingAddress(message)).map(parseAddress);
}

/** Lends `work` a file descriptor of the namespace. */
export async function withNamespace<T>(path: string, work: (namespace: number) => Promise<T>): Promise<T> {
  const namespace = openSync(path, 'r');
  return Promise.try(work, namespace).finally(() => closeSync(namespace));
}

function linkState(link: Link, names: ReadonlyMap<number, string>): LinkState {
  const { name, mtu, up, mac, vxlan, hairpin } = link;
  const common = {
    name,
    kind: linkKinds[link.kind] ?? 'port',
    mtu,
    up,
    mac,
    master: names.get(link.masterIndex) ?? '',
  };
  if (vxlan === undefined) return common;
  const { vni, local, port, proxy } = vxlan;
  return { ...common, vxlan: { vni, local, port, proxy }, ...(hairpin && { hairpin }) };
}

async function readOwnAddresses(netlink: Netlink, links: readonly Link[]): Promise<NamespaceState['addresses']> {
  const names = new Map(links.map((link) => [link.index, link.name]));
  // Skip link-local addresses, which the kernel manages itself.
  return (await readAddresses(netlink)).flatMap(({ index, address }) => {
    const device = names.get(index);
    return device === undefined || address.startsWith('fe80:') ? [] : [{ device, address }];
  });
}

async function readNeighbours(netlink: Netlink, link: Link): Promise<NamespaceState['neighbours']> {
  const { type, body } = neighbourDump(link.index);
  const all = (await netlink.dump(type, body)).map(parseNeighbour);
  return all
    .filter((each) => each.permanent && each.index === link.index)
    .map(({ address, mac }) => ({ device: link.name, address, mac }));
}

async function readTunnels(netlink: Netlink, link: Link): Promise<NamespaceState['tunnels']> {
  const { type, body } = forwardingDump(link.index);
  const all = (await netlink.dump(type, body)).map(parseForwarding);
  return all
    .filter((each) => each.vtep !== '' && each.index === link.index)
    .map(({ index: _index, ...entry }) => ({ device: link.name, ...entry }));
}

async function readRouting(
  netlink: Netlink,
  scope: Scope,
  names: ReadonlyMap<number, string>,
): Promise<Pick<NamespaceState, 'routes' | 'rules'>> {
  const { ownsTable } = scope;
  if (ownsTable === undefined) return { routes: [], rules: [] };
  const nameOf = (index: number): string => names.get(index) ?? '';
  const [routes, rules] = await Promise.all([
    netlink.dump(routeDump.type, routeDump.body),
    netlink.dump(ruleDump.type, ruleDump.body),
  ]);
  return {
    routes: routes.map(parseRoute).flatMap(({ destination, gateway, table, index, metric = 0 }) => {
      const route = { destination, gateway, table, device: nameOf(index) };
      if (ownsTable(table)) return [route];
      return table === mainTable && ownsTable(metric) && scope.ownsLink(route.device) ? [{ ...route, metric }] : [];
    }),
    rules: rules.map(parseRule).filter((rule) => ownsTable(rule.table)),
  };
}

/** Errors that are ignored when a step is applied, because they mean that the step is unnecessary. */
const tolerated: readonly string[] = ['EEXIST', 'ENOENT', 'ESRCH', 'ENODEV', 'EADDRNOTAVAIL'];

/** Applies the steps in order, in batches, and returns the errors. One bad entry does not stop the steps after it. */
export async function applySteps(sockets: NetlinkSockets, steps: readonly Step[]): Promise<KernelError[]> {
  const errors: KernelError[] = [];
  let indexes = indexesOf(await linksFor(sockets.netlink, steps));
  let batch: KernelRequest[] = [];
  const flush = async (): Promise<void> => {
    const results = await sockets.netlink.apply(batch);
    batch = [];
    errors.push(...results.flatMap((error) => (error === undefined || tolerated.includes(error.errno) ? [] : [error])));
  };
  for (const step of steps) {
    if (!('link' in step)) {
      batch.push(...requestsOf(step, indexes));
      continue;
    }
    await flush();
    const failed = step.do === 'create link' ? await createDevice(sockets, step.link) : [];
    const rejected = failed.flatMap((error) => error ?? []);
    errors.push(...(rejected.length > 0 ? rejected : await activate(sockets, step.link, indexes)));
    indexes = indexesOf(await readLinks(sockets.netlink));
  }
  if (batch.length > 0) await flush();
  return errors;
}

/**
 * Reads the links that the steps refer to. Usually all steps are neighbour or FDB entries of VXLAN interfaces, so only those links are
 * read instead of every container's port.
 */
async function linksFor(netlink: Netlink, steps: readonly Step[]): Promise<Link[]> {
  const devices = new Set(
    steps.map((step) => ('neighbour' in step ? step.neighbour.device : 'tunnel' in step ? step.tunnel.device : '')),
  );
  if (devices.has('')) return readLinks(netlink);
  return Promise.all([...devices].map((device) => readLink(netlink, device))).catch(() => readLinks(netlink));
}

const indexesOf = (links: readonly Link[]): Map<string, number> =>
  new Map(links.map((link) => [link.name, link.index]));

/** Brings a link up and attaches it to its bridge. The request that creates a link in another namespace cannot also do that. */
async function activate(
  { netlink, onFloodingUnsupported: onUnsupported }: NetlinkSockets,
  link: LinkState,
  indexes: ReadonlyMap<string, number>,
): Promise<KernelError[]> {
  const index = await readLinkIndex(netlink, link.name);
  if (link.floods)
    return startFlooding(netlink, link, { index, masterIndex: indexes.get(link.master) ?? 0, onUnsupported });
  const { up, master, hairpin } = link;
  const change = { up, ...(master === '' ? {} : { master }), ...(hairpin && { hairpin }) };
  return (await netlink.apply(changeRequests(link.name, change, indexes, index))).flatMap((error) => error ?? []);
}

async function createDevice(sockets: NetlinkSockets, link: LinkState): Promise<(KernelError | undefined)[]> {
  const common = { name: link.name, mtu: link.mtu, ...(link.mac === '' ? {} : { mac: link.mac }) };
  if (link.vxlan === undefined) return sockets.netlink.apply([createLink({ ...common, kind: { kind: 'bridge' } })]);
  const kind = { kind: 'vxlan', ...link.vxlan } as const;
  // Create an encrypted VXLAN interface from the WireGuard namespace, because a VXLAN interface sends and receives its UDP packets in the
  // namespace that it was created from.
  using encrypted = isTunnelAddress(kind.local) ? Netlink.open(sockets.wireguardNamespace()) : undefined;
  return await withNamespace(sockets.path || '/proc/thread-self/ns/net', (namespace) =>
    (encrypted ?? sockets.hostNetlink).apply([createLink({ ...common, kind, namespace })]),
  );
}

function changeRequests(
  name: string,
  { master, hairpin, ...rest }: LinkFix,
  indexes: ReadonlyMap<string, number>,
  index = indexes.get(name),
): KernelRequest[] {
  if (index === undefined) return [];
  const masterIndex = master === undefined ? {} : { masterIndex: indexes.get(master) ?? 0 };
  const port = hairpin === undefined ? [] : [changePort(name, { hairpin })];
  return [changeLink(index, { ...rest, ...masterIndex }, name), ...port];
}

/** Converts a step to netlink requests. There are none if the step's interface is gone, and the next plan then finds what is left to do. */
function requestsOf(step: Exclude<Step, { link: LinkState }>, indexes: ReadonlyMap<string, number>): KernelRequest[] {
  const on = <T extends { readonly device: string }>(
    state: T,
    make: (state: T & { index: number }) => KernelRequest,
  ) => {
    const index = indexes.get(state.device);
    return index === undefined ? [] : [make({ ...state, index })];
  };
  switch (step.do) {
    case 'restore port':
      return [];
    case 'remove link':
      return [removeLink(step.name)];
    case 'change link':
      return changeRequests(step.name, step.change, indexes);
    case 'add address':
      return on(step.address, addAddress);
    case 'remove address':
      return on(step.address, removeAddress);
    case 'set neighbour':
      return on(step.neighbour, replaceNeighbour);
    case 'remove neighbour':
      return on(step.neighbour, removeNeighbour);
    case 'set tunnel':
      return on(step.tunnel, replaceForwarding);
    case 'remove tunnel':
      return on(step.tunnel, removeForwarding);
    case 'set route':
      return on(step.route, replaceRoute);
    case 'remove route':
      return on(step.route, removeRoute);
    case 'add rule':
      return [addRule(step.rule)];
    case 'remove rule':
      return [removeRule(step.rule)];
  }
}
