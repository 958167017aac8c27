// @ts-nocheck
// Original file: notifications.proto

import type { NotifyTargetSpecInput as _tallship_v1_NotifyTargetSpecInput, NotifyTargetSpec as _tallship_v1_NotifyTargetSpec } from '../../tallship/v1/NotifyTargetSpec.ts';
import type { NotificationInput as _tallship_v1_NotificationInput, Notification as _tallship_v1_Notification } from '../../tallship/v1/Notification.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * Stored. Its ID is its name.
 */
export interface NotifyTargetInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'spec'?: (_tallship_v1_NotifyTargetSpecInput);
  /**
   * Undelivered messages, oldest first.
   */
  'queue'?: (_tallship_v1_NotificationInput)[];
  /**
   * Messages that a full queue has lost.
   */
  'dropped'?: (number);
  'deliveredAtMs'?: (number | string | Long);
  /**
   * Why the latest attempt failed. It has no part of the URL.
   */
  'error'?: (string);
}

/**
 * Stored. Its ID is its name.
 */
export interface NotifyTarget {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'spec': (_tallship_v1_NotifyTargetSpec);
  /**
   * Undelivered messages, oldest first.
   */
  'queue': (_tallship_v1_Notification)[];
  /**
   * Messages that a full queue has lost.
   */
  'dropped': (number);
  'deliveredAtMs': (number);
  /**
   * Why the latest attempt failed. It has no part of the URL.
   */
  'error': (string);
}
