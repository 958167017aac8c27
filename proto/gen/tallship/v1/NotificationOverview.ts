// @ts-nocheck
// Original file: notifications.proto

import type { NotifyTargetStatusInput as _tallship_v1_NotifyTargetStatusInput, NotifyTargetStatus as _tallship_v1_NotifyTargetStatus } from '../../tallship/v1/NotifyTargetStatus.ts';
import type { NotificationInput as _tallship_v1_NotificationInput, Notification as _tallship_v1_Notification } from '../../tallship/v1/Notification.ts';

export interface NotificationOverviewInput {
  'targets'?: (_tallship_v1_NotifyTargetStatusInput)[];
  /**
   * The first message of each open problem, oldest first.
   */
  'problems'?: (_tallship_v1_NotificationInput)[];
}

export interface NotificationOverview {
  'targets': (_tallship_v1_NotifyTargetStatus)[];
  /**
   * The first message of each open problem, oldest first.
   */
  'problems': (_tallship_v1_Notification)[];
}
