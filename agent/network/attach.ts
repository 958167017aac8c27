import { closeSync, openSync } from 'node:fs';
import {
  Netlink,
  addAddress,
  changeLink,
  changePort,
  createLink,
  getLink,
  limitEgressRate,
  mainTable,
  parseLink,
  removeLink,
  removeNeighbour,
  replaceRoute,
} from '../host/index.ts';
import type { LinkKind, PortChange } from '../host/index.ts';
import type { ContainerRoute } from './container-state.ts';
import type { Endpoint } from './types.ts';

/** Devices of containers: made here, and put into a bridge or onto a parent. */

export interface InterfaceConfig {
  /** Name of the end that stays outside, in the bridge. */
  readonly port: string;
  readonly bridge: string;
  readonly mtu: number;
  /** The container's namespace, and the name and MAC of its end there. */
  readonly namespace: string;
  readonly device: string;
  readonly mac: string;
  /** Treatment by the bridge; its defaults when absent. */
  readonly treatment?: PortChange;
}

/** Makes a veth pair from a bridge in the socket's namespace to the container. A left-over of the same name is replaced. */
export async function attachVeth(netlink: Netlink, interfaceConfig: InterfaceConfig): Promise<void> {
  const { index: masterIndex } = parseLink(await netlink.ask(getLink(interfaceConfig.bridge)));
  await netlink.applyAll([removeLink(interfaceConfig.port)], ['ENODEV']);
  await inside(interfaceConfig.namespace, (namespace) => {
    const peer = { name: interfaceConfig.device, mac: interfaceConfig.mac, mtu: interfaceConfig.mtu, namespace };
    const kind = { kind: 'veth', peer } as const;
    return netlink.applyAll([
      createLink({ name: interfaceConfig.port, kind, mtu: interfaceConfig.mtu, masterIndex, up: true }),
    ]);
  });
  if (interfaceConfig.treatment === undefined) return;
  const { index } = parseLink(await netlink.ask(getLink(interfaceConfig.port)));
  await netlink.applyAll([changePort(index, interfaceConfig.treatment, interfaceConfig.port)]);
}

export interface MacvlanConfig {
  readonly parent: string;
  readonly mode: Extract<LinkKind, { kind: 'macvlan' }>['mode'];
  readonly mtu: number;
  readonly namespace: string;
  readonly device: string;
  readonly mac: string;
}

/** Makes a macvlan device on a link of the host, born in the container. */
export async function attachMacvlan(netlink: Netlink, branch: MacvlanConfig): Promise<void> {
  const parent = parseLink(await netlink.ask(getLink(branch.parent)));
  const kind = { kind: 'macvlan', mode: branch.mode, parentIndex: parent.index } as const;
  await inside(branch.namespace, (namespace) =>
    netlink.applyAll([
      createLink({ name: branch.device, kind, mac: branch.mac, mtu: branch.mtu || parent.mtu, namespace }),
    ]),
  );
}

async function inside<T>(path: string, work: (namespace: number) => Promise<T>): Promise<T> {
  const namespace = openSync(path, 'r');
  try {
    return await work(namespace);
  } finally {
    closeSync(namespace);
  }
}

/** Sets the loopback up: a new namespace has it down. */
export async function setLoopbackUp(path: string): Promise<void> {
  using netlink = Netlink.open(path);
  const { index } = parseLink(await netlink.ask(getLink('lo')));
  await netlink.applyAll([changeLink(index, { up: true }, 'lo')]);
}

/** Gives the container's end its addresses and sets it up. */
export async function configureDevice(path: string, { device, ipv4, ipv6 }: Endpoint): Promise<void> {
  using netlink = Netlink.open(path);
  const { index } = parseLink(await netlink.ask(getLink(device)));
  const addresses = [ipv4, ipv6].filter((address) => address !== '');
  await netlink.applyAll([
    ...addresses.map((address) => addAddress({ index, address })),
    changeLink(index, { up: true }, device),
  ]);
}

export async function setRoutes(path: string, routes: readonly ContainerRoute[]): Promise<void> {
  if (routes.length === 0) return;
  using netlink = Netlink.open(path);
  for (const { device, destination, gateway } of routes) {
    const { index } = parseLink(await netlink.ask(getLink(device)));
    await netlink.applyAll([replaceRoute({ destination, gateway, index, table: mainTable })]);
  }
}

/** Removes a device of the container that has no other end outside. */
export async function detachMacvlan(path: string, device: string): Promise<void> {
  using netlink = Netlink.open(path);
  await netlink.applyAll([removeLink(device)], ['ENODEV']);
}

/** Makes a container ask anew who has these addresses: they have moved to another MAC. */
export async function flushNeighbours(path: string, device: string, addresses: readonly string[]): Promise<void> {
  using netlink = Netlink.open(path);
  const { index } = parseLink(await netlink.ask(getLink(device)));
  await netlink.applyAll(
    addresses.map((address) => removeNeighbour({ index, address })),
    ['ENOENT'],
  );
}

/** Most that a device may send. What a container is to receive is limited where the other end of its device sends. */
export async function limitDevice(netlink: Netlink, device: string, bytesPerSecond: number): Promise<void> {
  const { index } = parseLink(await netlink.ask(getLink(device)));
  await netlink.applyAll([limitEgressRate(index, bytesPerSecond, device)]);
}
