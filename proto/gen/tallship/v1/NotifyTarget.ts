// @ts-nocheck
// Original file: notifications.proto

import type { NotifyTargetSpecInput as _tallship_v1_NotifyTargetSpecInput, NotifyTargetSpec as _tallship_v1_NotifyTargetSpec } from '../../tallship/v1/NotifyTargetSpec.ts';
import type { NotificationInput as _tallship_v1_NotificationInput, Notification as _tallship_v1_Notification } from '../../tallship/v1/Notification.ts';
import type { SetAsideMessageInput as _tallship_v1_SetAsideMessageInput, SetAsideMessage as _tallship_v1_SetAsideMessage } from '../../tallship/v1/SetAsideMessage.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A notification target as a stored object. Its ID is the target's name.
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
   * The number of messages that were lost because the queue was full.
   */
  'dropped'?: (number);
  'deliveredAtMs'?: (number | string | Long);
  /**
   * Why the latest delivery attempt failed. The text contains no part of the URL, which is a secret.
   */
  'error'?: (string);
  /**
   * The messages that the target refused, oldest first. They are out of the queue, so that they hold back no others.
   */
  'setAside'?: (_tallship_v1_SetAsideMessageInput)[];
  /**
   * When the messages in `set_aside` are sent again.
   */
  'retryAtMs'?: (number | string | Long);
}

/**
 * A notification target as a stored object. Its ID is the target's name.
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
   * The number of messages that were lost because the queue was full.
   */
  'dropped': (number);
  'deliveredAtMs': (number);
  /**
   * Why the latest delivery attempt failed. The text contains no part of the URL, which is a secret.
   */
  'error': (string);
  /**
   * The messages that the target refused, oldest first. They are out of the queue, so that they hold back no others.
   */
  'setAside': (_tallship_v1_SetAsideMessage)[];
  /**
   * When the messages in `set_aside` are sent again.
   */
  'retryAtMs'?: (number);
}
