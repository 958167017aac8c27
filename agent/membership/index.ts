export { Membership, type InitOptions, type JoinOptions, type MembershipOptions } from './membership.ts';
export type { Member } from './local-node.ts';
export { hasNatsServer } from './nats-server.ts';
