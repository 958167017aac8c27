import type { KernelRequest } from './socket.ts';
import { requestFlag } from './socket.ts';
import {
  addressBytes,
  decodeAttributes,
  encodeAttributes,
  familyNumber,
  familyOf,
  readAddress,
  readText,
  splitPrefix,
  text,
  u32,
} from './wire.ts';
import type { Attribute, Message } from './wire.ts';

/** An address of a link, with prefix length: `10.0.0.1/24`. */
export interface LinkAddress {
  readonly index: number;
  readonly address: string;
}

const addressMessage = { create: 20, remove: 21, get: 22 };
const attribute = { address: 1, local: 2, label: 3, broadcast: 4, lifetimes: 6, flags: 8 };
/**
 * IFA_F_NODAD, which turns off IPv6 duplicate address detection. The IP allocator prevents duplicates, and detection would delay a
 * container's start by a second.
 */
const noDuplicateDetection = 2;
const deprecated = 0x20;
const permanent = 0x80;
const noPrefixRoute = 0x200;
const hostScope = 254;

/** The address label that marks a floating IPv4 address. IPv6 addresses cannot have labels. */
export const floatingLabel = 'ts-floating';

/** struct ifaddrmsg. */
function header(family: number, length: number, index: number): Buffer {
  const buffer = Buffer.alloc(8);
  buffer.writeUInt8(family, 0);
  buffer.writeUInt8(length, 1);
  buffer.writeUInt32LE(index, 4);
  return buffer;
}

/** The broadcast address of an IPv4 subnet, which programs read from the interface. A subnet of one or two addresses has none. */
function broadcastOf(address: Uint8Array, prefixLength: number): Attribute[] {
  if (address.length !== 4 || prefixLength > 30) return [];
  const value = Buffer.from(address);
  value.writeInt32BE(value.readInt32BE() | (-1 >>> prefixLength));
  return [{ type: attribute.broadcast, value }];
}

function addressRequest(type: number, flags: number, verb: string, { index, address }: LinkAddress): KernelRequest {
  const prefix = splitPrefix(address);
  const bytes = addressBytes(prefix.address);
  const attributes: Attribute[] = [
    { type: attribute.local, value: bytes },
    { type: attribute.address, value: bytes },
  ];
  if (type === addressMessage.create)
    attributes.push({ type: attribute.flags, value: u32(noDuplicateDetection) }, ...broadcastOf(bytes, prefix.length));
  return {
    action: `${verb} address ${address}`,
    type,
    flags,
    body: Buffer.concat([header(familyOf(prefix.address), prefix.length, index), encodeAttributes(attributes)]),
  };
}

export function addAddress(address: LinkAddress): KernelRequest {
  return addressRequest(addressMessage.create, requestFlag.create | requestFlag.replace, 'add', address);
}

/**
 * Adds or renews a floating address, which the kernel removes after `lifetimeSeconds`. The kernel never chooses it as a source address,
 * because the address has host scope in IPv4 and is deprecated in IPv6.
 */
export function leaseFloatingAddress(index: number, address: string, lifetimeSeconds: number): KernelRequest {
  const bytes = addressBytes(address);
  const head = header(familyOf(address), bytes.length * 8, index);
  const isIpv4 = bytes.length === 4;
  if (isIpv4) head.writeUInt8(hostScope, 3);
  const attributes: Attribute[] = [
    { type: attribute.local, value: bytes },
    { type: attribute.address, value: bytes },
    { type: attribute.flags, value: u32(noDuplicateDetection | noPrefixRoute) },
    // struct ifa_cacheinfo
    { type: attribute.lifetimes, value: Buffer.concat([0, lifetimeSeconds, 0, 0].map(u32)) },
    ...(isIpv4 ? [{ type: attribute.label, value: text(floatingLabel) }] : []),
  ];
  return {
    action: `add address ${address}`,
    type: addressMessage.create,
    flags: requestFlag.create | requestFlag.replace,
    body: Buffer.concat([head, encodeAttributes(attributes)]),
  };
}

export function isFloatingIpv6(prefixLength: number, flags: number): boolean {
  const marks = noDuplicateDetection | deprecated;
  return prefixLength === 128 && (flags & (marks | permanent)) === marks;
}

/** Whether a message is about an address that `leaseFloatingAddress` has added. */
export function isFloatingAddress({ type, body }: Message): boolean {
  if (type !== addressMessage.create && type !== addressMessage.remove) return false;
  return body.readUInt8(0) === familyNumber.ipv6
    ? isFloatingIpv6(body.readUInt8(1), body.readUInt8(2))
    : readText(decodeAttributes(body.subarray(8)).get(attribute.label)) === floatingLabel;
}

export function removeAddress(address: LinkAddress): KernelRequest {
  return addressRequest(addressMessage.remove, 0, 'remove', address);
}

export const addressDump = { type: addressMessage.get, body: header(familyNumber.any, 0, 0) };

export function parseAddress({ body }: Message): LinkAddress {
  const attributes = decodeAttributes(body.subarray(8));
  const bytes = attributes.get(attribute.local) ?? attributes.get(attribute.address);
  return { index: body.readUInt32LE(4), address: `${readAddress(bytes)}/${body.readUInt8(1)}` };
}
