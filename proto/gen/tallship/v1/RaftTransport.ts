// @ts-nocheck
// Original file: raft.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { RaftBatchInput as _tallship_v1_RaftBatchInput, RaftBatch as _tallship_v1_RaftBatch } from '../../tallship/v1/RaftBatch.ts';
import type { RaftJoinAnswerInput as _tallship_v1_RaftJoinAnswerInput, RaftJoinAnswer as _tallship_v1_RaftJoinAnswer } from '../../tallship/v1/RaftJoinAnswer.ts';
import type { RaftJoinRequestInput as _tallship_v1_RaftJoinRequestInput, RaftJoinRequest as _tallship_v1_RaftJoinRequest } from '../../tallship/v1/RaftJoinRequest.ts';
import type { RaftSnapshotChunkInput as _tallship_v1_RaftSnapshotChunkInput, RaftSnapshotChunk as _tallship_v1_RaftSnapshotChunk } from '../../tallship/v1/RaftSnapshotChunk.ts';
import type { RaftStreamEndInput as _tallship_v1_RaftStreamEndInput, RaftStreamEnd as _tallship_v1_RaftStreamEnd } from '../../tallship/v1/RaftStreamEnd.ts';

/**
 * Between managers only.
 */
export interface RaftTransportClient extends grpc.Client {
  /**
   * Adds the calling node as a learner; it becomes a voter when it has caught up.
   */
  Join(argument: _tallship_v1_RaftJoinRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RaftJoinAnswer>): grpc.ClientUnaryCall;
  Join(argument: _tallship_v1_RaftJoinRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RaftJoinAnswer>): grpc.ClientUnaryCall;
  Join(argument: _tallship_v1_RaftJoinRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RaftJoinAnswer>): grpc.ClientUnaryCall;
  Join(argument: _tallship_v1_RaftJoinRequestInput, callback: grpc.requestCallback<_tallship_v1_RaftJoinAnswer>): grpc.ClientUnaryCall;
  /**
   * Adds the calling node as a learner; it becomes a voter when it has caught up.
   */
  join(argument: _tallship_v1_RaftJoinRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RaftJoinAnswer>): grpc.ClientUnaryCall;
  join(argument: _tallship_v1_RaftJoinRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RaftJoinAnswer>): grpc.ClientUnaryCall;
  join(argument: _tallship_v1_RaftJoinRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RaftJoinAnswer>): grpc.ClientUnaryCall;
  join(argument: _tallship_v1_RaftJoinRequestInput, callback: grpc.requestCallback<_tallship_v1_RaftJoinAnswer>): grpc.ClientUnaryCall;
  
  /**
   * A store snapshot in chunks; the first names the message it belongs to.
   */
  SendSnapshot(metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftSnapshotChunkInput>;
  SendSnapshot(metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftSnapshotChunkInput>;
  SendSnapshot(options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftSnapshotChunkInput>;
  SendSnapshot(callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftSnapshotChunkInput>;
  /**
   * A store snapshot in chunks; the first names the message it belongs to.
   */
  sendSnapshot(metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftSnapshotChunkInput>;
  sendSnapshot(metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftSnapshotChunkInput>;
  sendSnapshot(options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftSnapshotChunkInput>;
  sendSnapshot(callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftSnapshotChunkInput>;
  
  /**
   * One long-lived stream of batched messages per peer and direction. A response rejects the stream and gives the reason.
   */
  Stream(metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftBatchInput>;
  Stream(metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftBatchInput>;
  Stream(options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftBatchInput>;
  Stream(callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftBatchInput>;
  /**
   * One long-lived stream of batched messages per peer and direction. A response rejects the stream and gives the reason.
   */
  stream(metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftBatchInput>;
  stream(metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftBatchInput>;
  stream(options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftBatchInput>;
  stream(callback: grpc.requestCallback<_tallship_v1_RaftStreamEnd>): grpc.ClientWritableStream<_tallship_v1_RaftBatchInput>;
  
}

/**
 * Between managers only.
 */
export interface RaftTransportHandlers extends grpc.UntypedServiceImplementation {
  /**
   * Adds the calling node as a learner; it becomes a voter when it has caught up.
   */
  Join: grpc.handleUnaryCall<_tallship_v1_RaftJoinRequest, _tallship_v1_RaftJoinAnswerInput>;
  
  /**
   * A store snapshot in chunks; the first names the message it belongs to.
   */
  SendSnapshot: grpc.handleClientStreamingCall<_tallship_v1_RaftSnapshotChunk, _tallship_v1_RaftStreamEndInput>;
  
  /**
   * One long-lived stream of batched messages per peer and direction. A response rejects the stream and gives the reason.
   */
  Stream: grpc.handleClientStreamingCall<_tallship_v1_RaftBatch, _tallship_v1_RaftStreamEndInput>;
  
}

export interface RaftTransportDefinition extends grpc.ServiceDefinition {
  Join: MethodDefinition<_tallship_v1_RaftJoinRequestInput, _tallship_v1_RaftJoinAnswerInput, _tallship_v1_RaftJoinRequest, _tallship_v1_RaftJoinAnswer>
  SendSnapshot: MethodDefinition<_tallship_v1_RaftSnapshotChunkInput, _tallship_v1_RaftStreamEndInput, _tallship_v1_RaftSnapshotChunk, _tallship_v1_RaftStreamEnd>
  Stream: MethodDefinition<_tallship_v1_RaftBatchInput, _tallship_v1_RaftStreamEndInput, _tallship_v1_RaftBatch, _tallship_v1_RaftStreamEnd>
}
