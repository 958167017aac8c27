// @ts-nocheck
// Original file: notifications.proto

import type { NotificationInput as _tallship_v1_NotificationInput, Notification as _tallship_v1_Notification } from '../../tallship/v1/Notification.ts';
import type { AnnouncementsInput as _tallship_v1_AnnouncementsInput, Announcements as _tallship_v1_Announcements } from '../../tallship/v1/Announcements.ts';
import type { EpisodeInput as _tallship_v1_EpisodeInput, Episode as _tallship_v1_Episode } from '../../tallship/v1/Episode.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A problem, stored from its start to its end. Its ID is `KIND/SUBJECT`. The problems of one incident share `start.problem_id`.
 */
export interface ProblemInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  /**
   * The notification that announced the problem's start.
   */
  'start'?: (_tallship_v1_NotificationInput);
  /**
   * Set for a problem that is a single event, such as a failover. It distinguishes that event from the subject's next one.
   */
  'occurrence'?: (string);
  /**
   * True if no message about the problem's end is due. A single event that has ended stays stored like this, so that it is not reported
   * again, and so does a problem that was acknowledged before its start was announced. In an incident, only one problem lacks this.
   */
  'hasEnded'?: (boolean);
  /**
   * Set if the user has acknowledged the problem. It says how bad the problem was then, because a worse one is listed again.
   */
  'acknowledgedWeight'?: (number);
  /**
   * True while the fault is over and its entry has left the list, but the targets have not been told of the end yet.
   */
  'hasLeft'?: (boolean);
  /**
   * When the entry last returned to the list after it had left. Any leader counts the entry's age from this time.
   */
  'returnedAtMs'?: (number | string | Long);
  /**
   * Takes the place of `level` in format version 5.
   */
  'announced'?: (_tallship_v1_AnnouncementsInput);
  /**
   * How severe the problem has been at worst. For the problem that owes an incident's ending, how severe the incident was said to be.
   */
  'level'?: (number);
  /**
   * The parts of the subject that were failing when the problem was stored, such as routes.
   */
  'parts'?: (string)[];
  'episode'?: (_tallship_v1_EpisodeInput);
}

/**
 * A problem, stored from its start to its end. Its ID is `KIND/SUBJECT`. The problems of one incident share `start.problem_id`.
 */
export interface Problem {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  /**
   * The notification that announced the problem's start.
   */
  'start': (_tallship_v1_Notification);
  /**
   * Set for a problem that is a single event, such as a failover. It distinguishes that event from the subject's next one.
   */
  'occurrence': (string);
  /**
   * True if no message about the problem's end is due. A single event that has ended stays stored like this, so that it is not reported
   * again, and so does a problem that was acknowledged before its start was announced. In an incident, only one problem lacks this.
   */
  'hasEnded': (boolean);
  /**
   * Set if the user has acknowledged the problem. It says how bad the problem was then, because a worse one is listed again.
   */
  'acknowledgedWeight'?: (number);
  /**
   * True while the fault is over and its entry has left the list, but the targets have not been told of the end yet.
   */
  'hasLeft'?: (boolean);
  /**
   * When the entry last returned to the list after it had left. Any leader counts the entry's age from this time.
   */
  'returnedAtMs'?: (number);
  /**
   * Takes the place of `level` in format version 5.
   */
  'announced'?: (_tallship_v1_Announcements);
  /**
   * How severe the problem has been at worst. For the problem that owes an incident's ending, how severe the incident was said to be.
   */
  'level'?: (number);
  /**
   * The parts of the subject that were failing when the problem was stored, such as routes.
   */
  'parts': (string)[];
  'episode'?: (_tallship_v1_Episode);
}
