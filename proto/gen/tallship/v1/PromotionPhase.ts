// @ts-nocheck
// Original file: replication.proto

export const PromotionPhase = {
  /**
   * Nothing has changed. Repeat the request with `is_confirmed` if the owner is unreachable and has no fence, or with `accepts_loss` if it
   * is sick.
   */
  PROMOTION_UNCONFIRMED: 'PROMOTION_UNCONFIRMED',
  /**
   * The owner can hand its data over, so the promotion is a move that loses nothing. Follow its progress with Control.MoveVolume and the same ID.
   */
  PROMOTION_MOVE: 'PROMOTION_MOVE',
  /**
   * Waits until the old tasks have stopped or their leases have expired.
   */
  PROMOTION_FENCING: 'PROMOTION_FENCING',
  PROMOTION_ACTIVATING: 'PROMOTION_ACTIVATING',
  PROMOTION_DONE: 'PROMOTION_DONE',
  PROMOTION_FAILED: 'PROMOTION_FAILED',
} as const;

export type PromotionPhaseInput =
  /**
   * Nothing has changed. Repeat the request with `is_confirmed` if the owner is unreachable and has no fence, or with `accepts_loss` if it
   * is sick.
   */
  | 'PROMOTION_UNCONFIRMED'
  | 0
  /**
   * The owner can hand its data over, so the promotion is a move that loses nothing. Follow its progress with Control.MoveVolume and the same ID.
   */
  | 'PROMOTION_MOVE'
  | 1
  /**
   * Waits until the old tasks have stopped or their leases have expired.
   */
  | 'PROMOTION_FENCING'
  | 2
  | 'PROMOTION_ACTIVATING'
  | 3
  | 'PROMOTION_DONE'
  | 4
  | 'PROMOTION_FAILED'
  | 5

export type PromotionPhase = typeof PromotionPhase[keyof typeof PromotionPhase]
