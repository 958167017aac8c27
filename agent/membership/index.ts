export { Membership, type InitOptions, type JoinOptions, type Member, type MembershipOptions } from './membership.ts';
export { hasNatsServer } from './nats-server.ts';
