// @ts-nocheck
// Original file: notifications.proto


export interface AnnouncementsInput {
  /**
   * The highest level at which a problem was announced, by the ID of its root cause. An empty ID stands for no known cause.
   */
  'levels'?: ({[key: string]: number});
}

export interface Announcements {
  /**
   * The highest level at which a problem was announced, by the ID of its root cause. An empty ID stands for no known cause.
   */
  'levels': ({[key: string]: number});
}
