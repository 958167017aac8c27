// @ts-nocheck
// Original file: floating-ip.proto

import type { FloatingIpSpecInput as _tallship_v1_FloatingIpSpecInput, FloatingIpSpec as _tallship_v1_FloatingIpSpec } from '../../tallship/v1/FloatingIpSpec.ts';
import type { Long } from '@grpc/proto-loader';

export interface FloatingIpStatusInput {
  'address'?: (string);
  'spec'?: (_tallship_v1_FloatingIpSpecInput);
  /**
   * `active`, `starting`, `releasing` or `unassigned`.
   */
  'state'?: (string);
  /**
   * The holder's hostname.
   */
  'node'?: (string);
  'sinceMs'?: (number | string | Long);
  /**
   * The other nodes that can hold it now.
   */
  'standbys'?: (string)[];
  /**
   * Why the remaining ingress nodes cannot, by hostname.
   */
  'obstacles'?: ({[key: string]: string});
  'hookError'?: (string);
}

export interface FloatingIpStatus {
  'address': (string);
  'spec': (_tallship_v1_FloatingIpSpec);
  /**
   * `active`, `starting`, `releasing` or `unassigned`.
   */
  'state': (string);
  /**
   * The holder's hostname.
   */
  'node': (string);
  'sinceMs': (number);
  /**
   * The other nodes that can hold it now.
   */
  'standbys': (string)[];
  /**
   * Why the remaining ingress nodes cannot, by hostname.
   */
  'obstacles': ({[key: string]: string});
  'hookError': (string);
}
