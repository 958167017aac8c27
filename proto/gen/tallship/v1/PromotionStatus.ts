// @ts-nocheck
// Original file: replication.proto

import type { PromotionPhaseInput as _tallship_v1_PromotionPhaseInput, PromotionPhase as _tallship_v1_PromotionPhase } from '../../tallship/v1/PromotionPhase.ts';
import type { Long } from '@grpc/proto-loader';

export interface PromotionStatusInput {
  'id'?: (string);
  'phase'?: (_tallship_v1_PromotionPhaseInput);
  /**
   * Everything that is promoted together.
   */
  'sources'?: (string)[];
  'services'?: (string)[];
  /**
   * Hostnames.
   */
  'from'?: (string);
  'to'?: (string);
  /**
   * As in Failover.
   */
  'snapshotAtMs'?: (number | string | Long);
  'lostMs'?: (number | string | Long);
  /**
   * By source. Set with PROMOTION_DONE.
   */
  'divergedVolumes'?: ({[key: string]: string});
  'error'?: (string);
  /**
   * For each anonymous volume in `sources`: how to name it to a person.
   */
  'descriptions'?: ({[key: string]: string});
  /**
   * The volumes in which the target keeps the stale copies that it had under those names.
   */
  'setAside'?: (string)[];
}

export interface PromotionStatus {
  'id': (string);
  'phase': (_tallship_v1_PromotionPhase);
  /**
   * Everything that is promoted together.
   */
  'sources': (string)[];
  'services': (string)[];
  /**
   * Hostnames.
   */
  'from': (string);
  'to': (string);
  /**
   * As in Failover.
   */
  'snapshotAtMs': (number);
  'lostMs': (number);
  /**
   * By source. Set with PROMOTION_DONE.
   */
  'divergedVolumes': ({[key: string]: string});
  'error': (string);
  /**
   * For each anonymous volume in `sources`: how to name it to a person.
   */
  'descriptions': ({[key: string]: string});
  /**
   * The volumes in which the target keeps the stale copies that it had under those names.
   */
  'setAside': (string)[];
}
