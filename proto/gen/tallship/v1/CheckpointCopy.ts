// @ts-nocheck
// Original file: node-steps.proto

import type { Long } from '@grpc/proto-loader';

export interface CheckpointCopyInput {
  'source'?: (string);
  /**
   * The name under which the node keeps the copy: lowercase letters, digits and `-`. Names sort by age.
   */
  'name'?: (string);
  /**
   * The services that use the source.
   */
  'services'?: (string)[];
  /**
   * If true, the source is copied however large it is, with the other data of the containers that write to it.
   */
  'isRequired'?: (boolean);
  /**
   * How long the containers that write to the source may be frozen.
   */
  'freezeTimeoutMs'?: (number | string | Long);
  /**
   * True if no container has written to the source, so that the other data of its containers is of use without it.
   */
  'isUnchanged'?: (boolean);
}

export interface CheckpointCopy {
  'source': (string);
  /**
   * The name under which the node keeps the copy: lowercase letters, digits and `-`. Names sort by age.
   */
  'name': (string);
  /**
   * The services that use the source.
   */
  'services': (string)[];
  /**
   * If true, the source is copied however large it is, with the other data of the containers that write to it.
   */
  'isRequired'?: (boolean);
  /**
   * How long the containers that write to the source may be frozen.
   */
  'freezeTimeoutMs'?: (number);
  /**
   * True if no container has written to the source, so that the other data of its containers is of use without it.
   */
  'isUnchanged'?: (boolean);
}
