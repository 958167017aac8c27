// @ts-nocheck
// Original file: data-changes.proto

import type { BackupSourceInput as _tallship_v1_BackupSourceInput, BackupSource as _tallship_v1_BackupSource } from '../../tallship/v1/BackupSource.ts';
import type { RestoreOriginInput as _tallship_v1_RestoreOriginInput, RestoreOrigin as _tallship_v1_RestoreOrigin } from '../../tallship/v1/RestoreOrigin.ts';
import type { ClaimInput as _tallship_v1_ClaimInput, Claim as _tallship_v1_Claim } from '../../tallship/v1/Claim.ts';
import type { AnonymousMountInput as _tallship_v1_AnonymousMountInput, AnonymousMount as _tallship_v1_AnonymousMount } from '../../tallship/v1/AnonymousMount.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * One copy of a volume or bind directory that a restore writes.
 */
export interface RestoreItemInput {
  /**
   * The volume or directory, with the name that it is restored under.
   */
  'data'?: (_tallship_v1_BackupSourceInput);
  'origin'?: (_tallship_v1_RestoreOriginInput);
  /**
   * Where the data comes from. For ORIGIN_FILES, this is a restic snapshot. For ORIGIN_KEPT and ORIGIN_KEPT_COPY, it is an earlier `kept`.
   * For ORIGIN_CHECKPOINT, it is a `CheckpointItem.name`. For ORIGIN_COPY and ORIGIN_UPGRADE, it is a volume or path on the same node.
   */
  'from'?: (string);
  'bytes'?: (number | string | Long);
  'nodeId'?: (string);
  'hostname'?: (string);
  /**
   * The node of the copy that was current before; empty if there was none. If that is another node, its copy becomes stale.
   */
  'previousNodeId'?: (string);
  'previousHostname'?: (string);
  /**
   * The volume or path that keeps the data which the node had under this name before the restore. Empty if the node had none.
   */
  'kept'?: (string);
  /**
   * What the backed-up cluster knew about the copy, for services that the restore creates. The claims have no node.
   */
  'claims'?: (_tallship_v1_ClaimInput)[];
  'anonymous'?: (_tallship_v1_AnonymousMountInput);
  'projectKey'?: (string);
  /**
   * The Copy.since_ms of the copy that was current before. If that copy has a later time, its node has had other data since.
   */
  'previousSinceMs'?: (number | string | Long);
  /**
   * For ORIGIN_COPY: the path inside `from` that is copied. Empty if all of `from` is copied.
   */
  'fromSubpath'?: (string);
  /**
   * True if the previous node is another one, and reports that it has no copy, so that no undo can return to it. This field is never stored.
   */
  'isPreviousGone'?: (boolean);
}

/**
 * One copy of a volume or bind directory that a restore writes.
 */
export interface RestoreItem {
  /**
   * The volume or directory, with the name that it is restored under.
   */
  'data': (_tallship_v1_BackupSource);
  'origin': (_tallship_v1_RestoreOrigin);
  /**
   * Where the data comes from. For ORIGIN_FILES, this is a restic snapshot. For ORIGIN_KEPT and ORIGIN_KEPT_COPY, it is an earlier `kept`.
   * For ORIGIN_CHECKPOINT, it is a `CheckpointItem.name`. For ORIGIN_COPY and ORIGIN_UPGRADE, it is a volume or path on the same node.
   */
  'from': (string);
  'bytes': (number);
  'nodeId': (string);
  'hostname': (string);
  /**
   * The node of the copy that was current before; empty if there was none. If that is another node, its copy becomes stale.
   */
  'previousNodeId': (string);
  'previousHostname': (string);
  /**
   * The volume or path that keeps the data which the node had under this name before the restore. Empty if the node had none.
   */
  'kept': (string);
  /**
   * What the backed-up cluster knew about the copy, for services that the restore creates. The claims have no node.
   */
  'claims': (_tallship_v1_Claim)[];
  'anonymous'?: (_tallship_v1_AnonymousMount);
  'projectKey': (string);
  /**
   * The Copy.since_ms of the copy that was current before. If that copy has a later time, its node has had other data since.
   */
  'previousSinceMs': (number);
  /**
   * For ORIGIN_COPY: the path inside `from` that is copied. Empty if all of `from` is copied.
   */
  'fromSubpath'?: (string);
  /**
   * True if the previous node is another one, and reports that it has no copy, so that no undo can return to it. This field is never stored.
   */
  'isPreviousGone'?: (boolean);
}
