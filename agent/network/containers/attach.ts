import {
  KernelError,
  Netlink,
  addAddress,
  changeLink,
  changePort,
  createLink,
  limitEgressRate,
  mainTable,
  omitLinkLocalAddress,
  removeLink,
  removeNeighbour,
  replaceRoute,
} from '../../host/index.ts';
import type { LinkKind, PortChange } from '../../host/index.ts';
import type { ContainerRoute } from './container-state.ts';
import { readLink, readLinkIndex, withNamespace } from '../namespaces/kernel.ts';
import type { Endpoint } from '../types.ts';

const loopbackIndex = 1;

/** The interface in the container. */
interface InterfaceConfig {
  readonly namespace: string;
  readonly device: string;
  readonly mac: string;
  readonly mtu: number;
}

export interface VethConfig extends InterfaceConfig {
  /** The name of the veth end that is attached to the bridge. */
  readonly port: string;
  readonly bridge: string;
  readonly portOptions: PortChange | undefined;
}

/** Creates a veth pair between a bridge in the socket's namespace and the container. A leftover link with the port's name is replaced. */
export async function attachVeth(netlink: Netlink, config: VethConfig): Promise<void> {
  const { port, device, mac, mtu, portOptions } = config;
  const masterIndex = await readLinkIndex(netlink, config.bridge);
  await withNamespace(config.namespace, async (namespace) => {
    const kind = { kind: 'veth', peer: { name: device, mac, mtu, namespace } } as const;
    const requests = [
      createLink({ name: port, kind, mtu, masterIndex, up: true }),
      // Give the bridge port no link-local address. It needs none, and each such address would cause routes, notifications and duplicate
      // address detection.
      omitLinkLocalAddress(port),
      ...(portOptions === undefined ? [] : [changePort(port, portOptions)]),
    ];
    const create = (): Promise<void> => netlink.applyAll(requests, ['EAFNOSUPPORT']);
    await create().catch((error: unknown) => {
      if (!(error instanceof KernelError && error.errno === 'EEXIST')) throw error;
      return netlink.applyAll([removeLink(port)], ['ENODEV']).then(create);
    });
  });
}

interface MacvlanConfig extends InterfaceConfig {
  readonly parent: string;
  readonly mode: Extract<LinkKind, { kind: 'macvlan' }>['mode'];
}

/** Creates a macvlan interface in the container, on a parent in the socket's namespace. */
export async function attachMacvlan(netlink: Netlink, config: MacvlanConfig): Promise<void> {
  const parent = await readLink(netlink, config.parent);
  const kind = { kind: 'macvlan', mode: config.mode, parentIndex: parent.index } as const;
  // Debian's kernels refuse a name that the parent's namespace has, such as eth0, although the link is created in another namespace.
  // So create it under a temporary name, and rename it there. EEXIST means that an interrupted attempt has already created it.
  const name = `tsm${config.mac.replaceAll(':', '')}`;
  const link = { name, kind, mac: config.mac, mtu: config.mtu || parent.mtu };
  await withNamespace(config.namespace, (namespace) =>
    netlink.applyAll([createLink({ ...link, namespace })], ['EEXIST']),
  );
  using inside = Netlink.open(config.namespace);
  const index = await readLinkIndex(inside, name);
  await inside.applyAll([changeLink(index, { name: config.device }, name)]).catch(async (error: unknown) => {
    await inside.applyAll([removeLink(name)]);
    throw error;
  });
}

export async function configureDevice(
  path: string,
  { device, ipv4, ipv6 }: Pick<Endpoint, 'device' | 'ipv4' | 'ipv6'>,
): Promise<void> {
  using netlink = Netlink.open(path);
  const index = device === 'lo' ? loopbackIndex : await readLinkIndex(netlink, device);
  const addresses = [ipv4, ipv6].filter((address) => address !== '');
  await netlink.applyAll([
    ...addresses.map((address) => addAddress({ index, address })),
    changeLink(index, { up: true }, device),
  ]);
}

export async function setRoutes(path: string, routes: readonly ContainerRoute[]): Promise<void> {
  if (routes.length === 0) return;
  using netlink = Netlink.open(path);
  for (const [device, own] of Map.groupBy(routes, (route) => route.device)) {
    const index = await readLinkIndex(netlink, device);
    await netlink.applyAll(
      own.map(({ destination, gateway }) => replaceRoute({ destination, gateway, index, table: mainTable })),
    );
  }
}

/** Deletes the neighbour entries for addresses that have a new MAC address. */
export async function flushNeighbours(netlink: Netlink, device: string, addresses: readonly string[]): Promise<void> {
  const index = await readLinkIndex(netlink, device);
  await netlink.applyAll(
    addresses.map((address) => removeNeighbour({ index, address })),
    ['ENOENT'],
  );
}

/** Limits what an interface sends. What a container receives is limited at the outer end of its veth. */
export async function limitDevice(netlink: Netlink, device: string, bytesPerSecond: number): Promise<void> {
  const index = await readLinkIndex(netlink, device);
  await netlink.applyAll([limitEgressRate(index, bytesPerSecond, device)]);
}
