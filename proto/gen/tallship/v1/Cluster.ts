// @ts-nocheck
// Original file: objects.proto

import type { ClusterSpecInput as _tallship_v1_ClusterSpecInput, ClusterSpec as _tallship_v1_ClusterSpec } from '../../tallship/v1/ClusterSpec.ts';
import type { CredentialScopeInput as _tallship_v1_CredentialScopeInput, CredentialScope as _tallship_v1_CredentialScope } from '../../tallship/v1/CredentialScope.ts';
import type { HistoryTimelineInput as _tallship_v1_HistoryTimelineInput, HistoryTimeline as _tallship_v1_HistoryTimeline } from '../../tallship/v1/HistoryTimeline.ts';
import type { Long } from '@grpc/proto-loader';

export interface ClusterInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'spec'?: (_tallship_v1_ClusterSpecInput);
  /**
   * The root CA's certificate, in PEM format. Its key, `root_key`, signs node certificates and never leaves the managers.
   */
  'rootCertificate'?: (string);
  'rootKey'?: (string);
  /**
   * The join tokens for workers and managers. Each has the form `TSTKN-1-<sha256 of the root certificate>-<secret>`.
   */
  'workerToken'?: (string);
  'managerToken'?: (string);
  /**
   * The cluster's epoch, which `cluster recover` increments. Raft members of an older epoch are refused.
   */
  'epoch'?: (number);
  /**
   * The format version that every manager supports. It never decreases. Absent while a manager may be older than version 3.
   */
  'formatVersion'?: (number);
  /**
   * The stacks of every deployer credential that was ever created. Revoking a credential removes none of them, because the deployer's files
   * stay.
   */
  'delegated'?: (_tallship_v1_CredentialScopeInput);
  /**
   * The most recent timelines, oldest first. They are not sent to clients.
   */
  'timelines'?: (_tallship_v1_HistoryTimelineInput)[];
  /**
   * The `spec.force_rotate` of the last completed root rotation.
   */
  'completedForceRotate'?: (number | string | Long);
}

export interface Cluster {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'spec': (_tallship_v1_ClusterSpec);
  /**
   * The root CA's certificate, in PEM format. Its key, `root_key`, signs node certificates and never leaves the managers.
   */
  'rootCertificate': (string);
  'rootKey': (string);
  /**
   * The join tokens for workers and managers. Each has the form `TSTKN-1-<sha256 of the root certificate>-<secret>`.
   */
  'workerToken': (string);
  'managerToken': (string);
  /**
   * The cluster's epoch, which `cluster recover` increments. Raft members of an older epoch are refused.
   */
  'epoch': (number);
  /**
   * The format version that every manager supports. It never decreases. Absent while a manager may be older than version 3.
   */
  'formatVersion'?: (number);
  /**
   * The stacks of every deployer credential that was ever created. Revoking a credential removes none of them, because the deployer's files
   * stay.
   */
  'delegated'?: (_tallship_v1_CredentialScope);
  /**
   * The most recent timelines, oldest first. They are not sent to clients.
   */
  'timelines': (_tallship_v1_HistoryTimeline)[];
  /**
   * The `spec.force_rotate` of the last completed root rotation.
   */
  'completedForceRotate'?: (number);
}
