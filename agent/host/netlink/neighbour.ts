import type { KernelRequest } from './socket.ts';
import { requestFlag } from './socket.ts';
import {
  addressBytes,
  decodeAttributes,
  encodeAttributes,
  familyNumber,
  familyOf,
  macBytes,
  readAddress,
  readMac,
  readU32,
  u32,
} from './wire.ts';
import type { Attribute, Message } from './wire.ts';

/** A static ARP or NDP entry. */
export interface Neighbour {
  readonly index: number;
  readonly address: string;
  readonly mac: string;
}

/** An FDB entry of a VXLAN device: frames for `mac` go through the tunnel to `vtep`. */
export interface ForwardingEntry {
  readonly index: number;
  readonly mac: string;
  readonly vtep: string;
  /** The VNI under which the frames are sent, if it is not the device's own. */
  readonly vni?: number;
}

/** The MAC address of a VXLAN device's default FDB entries. Each of their VTEPs gets a copy of every frame that has no entry of its own. */
export const floodMac = '00:00:00:00:00:00';

const neighbourMessage = { create: 28, remove: 29, get: 30 };
const attribute = { destination: 1, mac: 2, vni: 7, link: 8 };
/** NUD_PERMANENT, the state of an entry that the kernel neither expires nor probes. */
const permanentState = 0x80;
const ownDevice = 2;

/** struct ndmsg. */
function header(family: number, index: number, rest: { state?: number; flags?: number } = {}): Buffer {
  const buffer = Buffer.alloc(12);
  buffer.writeUInt8(family, 0);
  buffer.writeInt32LE(index, 4);
  buffer.writeUInt16LE(rest.state ?? 0, 8);
  buffer.writeUInt8(rest.flags ?? 0, 10);
  return buffer;
}

const destinationOf = (address: string): Attribute => ({ type: attribute.destination, value: addressBytes(address) });
const macOf = (mac: string): Attribute => ({ type: attribute.mac, value: macBytes(mac) });

function request(verb: 'set' | 'remove', what: string, fixed: Buffer, attributes: readonly Attribute[]): KernelRequest {
  return {
    action: `${verb} ${what}`,
    type: verb === 'set' ? neighbourMessage.create : neighbourMessage.remove,
    flags: verb === 'set' ? requestFlag.create | requestFlag.replace : 0,
    body: Buffer.concat([fixed, encodeAttributes(attributes)]),
  };
}

export function replaceNeighbour({ index, address, mac }: Neighbour): KernelRequest {
  const fixed = header(familyOf(address), index, { state: permanentState });
  return request('set', `neighbour ${address}`, fixed, [destinationOf(address), macOf(mac)]);
}

export function removeNeighbour({ index, address }: Omit<Neighbour, 'mac'>): KernelRequest {
  return request('remove', `neighbour ${address}`, header(familyOf(address), index), [destinationOf(address)]);
}

/**
 * Sets the FDB entry of a MAC address. The request replaces the entry, because one with two VTEPs would also send every frame to the stale
 * VTEP. Only `floodMac` has an entry for each VTEP.
 */
export function replaceForwarding({ index, mac, vtep, vni }: ForwardingEntry): KernelRequest {
  const fixed = header(familyNumber.bridge, index, { state: permanentState, flags: ownDevice });
  const otherVni = vni === undefined ? [] : [{ type: attribute.vni, value: u32(vni) }];
  const set = request('set', `FDB entry ${mac} to ${vtep}`, fixed, [macOf(mac), destinationOf(vtep), ...otherVni]);
  return mac === floodMac ? { ...set, flags: requestFlag.create | requestFlag.append } : set;
}

export function removeForwarding({ index, mac, vtep }: ForwardingEntry): KernelRequest {
  const attributes = [macOf(mac), ...(mac === floodMac ? [destinationOf(vtep)] : [])];
  return request('remove', `FDB entry ${mac}`, header(familyNumber.bridge, index, { flags: ownDevice }), attributes);
}

/** The dump request for the IPv4 and IPv6 neighbour entries of one link. */
export function neighbourDump(index: number): { readonly type: number; readonly body: Buffer } {
  const filter = encodeAttributes([{ type: attribute.link, value: u32(index) }]);
  return { type: neighbourMessage.get, body: Buffer.concat([header(familyNumber.any, 0), filter]) };
}

/** Forwarding entries of one VXLAN device or bridge port. */
export function forwardingDump(index: number): { readonly type: number; readonly body: Buffer } {
  return { type: neighbourMessage.get, body: header(familyNumber.bridge, index) };
}

/** The state and family of a neighbour message, which distinguish the agent's permanent entries from entries that the kernel learned. */
export interface NeighbourNotice {
  readonly permanent: boolean;
  readonly bridge: boolean;
}

export function neighbourNotice({ body }: Message): NeighbourNotice {
  return {
    permanent: (body.readUInt16LE(8) & permanentState) !== 0,
    bridge: body.readUInt8(0) === familyNumber.bridge,
  };
}

export function parseNeighbour(message: Message): Neighbour & { readonly permanent: boolean } {
  const attributes = decodeAttributes(message.body.subarray(12));
  return {
    index: message.body.readInt32LE(4),
    address: readAddress(attributes.get(attribute.destination)),
    mac: readMac(attributes.get(attribute.mac)),
    permanent: neighbourNotice(message).permanent,
  };
}

/** Parses an FDB entry. `vtep` is empty for the entries of a bridge, which name a port and no tunnel. */
export function parseForwarding({ body }: Message): ForwardingEntry {
  const attributes = decodeAttributes(body.subarray(12));
  return {
    index: body.readInt32LE(4),
    mac: readMac(attributes.get(attribute.mac)),
    vtep: readAddress(attributes.get(attribute.destination)),
    ...(attributes.has(attribute.vni) && { vni: readU32(attributes.get(attribute.vni)) }),
  };
}
