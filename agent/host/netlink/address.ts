import type { KernelRequest } from './socket.ts';
import { requestFlag } from './socket.ts';
import {
  addressBytes,
  decodeAttributes,
  encodeAttributes,
  familyNumber,
  familyOf,
  readAddress,
  splitPrefix,
  u32,
} from './wire.ts';
import type { Attribute, Message } from './wire.ts';

/** An address of a link, with prefix length: `10.0.0.1/24`. */
export interface LinkAddress {
  readonly index: number;
  readonly address: string;
}

const addressMessage = { create: 20, remove: 21, get: 22 };
const attribute = { address: 1, local: 2, broadcast: 4, flags: 8 };
/** IFA_F_NODAD. The allocator prevents duplicates, and detection would delay a container's start by a second. */
const noDuplicateDetection = 2;

/** struct ifaddrmsg. */
function header(family: number, length: number, index: number): Buffer {
  const buffer = Buffer.alloc(8);
  buffer.writeUInt8(family, 0);
  buffer.writeUInt8(length, 1);
  buffer.writeUInt32LE(index, 4);
  return buffer;
}

function addressRequest(type: number, flags: number, verb: string, { index, address }: LinkAddress): KernelRequest {
  const prefix = splitPrefix(address);
  const bytes = addressBytes(prefix.address);
  const attributes: Attribute[] = [
    { type: attribute.local, value: bytes },
    { type: attribute.address, value: bytes },
  ];
  if (type === addressMessage.create) attributes.push({ type: attribute.flags, value: u32(noDuplicateDetection) });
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

export function removeAddress(address: LinkAddress): KernelRequest {
  return addressRequest(addressMessage.remove, 0, 'remove', address);
}

export const addressDump = { type: addressMessage.get, body: header(familyNumber.any, 0, 0) };

export function parseAddress({ body }: Message): LinkAddress {
  const attributes = decodeAttributes(body.subarray(8));
  const bytes = attributes.get(attribute.local) ?? attributes.get(attribute.address);
  return { index: body.readUInt32LE(4), address: `${readAddress(bytes)}/${body.readUInt8(1)}` };
}
