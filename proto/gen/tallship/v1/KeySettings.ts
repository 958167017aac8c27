// @ts-nocheck
// Original file: encryption.proto

import type { Long } from '@grpc/proto-loader';

export interface KeySettingsInput {
  /**
   * Increases with every rotation and every change of the unlock key.
   */
  'generation'?: (number | string | Long);
  /**
   * Empty while autolock is off.
   */
  'unlockKey'?: (string);
}

export interface KeySettings {
  /**
   * Increases with every rotation and every change of the unlock key.
   */
  'generation': (number);
  /**
   * Empty while autolock is off.
   */
  'unlockKey': (string);
}
