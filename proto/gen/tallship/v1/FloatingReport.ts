// @ts-nocheck
// Original file: floating-ip.proto

import type { Long } from '@grpc/proto-loader';

export interface FloatingReportInput {
  'address'?: (string);
  /**
   * Tells the object from an earlier one with the same address.
   */
  'createdAtMs'?: (number | string | Long);
  /**
   * Why the node cannot hold the address.
   */
  'obstacle'?: (string);
  /**
   * Why the node's proxy does not serve.
   */
  'proxyError'?: (string);
  /**
   * The lease that the kernel's state follows.
   */
  'leaseId'?: (string);
  'ready'?: (boolean);
  'hookError'?: (string);
}

export interface FloatingReport {
  'address': (string);
  /**
   * Tells the object from an earlier one with the same address.
   */
  'createdAtMs': (number);
  /**
   * Why the node cannot hold the address.
   */
  'obstacle': (string);
  /**
   * Why the node's proxy does not serve.
   */
  'proxyError': (string);
  /**
   * The lease that the kernel's state follows.
   */
  'leaseId': (string);
  'ready': (boolean);
  'hookError': (string);
}
