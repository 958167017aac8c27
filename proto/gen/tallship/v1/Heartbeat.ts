// @ts-nocheck
// Original file: dispatcher.proto

import type { NetworkVersionInput as _tallship_v1_NetworkVersionInput, NetworkVersion as _tallship_v1_NetworkVersion } from '../../tallship/v1/NetworkVersion.ts';

export interface HeartbeatInput {
  /**
   * Network versions programmed in this host's kernel. Address reuse and connection draining wait for them.
   * `mesh` stands for the published ports, `ingress` for the proxy's configuration, and `ingress-drained` for the newest
   * configuration whose removed servers have no requests left.
   */
  'networks'?: (_tallship_v1_NetworkVersionInput)[];
}

export interface Heartbeat {
  /**
   * Network versions programmed in this host's kernel. Address reuse and connection draining wait for them.
   * `mesh` stands for the published ports, `ingress` for the proxy's configuration, and `ingress-drained` for the newest
   * configuration whose removed servers have no requests left.
   */
  'networks': (_tallship_v1_NetworkVersion)[];
}
