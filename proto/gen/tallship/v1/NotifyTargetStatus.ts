// @ts-nocheck
// Original file: notifications.proto

import type { SetAsideMessageInput as _tallship_v1_SetAsideMessageInput, SetAsideMessage as _tallship_v1_SetAsideMessage } from '../../tallship/v1/SetAsideMessage.ts';
import type { Long } from '@grpc/proto-loader';

export interface NotifyTargetStatusInput {
  'name'?: (string);
  'type'?: (string);
  /**
   * The host and port of the target's URL. Empty for a read-only credential.
   */
  'host'?: (string);
  'intervalMs'?: (number);
  'queued'?: (number);
  'dropped'?: (number);
  'deliveredAtMs'?: (number | string | Long);
  'error'?: (string);
  /**
   * Whether the target is told of risks as well as problems.
   */
  'risks'?: (boolean);
  'setAside'?: (_tallship_v1_SetAsideMessageInput)[];
}

export interface NotifyTargetStatus {
  'name': (string);
  'type': (string);
  /**
   * The host and port of the target's URL. Empty for a read-only credential.
   */
  'host': (string);
  'intervalMs': (number);
  'queued': (number);
  'dropped': (number);
  'deliveredAtMs': (number);
  'error': (string);
  /**
   * Whether the target is told of risks as well as problems.
   */
  'risks'?: (boolean);
  'setAside': (_tallship_v1_SetAsideMessage)[];
}
