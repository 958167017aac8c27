import type { KernelRequest, Netlink } from './socket.ts';
import { requestFlag } from './socket.ts';
import {
  addressBytes,
  decodeAttributes,
  encodeAttributes,
  familyNumber,
  familyOf,
  readAddress,
  readU32,
  splitPrefix,
  u32,
} from './wire.ts';
import type { Attribute, Message } from './wire.ts';

export interface Route {
  /** The destination in CIDR notation, such as `10.0.0.0/8`. `0.0.0.0/0` and `::/0` are the default routes. */
  readonly destination: string;
  /** The next hop's address, or empty if the destination is directly on the link. */
  readonly gateway: string;
  readonly index: number;
  /** The ID of the routing table. The main table is 254. */
  readonly table: number;
  readonly metric?: number;
  /** The size of the largest packet, if it is not the link's MTU. */
  readonly mtu?: number;
  /** The preferred source address. */
  readonly source?: string;
  /** The kernel's RTN_* number (default: unicast). */
  readonly type?: number;
  /** The kernel's RTPROT_* number, which says who added the route (default: static). */
  readonly protocol?: number;
  /** Set if other links have a route with this destination and metric. They keep it, and this link's must be removed before it is set. */
  readonly isPerLink?: boolean;
}

/** A policy routing rule: packets whose firewall mark, after masking, equals `mark` are routed by `table`. */
export interface RoutingRule {
  readonly family: 'ipv4' | 'ipv6';
  readonly priority: number;
  readonly mark: number;
  readonly mask: number;
  readonly table: number;
  /** The only source address to which the rule applies. */
  readonly from?: string;
  /** The only destination subnet to which the rule applies. */
  readonly to?: string;
  /** Set if the table's default route does not count, as with `suppress_prefixlength 0`. */
  readonly skipsDefault?: boolean;
}

export const mainTable = 254;
const routeMessage = { create: 24, remove: 25, get: 26 };
const ruleMessage = { create: 32, remove: 33, get: 34 };
const attribute = { destination: 1, link: 4, gateway: 5, priority: 6, source: 7, metrics: 8, table: 15 };
const mtuMetric = 2;
const ruleAttribute = { destination: 1, source: 2, priority: 6, mark: 10, suppressedLength: 14, table: 15, mask: 16 };
const staticProtocol = 4;
const unicast = 1;
const linkScope = 253;
/** RTNH_F_ONLINK, which makes the kernel treat the gateway as directly reachable even if no local subnet contains it. */
const onLink = 4;

function header(family: number, length: number, rest: Route & { scope: number; flags: number }): Buffer {
  const buffer = Buffer.alloc(12);
  buffer.writeUInt8(family, 0);
  buffer.writeUInt8(length, 1);
  buffer.writeUInt8(rest.table > 255 ? 0 : rest.table, 4);
  buffer.writeUInt8(rest.protocol ?? staticProtocol, 5);
  buffer.writeUInt8(rest.scope, 6);
  buffer.writeUInt8(rest.type ?? unicast, 7);
  buffer.writeUInt32LE(rest.flags, 8);
  return buffer;
}

function routeRequest(type: number, flags: number, verb: string, route: Route): KernelRequest {
  const { address, length } = splitPrefix(route.destination);
  const attributes: Attribute[] = [
    { type: attribute.table, value: u32(route.table) },
    { type: attribute.link, value: u32(route.index) },
    ...(length === 0 ? [] : [{ type: attribute.destination, value: addressBytes(address) }]),
    ...(route.gateway === '' ? [] : [{ type: attribute.gateway, value: addressBytes(route.gateway) }]),
    ...(route.metric === undefined ? [] : [{ type: attribute.priority, value: u32(route.metric) }]),
    ...(route.source === undefined ? [] : [{ type: attribute.source, value: addressBytes(route.source) }]),
    ...(route.mtu === undefined
      ? []
      : [{ type: attribute.metrics, value: [{ type: mtuMetric, value: u32(route.mtu) }] }]),
  ];
  const direct = route.gateway === '';
  const fixed = header(familyOf(address), length, {
    ...route,
    scope: direct && familyOf(address) === familyNumber.ipv4 ? linkScope : 0,
    flags: direct ? 0 : onLink,
  });
  return {
    action: `${verb} route ${route.destination}`,
    type,
    flags,
    body: Buffer.concat([fixed, encodeAttributes(attributes)]),
  };
}

export function replaceRoute(route: Route): KernelRequest {
  return routeRequest(
    routeMessage.create,
    requestFlag.create | (route.isPerLink === true ? 0 : requestFlag.replace),
    'set',
    route,
  );
}

export function removeRoute(route: Route): KernelRequest {
  return routeRequest(routeMessage.remove, 0, 'remove', route);
}

/** The dump request for IPv4 and IPv6 routes. The result includes the kernel's own local and link-local routes. */
export const routeDump = { type: routeMessage.get, body: Buffer.alloc(12) };

export function parseRoute({ body }: Message): Route & { readonly type: number; readonly protocol: number } {
  const attributes = decodeAttributes(body.subarray(12));
  const family = body.readUInt8(0);
  const length = body.readUInt8(1);
  const any = family === familyNumber.ipv6 ? '::' : '0.0.0.0';
  const mtu = readU32(decodeAttributes(attributes.get(attribute.metrics)).get(mtuMetric));
  const source = readAddress(attributes.get(attribute.source));
  return {
    destination: `${readAddress(attributes.get(attribute.destination)) || any}/${length}`,
    gateway: readAddress(attributes.get(attribute.gateway)),
    index: readU32(attributes.get(attribute.link)),
    table: readU32(attributes.get(attribute.table)) || body.readUInt8(4),
    metric: readU32(attributes.get(attribute.priority)),
    type: body.readUInt8(7),
    protocol: body.readUInt8(5),
    ...(mtu !== 0 && { mtu }),
    ...(source !== '' && { source }),
  };
}

/** The source address that the kernel would choose for a destination, or undefined without a route. Sends no packet. */
export async function sourceAddressFor(netlink: Netlink, destination: string): Promise<string | undefined> {
  const value = addressBytes(destination);
  const fixed = Buffer.alloc(12);
  fixed.set([familyOf(destination), value.length * 8]);
  const body = Buffer.concat([fixed, encodeAttributes([{ type: attribute.destination, value }])]);
  const request = { action: `find a route to ${destination}`, type: routeMessage.get, flags: 0, body };
  const reply = await netlink.ask(request).catch(() => undefined);
  return readAddress(decodeAttributes(reply?.body.subarray(12)).get(attribute.source)) || undefined;
}

function ruleRequest(type: number, flags: number, verb: string, rule: RoutingRule): KernelRequest {
  const [to, toLength = 0] = rule.to?.split('/') ?? [];
  const attributes: Attribute[] = [
    ...(to === undefined ? [] : [{ type: ruleAttribute.destination, value: addressBytes(to) }]),
    { type: ruleAttribute.priority, value: u32(rule.priority) },
    { type: ruleAttribute.mark, value: u32(rule.mark) },
    { type: ruleAttribute.mask, value: u32(rule.mask) },
    { type: ruleAttribute.table, value: u32(rule.table) },
    ...(rule.from === undefined ? [] : [{ type: ruleAttribute.source, value: addressBytes(rule.from) }]),
    ...(rule.skipsDefault === true ? [{ type: ruleAttribute.suppressedLength, value: u32(0) }] : []),
  ];
  const fixed = Buffer.alloc(12);
  const lookUpTable = 1;
  fixed.writeUInt8(familyNumber[rule.family], 0);
  fixed.writeUInt8(Number(toLength), 1);
  if (rule.from !== undefined) fixed.writeUInt8(8 * addressBytes(rule.from).length, 2);
  fixed.writeUInt8(lookUpTable, 7);
  return {
    action: `${verb} ${rule.family} routing rule ${rule.priority}`,
    type,
    flags,
    body: Buffer.concat([fixed, encodeAttributes(attributes)]),
  };
}

export function addRule(rule: RoutingRule): KernelRequest {
  return ruleRequest(ruleMessage.create, requestFlag.create | requestFlag.exclusive, 'add', rule);
}

export function removeRule(rule: RoutingRule): KernelRequest {
  return ruleRequest(ruleMessage.remove, 0, 'remove', rule);
}

export const ruleDump = { type: ruleMessage.get, body: Buffer.alloc(12) };

export function parseRule({ body }: Message): RoutingRule {
  const attributes = decodeAttributes(body.subarray(12));
  const from = readAddress(attributes.get(ruleAttribute.source));
  const to = readAddress(attributes.get(ruleAttribute.destination));
  const suppressed = attributes.get(ruleAttribute.suppressedLength);
  return {
    family: body.readUInt8(0) === familyNumber.ipv6 ? 'ipv6' : 'ipv4',
    priority: readU32(attributes.get(ruleAttribute.priority)),
    mark: readU32(attributes.get(ruleAttribute.mark)),
    mask: readU32(attributes.get(ruleAttribute.mask)),
    table: readU32(attributes.get(ruleAttribute.table)) || body.readUInt8(4),
    ...(from !== '' && { from }),
    ...(to !== '' && { to: `${to}/${body.readUInt8(1)}` }),
    ...(suppressed !== undefined && readU32(suppressed) === 0 && { skipsDefault: true }),
  };
}
