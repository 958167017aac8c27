// @ts-nocheck
// Original file: store.proto

import type { ObjectInput as _tallship_v1_ObjectInput, Object as _tallship_v1_Object } from '../../tallship/v1/Object.ts';
import type { SnapshotEndInput as _tallship_v1_SnapshotEndInput, SnapshotEnd as _tallship_v1_SnapshotEnd } from '../../tallship/v1/SnapshotEnd.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * Snapshots are a sequence of these, each behind its length as a varint.
 */
export interface SnapshotRecordInput {
  'storeVersion'?: (number | string | Long);
  'objects'?: (_tallship_v1_ObjectInput)[];
  /**
   * Only in the last record, which holds no objects. A snapshot without it is truncated.
   */
  'end'?: (_tallship_v1_SnapshotEndInput);
  /**
   * As in Transaction.
   */
  'formatVersion'?: (number);
}

/**
 * Snapshots are a sequence of these, each behind its length as a varint.
 */
export interface SnapshotRecord {
  'storeVersion': (number);
  'objects': (_tallship_v1_Object)[];
  /**
   * Only in the last record, which holds no objects. A snapshot without it is truncated.
   */
  'end'?: (_tallship_v1_SnapshotEnd);
  /**
   * As in Transaction.
   */
  'formatVersion': (number);
}
