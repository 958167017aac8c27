// @ts-nocheck
// Original file: policy.proto

export const PolicyPeerKind = {
  /**
   * The service's tasks and one-off jobs, over an overlay network.
   */
  PEER_SERVICE: 'PEER_SERVICE',
  /**
   * Any address in the subnet, on an overlay network or outside.
   */
  PEER_SUBNET: 'PEER_SUBNET',
  /**
   * Whatever is not reached over an overlay network: outbound traffic, and the clients of published ports.
   */
  PEER_EXTERNAL: 'PEER_EXTERNAL',
  PEER_ANY: 'PEER_ANY',
} as const;

export type PolicyPeerKindInput =
  /**
   * The service's tasks and one-off jobs, over an overlay network.
   */
  | 'PEER_SERVICE'
  | 0
  /**
   * Any address in the subnet, on an overlay network or outside.
   */
  | 'PEER_SUBNET'
  | 1
  /**
   * Whatever is not reached over an overlay network: outbound traffic, and the clients of published ports.
   */
  | 'PEER_EXTERNAL'
  | 2
  | 'PEER_ANY'
  | 3

export type PolicyPeerKind = typeof PolicyPeerKind[keyof typeof PolicyPeerKind]
