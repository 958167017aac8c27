// @ts-nocheck
// Original file: control.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { ChangeRequestInput as _tallship_v1_ChangeRequestInput, ChangeRequest as _tallship_v1_ChangeRequest } from '../../tallship/v1/ChangeRequest.ts';
import type { ClientCredentialInput as _tallship_v1_ClientCredentialInput, ClientCredential as _tallship_v1_ClientCredential } from '../../tallship/v1/ClientCredential.ts';
import type { ClusterInput as _tallship_v1_ClusterInput, Cluster as _tallship_v1_Cluster } from '../../tallship/v1/Cluster.ts';
import type { CreateCredentialRequestInput as _tallship_v1_CreateCredentialRequestInput, CreateCredentialRequest as _tallship_v1_CreateCredentialRequest } from '../../tallship/v1/CreateCredentialRequest.ts';
import type { CredentialListInput as _tallship_v1_CredentialListInput, CredentialList as _tallship_v1_CredentialList } from '../../tallship/v1/CredentialList.ts';
import type { GetRequestInput as _tallship_v1_GetRequestInput, GetRequest as _tallship_v1_GetRequest } from '../../tallship/v1/GetRequest.ts';
import type { ListCredentialsRequestInput as _tallship_v1_ListCredentialsRequestInput, ListCredentialsRequest as _tallship_v1_ListCredentialsRequest } from '../../tallship/v1/ListCredentialsRequest.ts';
import type { ListRequestInput as _tallship_v1_ListRequestInput, ListRequest as _tallship_v1_ListRequest } from '../../tallship/v1/ListRequest.ts';
import type { ListStackRevisionsRequestInput as _tallship_v1_ListStackRevisionsRequestInput, ListStackRevisionsRequest as _tallship_v1_ListStackRevisionsRequest } from '../../tallship/v1/ListStackRevisionsRequest.ts';
import type { ListVolumesRequestInput as _tallship_v1_ListVolumesRequestInput, ListVolumesRequest as _tallship_v1_ListVolumesRequest } from '../../tallship/v1/ListVolumesRequest.ts';
import type { LogRecordInput as _tallship_v1_LogRecordInput, LogRecord as _tallship_v1_LogRecord } from '../../tallship/v1/LogRecord.ts';
import type { LogsRequestInput as _tallship_v1_LogsRequestInput, LogsRequest as _tallship_v1_LogsRequest } from '../../tallship/v1/LogsRequest.ts';
import type { MetricsAnswerInput as _tallship_v1_MetricsAnswerInput, MetricsAnswer as _tallship_v1_MetricsAnswer } from '../../tallship/v1/MetricsAnswer.ts';
import type { MetricsRequestInput as _tallship_v1_MetricsRequestInput, MetricsRequest as _tallship_v1_MetricsRequest } from '../../tallship/v1/MetricsRequest.ts';
import type { MoveVolumeRequestInput as _tallship_v1_MoveVolumeRequestInput, MoveVolumeRequest as _tallship_v1_MoveVolumeRequest } from '../../tallship/v1/MoveVolumeRequest.ts';
import type { ObjectInput as _tallship_v1_ObjectInput, Object as _tallship_v1_Object } from '../../tallship/v1/Object.ts';
import type { ObjectListInput as _tallship_v1_ObjectListInput, ObjectList as _tallship_v1_ObjectList } from '../../tallship/v1/ObjectList.ts';
import type { PlanVolumesRequestInput as _tallship_v1_PlanVolumesRequestInput, PlanVolumesRequest as _tallship_v1_PlanVolumesRequest } from '../../tallship/v1/PlanVolumesRequest.ts';
import type { RebalanceAnswerInput as _tallship_v1_RebalanceAnswerInput, RebalanceAnswer as _tallship_v1_RebalanceAnswer } from '../../tallship/v1/RebalanceAnswer.ts';
import type { RebalanceRequestInput as _tallship_v1_RebalanceRequestInput, RebalanceRequest as _tallship_v1_RebalanceRequest } from '../../tallship/v1/RebalanceRequest.ts';
import type { RecordStackRevisionRequestInput as _tallship_v1_RecordStackRevisionRequestInput, RecordStackRevisionRequest as _tallship_v1_RecordStackRevisionRequest } from '../../tallship/v1/RecordStackRevisionRequest.ts';
import type { RestoreStackRevisionRequestInput as _tallship_v1_RestoreStackRevisionRequestInput, RestoreStackRevisionRequest as _tallship_v1_RestoreStackRevisionRequest } from '../../tallship/v1/RestoreStackRevisionRequest.ts';
import type { RestoreStackRevisionResponseInput as _tallship_v1_RestoreStackRevisionResponseInput, RestoreStackRevisionResponse as _tallship_v1_RestoreStackRevisionResponse } from '../../tallship/v1/RestoreStackRevisionResponse.ts';
import type { RevokeCredentialRequestInput as _tallship_v1_RevokeCredentialRequestInput, RevokeCredentialRequest as _tallship_v1_RevokeCredentialRequest } from '../../tallship/v1/RevokeCredentialRequest.ts';
import type { RotateTokenRequestInput as _tallship_v1_RotateTokenRequestInput, RotateTokenRequest as _tallship_v1_RotateTokenRequest } from '../../tallship/v1/RotateTokenRequest.ts';
import type { SnapshotChunkInput as _tallship_v1_SnapshotChunkInput, SnapshotChunk as _tallship_v1_SnapshotChunk } from '../../tallship/v1/SnapshotChunk.ts';
import type { SnapshotRequestInput as _tallship_v1_SnapshotRequestInput, SnapshotRequest as _tallship_v1_SnapshotRequest } from '../../tallship/v1/SnapshotRequest.ts';
import type { StackHistoryInput as _tallship_v1_StackHistoryInput, StackHistory as _tallship_v1_StackHistory } from '../../tallship/v1/StackHistory.ts';
import type { TunnelFrameInput as _tallship_v1_TunnelFrameInput, TunnelFrame as _tallship_v1_TunnelFrame } from '../../tallship/v1/TunnelFrame.ts';
import type { VolumeCopyRequestInput as _tallship_v1_VolumeCopyRequestInput, VolumeCopyRequest as _tallship_v1_VolumeCopyRequest } from '../../tallship/v1/VolumeCopyRequest.ts';
import type { VolumeListInput as _tallship_v1_VolumeListInput, VolumeList as _tallship_v1_VolumeList } from '../../tallship/v1/VolumeList.ts';
import type { VolumeMoveStatusInput as _tallship_v1_VolumeMoveStatusInput, VolumeMoveStatus as _tallship_v1_VolumeMoveStatus } from '../../tallship/v1/VolumeMoveStatus.ts';
import type { VolumePlanInput as _tallship_v1_VolumePlanInput, VolumePlan as _tallship_v1_VolumePlan } from '../../tallship/v1/VolumePlan.ts';
import type { WatchEventInput as _tallship_v1_WatchEventInput, WatchEvent as _tallship_v1_WatchEvent } from '../../tallship/v1/WatchEvent.ts';
import type { WatchRequestInput as _tallship_v1_WatchRequestInput, WatchRequest as _tallship_v1_WatchRequest } from '../../tallship/v1/WatchRequest.ts';

/**
 * What `tsctl` and other clients of the cluster speak: on a manager's unix socket (root), or by mTLS with a manager's or an
 * operator's certificate. Any manager answers; what only the leader can do is passed on to it.
 */
export interface ControlClient extends grpc.Client {
  /**
   * Makes one node's copy the one that all tasks use.
   */
  AdoptVolume(argument: _tallship_v1_VolumeCopyRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  AdoptVolume(argument: _tallship_v1_VolumeCopyRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  AdoptVolume(argument: _tallship_v1_VolumeCopyRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  AdoptVolume(argument: _tallship_v1_VolumeCopyRequestInput, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  /**
   * Makes one node's copy the one that all tasks use.
   */
  adoptVolume(argument: _tallship_v1_VolumeCopyRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  adoptVolume(argument: _tallship_v1_VolumeCopyRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  adoptVolume(argument: _tallship_v1_VolumeCopyRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  adoptVolume(argument: _tallship_v1_VolumeCopyRequestInput, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  
  /**
   * All changes become one transaction: either all are stored or none.
   */
  Change(argument: _tallship_v1_ChangeRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  Change(argument: _tallship_v1_ChangeRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  Change(argument: _tallship_v1_ChangeRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  Change(argument: _tallship_v1_ChangeRequestInput, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  /**
   * All changes become one transaction: either all are stored or none.
   */
  change(argument: _tallship_v1_ChangeRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  change(argument: _tallship_v1_ChangeRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  change(argument: _tallship_v1_ChangeRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  change(argument: _tallship_v1_ChangeRequestInput, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  
  /**
   * Lets the holder of a self-signed certificate call this service, and no other.
   */
  CreateCredential(argument: _tallship_v1_CreateCredentialRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  CreateCredential(argument: _tallship_v1_CreateCredentialRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  CreateCredential(argument: _tallship_v1_CreateCredentialRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  CreateCredential(argument: _tallship_v1_CreateCredentialRequestInput, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  /**
   * Lets the holder of a self-signed certificate call this service, and no other.
   */
  createCredential(argument: _tallship_v1_CreateCredentialRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  createCredential(argument: _tallship_v1_CreateCredentialRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  createCredential(argument: _tallship_v1_CreateCredentialRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  createCredential(argument: _tallship_v1_CreateCredentialRequestInput, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  
  /**
   * Gives up one node's copy, so that its tasks can start without it. Returns the remaining copies.
   */
  ForgetVolume(argument: _tallship_v1_VolumeCopyRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  ForgetVolume(argument: _tallship_v1_VolumeCopyRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  ForgetVolume(argument: _tallship_v1_VolumeCopyRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  ForgetVolume(argument: _tallship_v1_VolumeCopyRequestInput, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  /**
   * Gives up one node's copy, so that its tasks can start without it. Returns the remaining copies.
   */
  forgetVolume(argument: _tallship_v1_VolumeCopyRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  forgetVolume(argument: _tallship_v1_VolumeCopyRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  forgetVolume(argument: _tallship_v1_VolumeCopyRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  forgetVolume(argument: _tallship_v1_VolumeCopyRequestInput, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  
  Get(argument: _tallship_v1_GetRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_Object>): grpc.ClientUnaryCall;
  Get(argument: _tallship_v1_GetRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_Object>): grpc.ClientUnaryCall;
  Get(argument: _tallship_v1_GetRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_Object>): grpc.ClientUnaryCall;
  Get(argument: _tallship_v1_GetRequestInput, callback: grpc.requestCallback<_tallship_v1_Object>): grpc.ClientUnaryCall;
  get(argument: _tallship_v1_GetRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_Object>): grpc.ClientUnaryCall;
  get(argument: _tallship_v1_GetRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_Object>): grpc.ClientUnaryCall;
  get(argument: _tallship_v1_GetRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_Object>): grpc.ClientUnaryCall;
  get(argument: _tallship_v1_GetRequestInput, callback: grpc.requestCallback<_tallship_v1_Object>): grpc.ClientUnaryCall;
  
  List(argument: _tallship_v1_ListRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  List(argument: _tallship_v1_ListRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  List(argument: _tallship_v1_ListRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  List(argument: _tallship_v1_ListRequestInput, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  list(argument: _tallship_v1_ListRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  list(argument: _tallship_v1_ListRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  list(argument: _tallship_v1_ListRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  list(argument: _tallship_v1_ListRequestInput, callback: grpc.requestCallback<_tallship_v1_ObjectList>): grpc.ClientUnaryCall;
  
  ListCredentials(argument: _tallship_v1_ListCredentialsRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_CredentialList>): grpc.ClientUnaryCall;
  ListCredentials(argument: _tallship_v1_ListCredentialsRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_CredentialList>): grpc.ClientUnaryCall;
  ListCredentials(argument: _tallship_v1_ListCredentialsRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_CredentialList>): grpc.ClientUnaryCall;
  ListCredentials(argument: _tallship_v1_ListCredentialsRequestInput, callback: grpc.requestCallback<_tallship_v1_CredentialList>): grpc.ClientUnaryCall;
  listCredentials(argument: _tallship_v1_ListCredentialsRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_CredentialList>): grpc.ClientUnaryCall;
  listCredentials(argument: _tallship_v1_ListCredentialsRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_CredentialList>): grpc.ClientUnaryCall;
  listCredentials(argument: _tallship_v1_ListCredentialsRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_CredentialList>): grpc.ClientUnaryCall;
  listCredentials(argument: _tallship_v1_ListCredentialsRequestInput, callback: grpc.requestCallback<_tallship_v1_CredentialList>): grpc.ClientUnaryCall;
  
  ListStackRevisions(argument: _tallship_v1_ListStackRevisionsRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  ListStackRevisions(argument: _tallship_v1_ListStackRevisionsRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  ListStackRevisions(argument: _tallship_v1_ListStackRevisionsRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  ListStackRevisions(argument: _tallship_v1_ListStackRevisionsRequestInput, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  listStackRevisions(argument: _tallship_v1_ListStackRevisionsRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  listStackRevisions(argument: _tallship_v1_ListStackRevisionsRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  listStackRevisions(argument: _tallship_v1_ListStackRevisionsRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  listStackRevisions(argument: _tallship_v1_ListStackRevisionsRequestInput, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  
  /**
   * Every known copy of every named volume and pinned bind directory.
   */
  ListVolumes(argument: _tallship_v1_ListVolumesRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  ListVolumes(argument: _tallship_v1_ListVolumesRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  ListVolumes(argument: _tallship_v1_ListVolumesRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  ListVolumes(argument: _tallship_v1_ListVolumesRequestInput, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  /**
   * Every known copy of every named volume and pinned bind directory.
   */
  listVolumes(argument: _tallship_v1_ListVolumesRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  listVolumes(argument: _tallship_v1_ListVolumesRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  listVolumes(argument: _tallship_v1_ListVolumesRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  listVolumes(argument: _tallship_v1_ListVolumesRequestInput, callback: grpc.requestCallback<_tallship_v1_VolumeList>): grpc.ClientUnaryCall;
  
  /**
   * Log records of a service's or a task's containers, also of finished ones.
   */
  Logs(argument: _tallship_v1_LogsRequestInput, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_LogRecord>;
  Logs(argument: _tallship_v1_LogsRequestInput, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_LogRecord>;
  /**
   * Log records of a service's or a task's containers, also of finished ones.
   */
  logs(argument: _tallship_v1_LogsRequestInput, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_LogRecord>;
  logs(argument: _tallship_v1_LogsRequestInput, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_LogRecord>;
  
  /**
   * The metrics of this manager; never forwarded to the leader.
   */
  Metrics(argument: _tallship_v1_MetricsRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_MetricsAnswer>): grpc.ClientUnaryCall;
  Metrics(argument: _tallship_v1_MetricsRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_MetricsAnswer>): grpc.ClientUnaryCall;
  Metrics(argument: _tallship_v1_MetricsRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_MetricsAnswer>): grpc.ClientUnaryCall;
  Metrics(argument: _tallship_v1_MetricsRequestInput, callback: grpc.requestCallback<_tallship_v1_MetricsAnswer>): grpc.ClientUnaryCall;
  /**
   * The metrics of this manager; never forwarded to the leader.
   */
  metrics(argument: _tallship_v1_MetricsRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_MetricsAnswer>): grpc.ClientUnaryCall;
  metrics(argument: _tallship_v1_MetricsRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_MetricsAnswer>): grpc.ClientUnaryCall;
  metrics(argument: _tallship_v1_MetricsRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_MetricsAnswer>): grpc.ClientUnaryCall;
  metrics(argument: _tallship_v1_MetricsRequestInput, callback: grpc.requestCallback<_tallship_v1_MetricsAnswer>): grpc.ClientUnaryCall;
  
  /**
   * Starts, reports on or cancels a move. The leader carries it out whether or not the client stays.
   */
  MoveVolume(argument: _tallship_v1_MoveVolumeRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeMoveStatus>): grpc.ClientUnaryCall;
  MoveVolume(argument: _tallship_v1_MoveVolumeRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_VolumeMoveStatus>): grpc.ClientUnaryCall;
  MoveVolume(argument: _tallship_v1_MoveVolumeRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeMoveStatus>): grpc.ClientUnaryCall;
  MoveVolume(argument: _tallship_v1_MoveVolumeRequestInput, callback: grpc.requestCallback<_tallship_v1_VolumeMoveStatus>): grpc.ClientUnaryCall;
  /**
   * Starts, reports on or cancels a move. The leader carries it out whether or not the client stays.
   */
  moveVolume(argument: _tallship_v1_MoveVolumeRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeMoveStatus>): grpc.ClientUnaryCall;
  moveVolume(argument: _tallship_v1_MoveVolumeRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_VolumeMoveStatus>): grpc.ClientUnaryCall;
  moveVolume(argument: _tallship_v1_MoveVolumeRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumeMoveStatus>): grpc.ClientUnaryCall;
  moveVolume(argument: _tallship_v1_MoveVolumeRequestInput, callback: grpc.requestCallback<_tallship_v1_VolumeMoveStatus>): grpc.ClientUnaryCall;
  
  /**
   * Where the data of a stack's services lives, before they are deployed.
   */
  PlanVolumes(argument: _tallship_v1_PlanVolumesRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumePlan>): grpc.ClientUnaryCall;
  PlanVolumes(argument: _tallship_v1_PlanVolumesRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_VolumePlan>): grpc.ClientUnaryCall;
  PlanVolumes(argument: _tallship_v1_PlanVolumesRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumePlan>): grpc.ClientUnaryCall;
  PlanVolumes(argument: _tallship_v1_PlanVolumesRequestInput, callback: grpc.requestCallback<_tallship_v1_VolumePlan>): grpc.ClientUnaryCall;
  /**
   * Where the data of a stack's services lives, before they are deployed.
   */
  planVolumes(argument: _tallship_v1_PlanVolumesRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumePlan>): grpc.ClientUnaryCall;
  planVolumes(argument: _tallship_v1_PlanVolumesRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_VolumePlan>): grpc.ClientUnaryCall;
  planVolumes(argument: _tallship_v1_PlanVolumesRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_VolumePlan>): grpc.ClientUnaryCall;
  planVolumes(argument: _tallship_v1_PlanVolumesRequestInput, callback: grpc.requestCallback<_tallship_v1_VolumePlan>): grpc.ClientUnaryCall;
  
  /**
   * Moves running tasks to nodes that would get them if they were placed today.
   */
  Rebalance(argument: _tallship_v1_RebalanceRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RebalanceAnswer>): grpc.ClientUnaryCall;
  Rebalance(argument: _tallship_v1_RebalanceRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RebalanceAnswer>): grpc.ClientUnaryCall;
  Rebalance(argument: _tallship_v1_RebalanceRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RebalanceAnswer>): grpc.ClientUnaryCall;
  Rebalance(argument: _tallship_v1_RebalanceRequestInput, callback: grpc.requestCallback<_tallship_v1_RebalanceAnswer>): grpc.ClientUnaryCall;
  /**
   * Moves running tasks to nodes that would get them if they were placed today.
   */
  rebalance(argument: _tallship_v1_RebalanceRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RebalanceAnswer>): grpc.ClientUnaryCall;
  rebalance(argument: _tallship_v1_RebalanceRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RebalanceAnswer>): grpc.ClientUnaryCall;
  rebalance(argument: _tallship_v1_RebalanceRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RebalanceAnswer>): grpc.ClientUnaryCall;
  rebalance(argument: _tallship_v1_RebalanceRequestInput, callback: grpc.requestCallback<_tallship_v1_RebalanceAnswer>): grpc.ClientUnaryCall;
  
  /**
   * Adds the stack's current specs to its history, unless the newest revision already says the same.
   */
  RecordStackRevision(argument: _tallship_v1_RecordStackRevisionRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  RecordStackRevision(argument: _tallship_v1_RecordStackRevisionRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  RecordStackRevision(argument: _tallship_v1_RecordStackRevisionRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  RecordStackRevision(argument: _tallship_v1_RecordStackRevisionRequestInput, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  /**
   * Adds the stack's current specs to its history, unless the newest revision already says the same.
   */
  recordStackRevision(argument: _tallship_v1_RecordStackRevisionRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  recordStackRevision(argument: _tallship_v1_RecordStackRevisionRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  recordStackRevision(argument: _tallship_v1_RecordStackRevisionRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  recordStackRevision(argument: _tallship_v1_RecordStackRevisionRequestInput, callback: grpc.requestCallback<_tallship_v1_StackHistory>): grpc.ClientUnaryCall;
  
  /**
   * Gives all services of a stack the specs of a revision, in one transaction.
   */
  RestoreStackRevision(argument: _tallship_v1_RestoreStackRevisionRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RestoreStackRevisionResponse>): grpc.ClientUnaryCall;
  RestoreStackRevision(argument: _tallship_v1_RestoreStackRevisionRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RestoreStackRevisionResponse>): grpc.ClientUnaryCall;
  RestoreStackRevision(argument: _tallship_v1_RestoreStackRevisionRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RestoreStackRevisionResponse>): grpc.ClientUnaryCall;
  RestoreStackRevision(argument: _tallship_v1_RestoreStackRevisionRequestInput, callback: grpc.requestCallback<_tallship_v1_RestoreStackRevisionResponse>): grpc.ClientUnaryCall;
  /**
   * Gives all services of a stack the specs of a revision, in one transaction.
   */
  restoreStackRevision(argument: _tallship_v1_RestoreStackRevisionRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RestoreStackRevisionResponse>): grpc.ClientUnaryCall;
  restoreStackRevision(argument: _tallship_v1_RestoreStackRevisionRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RestoreStackRevisionResponse>): grpc.ClientUnaryCall;
  restoreStackRevision(argument: _tallship_v1_RestoreStackRevisionRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RestoreStackRevisionResponse>): grpc.ClientUnaryCall;
  restoreStackRevision(argument: _tallship_v1_RestoreStackRevisionRequestInput, callback: grpc.requestCallback<_tallship_v1_RestoreStackRevisionResponse>): grpc.ClientUnaryCall;
  
  /**
   * Also closes the credential's open connections.
   */
  RevokeCredential(argument: _tallship_v1_RevokeCredentialRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  RevokeCredential(argument: _tallship_v1_RevokeCredentialRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  RevokeCredential(argument: _tallship_v1_RevokeCredentialRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  RevokeCredential(argument: _tallship_v1_RevokeCredentialRequestInput, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  /**
   * Also closes the credential's open connections.
   */
  revokeCredential(argument: _tallship_v1_RevokeCredentialRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  revokeCredential(argument: _tallship_v1_RevokeCredentialRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  revokeCredential(argument: _tallship_v1_RevokeCredentialRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  revokeCredential(argument: _tallship_v1_RevokeCredentialRequestInput, callback: grpc.requestCallback<_tallship_v1_ClientCredential>): grpc.ClientUnaryCall;
  
  RotateToken(argument: _tallship_v1_RotateTokenRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_Cluster>): grpc.ClientUnaryCall;
  RotateToken(argument: _tallship_v1_RotateTokenRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_Cluster>): grpc.ClientUnaryCall;
  RotateToken(argument: _tallship_v1_RotateTokenRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_Cluster>): grpc.ClientUnaryCall;
  RotateToken(argument: _tallship_v1_RotateTokenRequestInput, callback: grpc.requestCallback<_tallship_v1_Cluster>): grpc.ClientUnaryCall;
  rotateToken(argument: _tallship_v1_RotateTokenRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_Cluster>): grpc.ClientUnaryCall;
  rotateToken(argument: _tallship_v1_RotateTokenRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_Cluster>): grpc.ClientUnaryCall;
  rotateToken(argument: _tallship_v1_RotateTokenRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_Cluster>): grpc.ClientUnaryCall;
  rotateToken(argument: _tallship_v1_RotateTokenRequestInput, callback: grpc.requestCallback<_tallship_v1_Cluster>): grpc.ClientUnaryCall;
  
  /**
   * A backup of the cluster state for `tsctl cluster restore`.
   */
  Snapshot(argument: _tallship_v1_SnapshotRequestInput, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_SnapshotChunk>;
  Snapshot(argument: _tallship_v1_SnapshotRequestInput, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_SnapshotChunk>;
  /**
   * A backup of the cluster state for `tsctl cluster restore`.
   */
  snapshot(argument: _tallship_v1_SnapshotRequestInput, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_SnapshotChunk>;
  snapshot(argument: _tallship_v1_SnapshotRequestInput, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_SnapshotChunk>;
  
  /**
   * A byte stream to one node: see TunnelTarget.
   */
  Tunnel(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrame>;
  Tunnel(options?: grpc.CallOptions): grpc.ClientDuplexStream<_tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrame>;
  /**
   * A byte stream to one node: see TunnelTarget.
   */
  tunnel(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrame>;
  tunnel(options?: grpc.CallOptions): grpc.ClientDuplexStream<_tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrame>;
  
  /**
   * First the objects that match (`CREATED`), then `caught_up`, then changes as they are committed.
   */
  Watch(argument: _tallship_v1_WatchRequestInput, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_WatchEvent>;
  Watch(argument: _tallship_v1_WatchRequestInput, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_WatchEvent>;
  /**
   * First the objects that match (`CREATED`), then `caught_up`, then changes as they are committed.
   */
  watch(argument: _tallship_v1_WatchRequestInput, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_WatchEvent>;
  watch(argument: _tallship_v1_WatchRequestInput, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_WatchEvent>;
  
}

/**
 * What `tsctl` and other clients of the cluster speak: on a manager's unix socket (root), or by mTLS with a manager's or an
 * operator's certificate. Any manager answers; what only the leader can do is passed on to it.
 */
export interface ControlHandlers extends grpc.UntypedServiceImplementation {
  /**
   * Makes one node's copy the one that all tasks use.
   */
  AdoptVolume: grpc.handleUnaryCall<_tallship_v1_VolumeCopyRequest, _tallship_v1_VolumeListInput>;
  
  /**
   * All changes become one transaction: either all are stored or none.
   */
  Change: grpc.handleUnaryCall<_tallship_v1_ChangeRequest, _tallship_v1_ObjectListInput>;
  
  /**
   * Lets the holder of a self-signed certificate call this service, and no other.
   */
  CreateCredential: grpc.handleUnaryCall<_tallship_v1_CreateCredentialRequest, _tallship_v1_ClientCredentialInput>;
  
  /**
   * Gives up one node's copy, so that its tasks can start without it. Returns the remaining copies.
   */
  ForgetVolume: grpc.handleUnaryCall<_tallship_v1_VolumeCopyRequest, _tallship_v1_VolumeListInput>;
  
  Get: grpc.handleUnaryCall<_tallship_v1_GetRequest, _tallship_v1_ObjectInput>;
  
  List: grpc.handleUnaryCall<_tallship_v1_ListRequest, _tallship_v1_ObjectListInput>;
  
  ListCredentials: grpc.handleUnaryCall<_tallship_v1_ListCredentialsRequest, _tallship_v1_CredentialListInput>;
  
  ListStackRevisions: grpc.handleUnaryCall<_tallship_v1_ListStackRevisionsRequest, _tallship_v1_StackHistoryInput>;
  
  /**
   * Every known copy of every named volume and pinned bind directory.
   */
  ListVolumes: grpc.handleUnaryCall<_tallship_v1_ListVolumesRequest, _tallship_v1_VolumeListInput>;
  
  /**
   * Log records of a service's or a task's containers, also of finished ones.
   */
  Logs: grpc.handleServerStreamingCall<_tallship_v1_LogsRequest, _tallship_v1_LogRecordInput>;
  
  /**
   * The metrics of this manager; never forwarded to the leader.
   */
  Metrics: grpc.handleUnaryCall<_tallship_v1_MetricsRequest, _tallship_v1_MetricsAnswerInput>;
  
  /**
   * Starts, reports on or cancels a move. The leader carries it out whether or not the client stays.
   */
  MoveVolume: grpc.handleUnaryCall<_tallship_v1_MoveVolumeRequest, _tallship_v1_VolumeMoveStatusInput>;
  
  /**
   * Where the data of a stack's services lives, before they are deployed.
   */
  PlanVolumes: grpc.handleUnaryCall<_tallship_v1_PlanVolumesRequest, _tallship_v1_VolumePlanInput>;
  
  /**
   * Moves running tasks to nodes that would get them if they were placed today.
   */
  Rebalance: grpc.handleUnaryCall<_tallship_v1_RebalanceRequest, _tallship_v1_RebalanceAnswerInput>;
  
  /**
   * Adds the stack's current specs to its history, unless the newest revision already says the same.
   */
  RecordStackRevision: grpc.handleUnaryCall<_tallship_v1_RecordStackRevisionRequest, _tallship_v1_StackHistoryInput>;
  
  /**
   * Gives all services of a stack the specs of a revision, in one transaction.
   */
  RestoreStackRevision: grpc.handleUnaryCall<_tallship_v1_RestoreStackRevisionRequest, _tallship_v1_RestoreStackRevisionResponseInput>;
  
  /**
   * Also closes the credential's open connections.
   */
  RevokeCredential: grpc.handleUnaryCall<_tallship_v1_RevokeCredentialRequest, _tallship_v1_ClientCredentialInput>;
  
  RotateToken: grpc.handleUnaryCall<_tallship_v1_RotateTokenRequest, _tallship_v1_ClusterInput>;
  
  /**
   * A backup of the cluster state for `tsctl cluster restore`.
   */
  Snapshot: grpc.handleServerStreamingCall<_tallship_v1_SnapshotRequest, _tallship_v1_SnapshotChunkInput>;
  
  /**
   * A byte stream to one node: see TunnelTarget.
   */
  Tunnel: grpc.handleBidiStreamingCall<_tallship_v1_TunnelFrame, _tallship_v1_TunnelFrameInput>;
  
  /**
   * First the objects that match (`CREATED`), then `caught_up`, then changes as they are committed.
   */
  Watch: grpc.handleServerStreamingCall<_tallship_v1_WatchRequest, _tallship_v1_WatchEventInput>;
  
}

export interface ControlDefinition extends grpc.ServiceDefinition {
  AdoptVolume: MethodDefinition<_tallship_v1_VolumeCopyRequestInput, _tallship_v1_VolumeListInput, _tallship_v1_VolumeCopyRequest, _tallship_v1_VolumeList>
  Change: MethodDefinition<_tallship_v1_ChangeRequestInput, _tallship_v1_ObjectListInput, _tallship_v1_ChangeRequest, _tallship_v1_ObjectList>
  CreateCredential: MethodDefinition<_tallship_v1_CreateCredentialRequestInput, _tallship_v1_ClientCredentialInput, _tallship_v1_CreateCredentialRequest, _tallship_v1_ClientCredential>
  ForgetVolume: MethodDefinition<_tallship_v1_VolumeCopyRequestInput, _tallship_v1_VolumeListInput, _tallship_v1_VolumeCopyRequest, _tallship_v1_VolumeList>
  Get: MethodDefinition<_tallship_v1_GetRequestInput, _tallship_v1_ObjectInput, _tallship_v1_GetRequest, _tallship_v1_Object>
  List: MethodDefinition<_tallship_v1_ListRequestInput, _tallship_v1_ObjectListInput, _tallship_v1_ListRequest, _tallship_v1_ObjectList>
  ListCredentials: MethodDefinition<_tallship_v1_ListCredentialsRequestInput, _tallship_v1_CredentialListInput, _tallship_v1_ListCredentialsRequest, _tallship_v1_CredentialList>
  ListStackRevisions: MethodDefinition<_tallship_v1_ListStackRevisionsRequestInput, _tallship_v1_StackHistoryInput, _tallship_v1_ListStackRevisionsRequest, _tallship_v1_StackHistory>
  ListVolumes: MethodDefinition<_tallship_v1_ListVolumesRequestInput, _tallship_v1_VolumeListInput, _tallship_v1_ListVolumesRequest, _tallship_v1_VolumeList>
  Logs: MethodDefinition<_tallship_v1_LogsRequestInput, _tallship_v1_LogRecordInput, _tallship_v1_LogsRequest, _tallship_v1_LogRecord>
  Metrics: MethodDefinition<_tallship_v1_MetricsRequestInput, _tallship_v1_MetricsAnswerInput, _tallship_v1_MetricsRequest, _tallship_v1_MetricsAnswer>
  MoveVolume: MethodDefinition<_tallship_v1_MoveVolumeRequestInput, _tallship_v1_VolumeMoveStatusInput, _tallship_v1_MoveVolumeRequest, _tallship_v1_VolumeMoveStatus>
  PlanVolumes: MethodDefinition<_tallship_v1_PlanVolumesRequestInput, _tallship_v1_VolumePlanInput, _tallship_v1_PlanVolumesRequest, _tallship_v1_VolumePlan>
  Rebalance: MethodDefinition<_tallship_v1_RebalanceRequestInput, _tallship_v1_RebalanceAnswerInput, _tallship_v1_RebalanceRequest, _tallship_v1_RebalanceAnswer>
  RecordStackRevision: MethodDefinition<_tallship_v1_RecordStackRevisionRequestInput, _tallship_v1_StackHistoryInput, _tallship_v1_RecordStackRevisionRequest, _tallship_v1_StackHistory>
  RestoreStackRevision: MethodDefinition<_tallship_v1_RestoreStackRevisionRequestInput, _tallship_v1_RestoreStackRevisionResponseInput, _tallship_v1_RestoreStackRevisionRequest, _tallship_v1_RestoreStackRevisionResponse>
  RevokeCredential: MethodDefinition<_tallship_v1_RevokeCredentialRequestInput, _tallship_v1_ClientCredentialInput, _tallship_v1_RevokeCredentialRequest, _tallship_v1_ClientCredential>
  RotateToken: MethodDefinition<_tallship_v1_RotateTokenRequestInput, _tallship_v1_ClusterInput, _tallship_v1_RotateTokenRequest, _tallship_v1_Cluster>
  Snapshot: MethodDefinition<_tallship_v1_SnapshotRequestInput, _tallship_v1_SnapshotChunkInput, _tallship_v1_SnapshotRequest, _tallship_v1_SnapshotChunk>
  Tunnel: MethodDefinition<_tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrame, _tallship_v1_TunnelFrame>
  Watch: MethodDefinition<_tallship_v1_WatchRequestInput, _tallship_v1_WatchEventInput, _tallship_v1_WatchRequest, _tallship_v1_WatchEvent>
}
