// @ts-nocheck
// Original file: notifications.proto

import type { NotificationInput as _tallship_v1_NotificationInput, Notification as _tallship_v1_Notification } from '../../tallship/v1/Notification.ts';
import type { Long } from '@grpc/proto-loader';

export interface SetAsideMessageInput {
  'message'?: (_tallship_v1_NotificationInput);
  /**
   * The target's response to the message.
   */
  'error'?: (string);
  /**
   * When the message was set aside.
   */
  'atMs'?: (number | string | Long);
}

export interface SetAsideMessage {
  'message': (_tallship_v1_Notification);
  /**
   * The target's response to the message.
   */
  'error': (string);
  /**
   * When the message was set aside.
   */
  'atMs': (number);
}
