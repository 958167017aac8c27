/** Links, addresses, routes and nftables over netlink. Requests are plain data, which a `Netlink` socket sends. */
export { askInline, Netlink } from './socket.ts';
export { NetlinkNotifications, multicastGroup } from './notifications.ts';
export type { KernelRequest, NetlinkProtocol } from './socket.ts';
export {
  changeLink,
  changePort,
  createLink,
  disableSnooping,
  getLink,
  isLinkUp,
  linkDump,
  linkIndex,
  linkName,
  omitLinkLocalAddress,
  parseLink,
  removeLink,
} from './link.ts';
export type { Link, LinkChange, LinkKind, NewLink, PortChange, VethPeer, VxlanKind } from './link.ts';
export { limitEgressRate } from './queue.ts';
export { addFilterHooks, addRedirect, dropFrames, filterDump, removeFilterHooks, removeFilters } from './redirect.ts';
export type { FramePattern } from './redirect.ts';
export {
  addAddress,
  addressDump,
  isFloatingAddress,
  leaseFloatingAddress,
  parseAddress,
  removeAddress,
} from './address.ts';
export type { LinkAddress } from './address.ts';
export {
  addRule,
  mainTable,
  parseRoute,
  parseRule,
  removeRoute,
  removeRule,
  replaceRoute,
  routeDump,
  ruleDump,
  sourceAddressFor,
} from './route.ts';
export type { Route, RoutingRule } from './route.ts';
export {
  floodMac,
  forwardingDump,
  neighbourDump,
  neighbourNotice,
  parseForwarding,
  parseNeighbour,
  removeForwarding,
  removeNeighbour,
  replaceForwarding,
  replaceNeighbour,
} from './neighbour.ts';
export type { ForwardingEntry, Neighbour } from './neighbour.ts';
export type { Message } from './wire.ts';
export { addressBytes, macBytes, readAddress } from './wire.ts';
export { listenToTraces, type TraceEvent } from './nftrace.ts';
export * from './nftables.ts';
export {
  deleteConntrackEntries,
  listUnansweredConnections,
  readConntrackEntries,
  readUdpEntries,
} from './conntrack.ts';
export type { ConntrackEntry } from './conntrack.ts';
export { abortConnections, abortSockets, keyOfEnds, listConnections, listeningSockets } from './tcp-sockets.ts';
export type { ListeningSocket, SocketEnds, TcpSocket } from './tcp-sockets.ts';
export * from './nft-counters.ts';
export * from './nft-headers.ts';
