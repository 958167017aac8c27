// @ts-nocheck
// Original file: dispatcher.proto

import type { PublishedPortInput as _tallship_v1_PublishedPortInput, PublishedPort as _tallship_v1_PublishedPort } from '../../tallship/v1/PublishedPort.ts';
import type { RetainedPortsInput as _tallship_v1_RetainedPortsInput, RetainedPorts as _tallship_v1_RetainedPorts } from '../../tallship/v1/RetainedPorts.ts';
import type { PortSpreadInput as _tallship_v1_PortSpreadInput, PortSpread as _tallship_v1_PortSpread } from '../../tallship/v1/PortSpread.ts';

export interface PublishedServiceInput {
  'serviceId'?: (string);
  'name'?: (string);
  /**
   * The service's published ports of mode INGRESS. Ports of mode HOST are left out.
   */
  'ports'?: (_tallship_v1_PublishedPortInput)[];
  /**
   * The nodes that run a ready task of the service, each listed once.
   */
  'nodeIds'?: (string)[];
  /**
   * The ports of the service's old tasks. Set only during an update that changes the ports.
   */
  'retained'?: (_tallship_v1_RetainedPortsInput);
  /**
   * Set for an autoscaled service. A node then spreads connections over all of the service's tasks, instead of preferring its local tasks.
   */
  'spread'?: (_tallship_v1_PortSpreadInput);
  /**
   * True if the service has an `allow-from` policy. Agents do not probe its ports, because the policy would count the probes as denials.
   */
  'hasPolicy'?: (boolean);
  /**
   * The stack that owns the service.
   */
  'stack'?: (string);
}

export interface PublishedService {
  'serviceId': (string);
  'name': (string);
  /**
   * The service's published ports of mode INGRESS. Ports of mode HOST are left out.
   */
  'ports': (_tallship_v1_PublishedPort)[];
  /**
   * The nodes that run a ready task of the service, each listed once.
   */
  'nodeIds': (string)[];
  /**
   * The ports of the service's old tasks. Set only during an update that changes the ports.
   */
  'retained'?: (_tallship_v1_RetainedPorts);
  /**
   * Set for an autoscaled service. A node then spreads connections over all of the service's tasks, instead of preferring its local tasks.
   */
  'spread'?: (_tallship_v1_PortSpread);
  /**
   * True if the service has an `allow-from` policy. Agents do not probe its ports, because the policy would count the probes as denials.
   */
  'hasPolicy'?: (boolean);
  /**
   * The stack that owns the service.
   */
  'stack'?: (string);
}
