// @ts-nocheck
// Original file: volume-settings.proto

import type { StandbyStatusInput as _tallship_v1_StandbyStatusInput, StandbyStatus as _tallship_v1_StandbyStatus } from '../../tallship/v1/StandbyStatus.ts';
import type { FailoverInput as _tallship_v1_FailoverInput, Failover as _tallship_v1_Failover } from '../../tallship/v1/Failover.ts';
import type { VolumePreparationInput as _tallship_v1_VolumePreparationInput, VolumePreparation as _tallship_v1_VolumePreparation } from '../../tallship/v1/VolumePreparation.ts';

/**
 * What `volume ls --cluster` shows about the copy that services use.
 */
export interface VolumeProtectionInput {
  'labels'?: ({[key: string]: string});
  'standbys'?: (_tallship_v1_StandbyStatusInput)[];
  /**
   * Why the volume has fewer or older copies than its labels ask for, if no single standby is the cause.
   */
  'error'?: (string);
  'lastFailover'?: (_tallship_v1_FailoverInput);
  'preparation'?: (_tallship_v1_VolumePreparationInput);
}

/**
 * What `volume ls --cluster` shows about the copy that services use.
 */
export interface VolumeProtection {
  'labels': ({[key: string]: string});
  'standbys': (_tallship_v1_StandbyStatus)[];
  /**
   * Why the volume has fewer or older copies than its labels ask for, if no single standby is the cause.
   */
  'error': (string);
  'lastFailover'?: (_tallship_v1_Failover);
  'preparation'?: (_tallship_v1_VolumePreparation);
}
