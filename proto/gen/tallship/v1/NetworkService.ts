// @ts-nocheck
// Original file: dispatcher.proto

import type { EndpointModeInput as _tallship_v1_EndpointModeInput, EndpointMode as _tallship_v1_EndpointMode } from '../../tallship/v1/EndpointMode.ts';
import type { ComposeIdentityInput as _tallship_v1_ComposeIdentityInput, ComposeIdentity as _tallship_v1_ComposeIdentity } from '../../tallship/v1/ComposeIdentity.ts';

export interface NetworkServiceInput {
  'id'?: (string);
  'name'?: (string);
  'aliases'?: (string)[];
  'mode'?: (_tallship_v1_EndpointModeInput);
  /**
   * The service's virtual IP addresses. They are empty with the endpoint mode DNSRR, and on a macvlan network.
   */
  'ipv4'?: (string);
  'ipv6'?: (string);
  'stack'?: (string);
  /**
   * Set if the service's names and addresses follow Compose.
   */
  'compose'?: (_tallship_v1_ComposeIdentityInput);
}

export interface NetworkService {
  'id': (string);
  'name': (string);
  'aliases': (string)[];
  'mode': (_tallship_v1_EndpointMode);
  /**
   * The service's virtual IP addresses. They are empty with the endpoint mode DNSRR, and on a macvlan network.
   */
  'ipv4': (string);
  'ipv6': (string);
  'stack'?: (string);
  /**
   * Set if the service's names and addresses follow Compose.
   */
  'compose'?: (_tallship_v1_ComposeIdentity);
}
