import type { KernelRequest } from './socket.ts';
import { requestFlag } from './socket.ts';
import {
  addressBytes,
  decodeAttributes,
  encodeAttributes,
  familyNumber,
  findText,
  macBytes,
  pickAttributes,
  readAddress,
  readMac,
  readText,
  readU32,
  text,
  u16be,
  u32,
  u8,
} from './wire.ts';
import type { Attribute, Attributes, Message } from './wire.ts';

/** A link's type and its options. Absent options have the kernel's defaults. */
export type LinkKind =
  | { readonly kind: 'bridge' | 'wireguard' | 'ifb' }
  | { readonly kind: 'veth'; readonly peer: VethPeer }
  | { readonly kind: 'macvlan'; readonly parentIndex: number; readonly mode: keyof typeof macvlanModes }
  | { readonly kind: 'vlan'; readonly parentIndex: number; readonly vlanId: number }
  | VxlanKind;

export interface VxlanKind {
  readonly kind: 'vxlan';
  /** The VXLAN network identifier, a 24-bit number. */
  readonly vni: number;
  /** Address of this end of the tunnels; its family is the underlay's. */
  readonly local: string;
  readonly port: number;
  /** Answer ARP and neighbour discovery from the neighbour table instead of sending them through the tunnels. */
  readonly proxy: boolean;
}

export interface VethPeer {
  readonly name: string;
  readonly mac?: string;
  readonly mtu?: number;
  /** A descriptor of the namespace in which to create the peer. */
  readonly namespace?: number;
}

export interface NewLink {
  readonly name: string;
  readonly kind: LinkKind;
  readonly mac?: string;
  readonly mtu?: number;
  readonly up?: boolean;
  readonly masterIndex?: number;
  /** Turns off ARP and neighbour discovery, also for a veth's peer. The link then sends every frame to its own MAC address. */
  readonly noArp?: boolean;
  /** A descriptor of the namespace in which to create the link. A VXLAN's UDP socket stays in the netlink socket's namespace. */
  readonly namespace?: number;
}

export interface Link {
  readonly index: number;
  readonly name: string;
  readonly kind: string;
  readonly mac: string;
  readonly mtu: number;
  readonly up: boolean;
  /** The index of the bridge that the link is a port of, or 0 if there is none. */
  readonly masterIndex: number;
  /** For a veth, the index of its peer in the peer's namespace. For a macvlan, the index of its parent link. */
  readonly peerIndex: number;
  readonly vxlan?: VxlanKind;
  /** Set for a VXLAN interface that is a bridge port in hairpin mode. */
  readonly hairpin?: true;
}

const macvlanModes = { private: 1, vepa: 2, bridge: 4, passthru: 8 } as const;
const linkMessage = { create: 16, remove: 17, get: 18, set: 19 };
const attribute = { mac: 1, name: 3, mtu: 4, link: 5, master: 10, info: 18, namespace: 28 };
/** The attribute types that `parseLink` decodes. The kernel sends about forty for each link, and the others are skipped. */
const knownAttributes: ReadonlySet<number> = new Set(Object.values(attribute));
const infoAttribute = { kind: 1, data: 2, slaveKind: 4, slaveData: 5 };
const vxlanAttribute = { id: 1, local: 4, learning: 7, port: 15, proxy: 11, local6: 17 };
const portAttribute = { hairpin: 4, learning: 8, unicastFlood: 9, isolated: 33 };
const upFlag = 1;
const noArpFlag = 0x80;
/**
 * Gives a veth one transmit and one receive queue (IFLA_NUM_TX_QUEUES, IFLA_NUM_RX_QUEUES). By default, the kernel creates one queue per
 * CPU and then waits for an RCU grace period to disable all but the first.
 */
const singleQueue: readonly Attribute[] = [31, 32].map((type) => ({ type, value: u32(1) }));

interface LinkHeader {
  readonly index?: number;
  readonly up?: boolean | undefined;
  readonly noArp?: boolean | undefined;
}

/** struct ifinfomsg, whose last field says which flags are given. */
function header({ index = 0, up, noArp }: LinkHeader): Buffer {
  const buffer = Buffer.alloc(16);
  const arpFlags = noArp === true ? noArpFlag : 0;
  buffer.writeInt32LE(index, 4);
  buffer.writeUInt32LE((up === true ? upFlag : 0) | arpFlags, 8);
  buffer.writeUInt32LE((up === undefined ? 0 : upFlag) | arpFlags, 12);
  return buffer;
}

export function createLink(link: NewLink): KernelRequest {
  const info: Attribute[] = [{ type: infoAttribute.kind, value: text(link.kind.kind) }];
  const data = kindData(link);
  if (data.length > 0) info.push({ type: infoAttribute.data, value: data });
  const attributes: Attribute[] = [
    ...commonAttributes(link),
    ...(link.kind.kind === 'veth' ? singleQueue : []),
    ...('parentIndex' in link.kind ? [{ type: attribute.link, value: u32(link.kind.parentIndex) }] : []),
    { type: attribute.info, value: info },
  ];
  return {
    action: `create ${link.kind.kind} ${link.name}`,
    type: linkMessage.create,
    flags: requestFlag.create | requestFlag.exclusive,
    body: Buffer.concat([header({ up: link.up, noArp: link.noArp }), encodeAttributes(attributes)]),
  };
}

function commonAttributes(link: LinkChange): Attribute[] {
  return [
    ...(link.name === undefined ? [] : [{ type: attribute.name, value: text(link.name) }]),
    ...(link.mac === undefined ? [] : [{ type: attribute.mac, value: macBytes(link.mac) }]),
    ...(link.mtu === undefined ? [] : [{ type: attribute.mtu, value: u32(link.mtu) }]),
    ...(link.namespace === undefined ? [] : [{ type: attribute.namespace, value: u32(link.namespace) }]),
    ...(link.masterIndex === undefined ? [] : [{ type: attribute.master, value: u32(link.masterIndex) }]),
  ];
}

function kindData({ kind, noArp }: NewLink): Attribute[] {
  switch (kind.kind) {
    case 'bridge':
    case 'wireguard':
    case 'ifb':
      return [];
    case 'veth':
      return [
        {
          type: 1,
          value: Buffer.concat([header({ noArp }), encodeAttributes([...commonAttributes(kind.peer), ...singleQueue])]),
        },
      ];
    case 'macvlan':
      return [{ type: 1, value: u32(macvlanModes[kind.mode]) }];
    case 'vlan':
      return [{ type: 1, value: Buffer.from([kind.vlanId & 0xff, kind.vlanId >> 8]) }];
    case 'vxlan':
      return vxlanData(kind);
  }
}

function vxlanData(kind: VxlanKind): Attribute[] {
  const local = kind.local.includes(':') ? vxlanAttribute.local6 : vxlanAttribute.local;
  return [
    { type: vxlanAttribute.id, value: u32(kind.vni) },
    { type: local, value: addressBytes(kind.local) },
    { type: vxlanAttribute.port, value: u16be(kind.port) },
    { type: vxlanAttribute.learning, value: u8(0) },
    { type: vxlanAttribute.proxy, value: u8(kind.proxy ? 1 : 0) },
  ];
}

export interface LinkChange {
  readonly up?: boolean;
  readonly mtu?: number;
  readonly mac?: string;
  /** The index of the bridge to attach the link to. 0 detaches the link from its bridge. */
  readonly masterIndex?: number;
  readonly name?: string;
  /** An open descriptor of the network namespace to move the link to. */
  readonly namespace?: number;
}

export function changeLink(index: number, change: LinkChange, label = String(index)): KernelRequest {
  return {
    action: `change link ${label}`,
    type: linkMessage.set,
    flags: 0,
    body: Buffer.concat([header({ index, up: change.up }), encodeAttributes(commonAttributes(change))]),
  };
}

export interface PortChange {
  /** Whether the port is isolated. Isolated ports can reach the bridge, but not each other. */
  readonly isolated?: boolean;
  /** Hairpin mode, in which the bridge may send a frame back out of the port on which it arrived. */
  readonly hairpin?: boolean;
  /** Whether the bridge learns the source addresses of the frames that arrive on the port. */
  readonly learning?: boolean;
  /** Whether the port gets unicast frames whose destination the bridge does not know. */
  readonly unicastFlood?: boolean;
}

export function changePort(name: string, change: PortChange): KernelRequest {
  const flag = (key: keyof PortChange): Attribute[] =>
    change[key] === undefined ? [] : [{ type: portAttribute[key], value: u8(change[key] ? 1 : 0) }];
  const info: Attribute[] = [
    { type: infoAttribute.slaveKind, value: text('bridge') },
    {
      type: infoAttribute.slaveData,
      value: (['hairpin', 'learning', 'unicastFlood', 'isolated'] as const).flatMap(flag),
    },
  ];
  return {
    action: `change bridge port ${name}`,
    type: linkMessage.create,
    flags: 0,
    body: Buffer.concat([
      header({}),
      encodeAttributes([...commonAttributes({ name }), { type: attribute.info, value: info }]),
    ]),
  };
}

/** Makes a bridge send multicast to all of its ports, whatever IGMP and MLD messages it sees. */
export function disableSnooping(name: string): KernelRequest {
  const multicastSnooping = 23;
  const info: Attribute[] = [
    { type: infoAttribute.kind, value: text('bridge') },
    { type: infoAttribute.data, value: [{ type: multicastSnooping, value: u8(0) }] },
  ];
  const attributes = [...commonAttributes({ name }), { type: attribute.info, value: info }];
  return {
    action: `change bridge ${name}`,
    type: linkMessage.create,
    flags: 0,
    body: Buffer.concat([header({}), encodeAttributes(attributes)]),
  };
}

/** Keeps the kernel from giving a link a link-local address when it gets a carrier. Fails with EAFNOSUPPORT without IPv6. */
export function omitLinkLocalAddress(name: string): KernelRequest {
  const [familySettings, generationMode, none] = [26, 8, 1];
  const ipv6 = { type: familyNumber.ipv6, value: [{ type: generationMode, value: u8(none) }] };
  const attributes = [...commonAttributes({ name }), { type: familySettings, value: [ipv6] }];
  return {
    action: `change link ${name}`,
    type: linkMessage.set,
    flags: 0,
    body: Buffer.concat([header({}), encodeAttributes(attributes)]),
  };
}

function requestByName(type: number, verb: string, name: string): KernelRequest {
  const body = Buffer.concat([header({}), encodeAttributes(commonAttributes({ name }))]);
  return { action: `${verb} link ${name}`, type, flags: 0, body };
}

export const removeLink = (name: string): KernelRequest => requestByName(linkMessage.remove, 'remove', name);

export function getLink(name: string): KernelRequest {
  const attributes = encodeAttributes([{ type: attribute.name, value: text(name) }]);
  return {
    action: `find link ${name}`,
    type: linkMessage.get,
    flags: 0,
    body: Buffer.concat([header({}), attributes]),
  };
}

export const linkDump = { type: linkMessage.get, body: header({}) };

export const linkName = ({ body }: Message): string => findText(body, 16, attribute.name);

export const isLinkUp = ({ body }: Message): boolean => (body.readUInt32LE(8) & upFlag) !== 0;

export function parseLink(message: Message): Link {
  const { body } = message;
  const attributes = pickAttributes(body.subarray(16), knownAttributes);
  const info = decodeAttributes(attributes.get(attribute.info));
  const kind = readText(info.get(infoAttribute.kind));
  return {
    index: linkIndex(message),
    name: readText(attributes.get(attribute.name)),
    kind,
    mac: readMac(attributes.get(attribute.mac)),
    mtu: readU32(attributes.get(attribute.mtu)),
    up: isLinkUp(message),
    masterIndex: readU32(attributes.get(attribute.master)),
    peerIndex: readU32(attributes.get(attribute.link)),
    ...(kind === 'vxlan' ? { vxlan: parseVxlan(decodeAttributes(info.get(infoAttribute.data))) } : {}),
    ...(kind === 'vxlan' && isHairpinPort(info) && { hairpin: true }),
  };
}

function isHairpinPort(info: Attributes): boolean {
  return decodeAttributes(info.get(infoAttribute.slaveData)).get(portAttribute.hairpin)?.[0] === 1;
}

export const linkIndex = ({ body }: Message): number => body.readInt32LE(4);

function parseVxlan(data: Attributes): VxlanKind {
  return {
    kind: 'vxlan',
    vni: readU32(data.get(vxlanAttribute.id)),
    local: readAddress(data.get(vxlanAttribute.local) ?? data.get(vxlanAttribute.local6)),
    port: data.get(vxlanAttribute.port)?.readUInt16BE() ?? 0,
    proxy: data.get(vxlanAttribute.proxy)?.[0] === 1,
  };
}
