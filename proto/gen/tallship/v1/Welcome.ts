// @ts-nocheck
// Original file: dispatcher.proto


export interface WelcomeInput {
  'heartbeatPeriodMs'?: (number);
  'clusterId'?: (string);
  /**
   * `host:port` of every manager's nats-server.
   */
  'busAddresses'?: (string)[];
}

export interface Welcome {
  'heartbeatPeriodMs': (number);
  'clusterId': (string);
  /**
   * `host:port` of every manager's nats-server.
   */
  'busAddresses': (string)[];
}
