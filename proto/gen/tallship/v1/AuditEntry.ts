// @ts-nocheck
// Original file: audit.proto

import type { Long } from '@grpc/proto-loader';

export interface AuditEntryInput {
  /**
   * Sorts by time.
   */
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  /**
   * By the clock of the manager that the client connected to.
   */
  'atMs'?: (number | string | Long);
  'actor'?: (string);
  /**
   * Such as `deploy`, `update service` or `exec`.
   */
  'action'?: (string);
  'stack'?: (string);
  /**
   * Names only.
   */
  'object'?: (string);
  /**
   * `ok`, `refused`, `failed`, or `unknown` if the response was lost.
   */
  'outcome'?: (string);
  /**
   * The message of a refusal. Of a failure only the error code, because its message may quote the request.
   */
  'reason'?: (string);
}

export interface AuditEntry {
  /**
   * Sorts by time.
   */
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  /**
   * By the clock of the manager that the client connected to.
   */
  'atMs': (number);
  'actor': (string);
  /**
   * Such as `deploy`, `update service` or `exec`.
   */
  'action': (string);
  'stack': (string);
  /**
   * Names only.
   */
  'object': (string);
  /**
   * `ok`, `refused`, `failed`, or `unknown` if the response was lost.
   */
  'outcome': (string);
  /**
   * The message of a refusal. Of a failure only the error code, because its message may quote the request.
   */
  'reason': (string);
}
