export { Membership, type InitOptions, type JoinOptions, type MembershipOptions } from './membership.ts';
export { readOrCreateId } from './identity-store.ts';
export type { Member } from './local-node.ts';
export { hasNatsServer } from './nats-server.ts';
export { endOrphan } from './manager-process.ts';
