// @ts-nocheck
// Original file: replication.proto

import type { PromotionPhaseInput as _tallship_v1_PromotionPhaseInput, PromotionPhase as _tallship_v1_PromotionPhase } from '../../tallship/v1/PromotionPhase.ts';
import type { Long } from '@grpc/proto-loader';

export interface PromotionStatusInput {
  'id'?: (string);
  'phase'?: (_tallship_v1_PromotionPhaseInput);
  /**
   * All the volumes that are promoted together.
   */
  'sources'?: (string)[];
  'services'?: (string)[];
  /**
   * The hostname of the old owner. `to` is that of the new owner.
   */
  'from'?: (string);
  'to'?: (string);
  /**
   * The start of the span of writes that may be lost. `lost_ms` is its length, as in Failover.
   */
  'snapshotAtMs'?: (number | string | Long);
  'lostMs'?: (number | string | Long);
  /**
   * For each source that the old owner may still have, the name of the volume that will keep that data. Set with PROMOTION_DONE.
   */
  'divergedVolumes'?: ({[key: string]: string});
  'error'?: (string);
  /**
   * A description for display of each anonymous volume in `sources`.
   */
  'descriptions'?: ({[key: string]: string});
  /**
   * The volumes in which the target node keeps the stale copies that it had under the names in `sources`.
   */
  'setAside'?: (string)[];
  /**
   * True if the owner answers, but is too sick to hand its data over. Set with PROMOTION_UNCONFIRMED.
   */
  'isOwnerSick'?: (boolean);
  /**
   * As in Failover.
   */
  'isOwnerConnected'?: (boolean);
  /**
   * As in Failover.
   */
  'isOwnerFenced'?: (boolean);
  /**
   * As in Failover.
   */
  'divergedCopyAtMs'?: (number | string | Long);
}

export interface PromotionStatus {
  'id': (string);
  'phase': (_tallship_v1_PromotionPhase);
  /**
   * All the volumes that are promoted together.
   */
  'sources': (string)[];
  'services': (string)[];
  /**
   * The hostname of the old owner. `to` is that of the new owner.
   */
  'from': (string);
  'to': (string);
  /**
   * The start of the span of writes that may be lost. `lost_ms` is its length, as in Failover.
   */
  'snapshotAtMs': (number);
  'lostMs': (number);
  /**
   * For each source that the old owner may still have, the name of the volume that will keep that data. Set with PROMOTION_DONE.
   */
  'divergedVolumes': ({[key: string]: string});
  'error': (string);
  /**
   * A description for display of each anonymous volume in `sources`.
   */
  'descriptions': ({[key: string]: string});
  /**
   * The volumes in which the target node keeps the stale copies that it had under the names in `sources`.
   */
  'setAside': (string)[];
  /**
   * True if the owner answers, but is too sick to hand its data over. Set with PROMOTION_UNCONFIRMED.
   */
  'isOwnerSick'?: (boolean);
  /**
   * As in Failover.
   */
  'isOwnerConnected'?: (boolean);
  /**
   * As in Failover.
   */
  'isOwnerFenced'?: (boolean);
  /**
   * As in Failover.
   */
  'divergedCopyAtMs'?: (number);
}
