// @ts-nocheck
// Original file: specs.proto

import type { GenericResourceInput as _tallship_v1_GenericResourceInput, GenericResource as _tallship_v1_GenericResource } from '../../tallship/v1/GenericResource.ts';
import type { Long } from '@grpc/proto-loader';

export interface ResourcesInput {
  'nanoCpus'?: (number | string | Long);
  'memoryBytes'?: (number | string | Long);
  /**
   * Only as a limit; 0: none.
   */
  'pids'?: (number);
  /**
   * Only as limits: what a task receives and sends over all of its networks. Absent: none.
   */
  'inboundBitsPerSecond'?: (number | string | Long);
  'outboundBitsPerSecond'?: (number | string | Long);
  /**
   * What a node offers or a task reserves. Not valid as a limit.
   */
  'generic'?: (_tallship_v1_GenericResourceInput)[];
}

export interface Resources {
  'nanoCpus': (number);
  'memoryBytes': (number);
  /**
   * Only as a limit; 0: none.
   */
  'pids': (number);
  /**
   * Only as limits: what a task receives and sends over all of its networks. Absent: none.
   */
  'inboundBitsPerSecond'?: (number);
  'outboundBitsPerSecond'?: (number);
  /**
   * What a node offers or a task reserves. Not valid as a limit.
   */
  'generic': (_tallship_v1_GenericResource)[];
}
