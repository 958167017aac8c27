// @ts-nocheck
// Original file: dispatcher.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { AgentMessageInput as _tallship_v1_AgentMessageInput, AgentMessage as _tallship_v1_AgentMessage } from '../../tallship/v1/AgentMessage.ts';
import type { FetchContentRequestInput as _tallship_v1_FetchContentRequestInput, FetchContentRequest as _tallship_v1_FetchContentRequest } from '../../tallship/v1/FetchContentRequest.ts';
import type { LeaseInput as _tallship_v1_LeaseInput, Lease as _tallship_v1_Lease } from '../../tallship/v1/Lease.ts';
import type { LeaseRequestInput as _tallship_v1_LeaseRequestInput, LeaseRequest as _tallship_v1_LeaseRequest } from '../../tallship/v1/LeaseRequest.ts';
import type { LeaveAnswerInput as _tallship_v1_LeaveAnswerInput, LeaveAnswer as _tallship_v1_LeaveAnswer } from '../../tallship/v1/LeaveAnswer.ts';
import type { LeaveRequestInput as _tallship_v1_LeaveRequestInput, LeaveRequest as _tallship_v1_LeaveRequest } from '../../tallship/v1/LeaveRequest.ts';
import type { ManagerMessageInput as _tallship_v1_ManagerMessageInput, ManagerMessage as _tallship_v1_ManagerMessage } from '../../tallship/v1/ManagerMessage.ts';
import type { NetworkStateInput as _tallship_v1_NetworkStateInput, NetworkState as _tallship_v1_NetworkState } from '../../tallship/v1/NetworkState.ts';
import type { NetworkStateRequestInput as _tallship_v1_NetworkStateRequestInput, NetworkStateRequest as _tallship_v1_NetworkStateRequest } from '../../tallship/v1/NetworkStateRequest.ts';
import type { ReplicateContentRequestInput as _tallship_v1_ReplicateContentRequestInput, ReplicateContentRequest as _tallship_v1_ReplicateContentRequest } from '../../tallship/v1/ReplicateContentRequest.ts';
import type { ReplicationStatusInput as _tallship_v1_ReplicationStatusInput, ReplicationStatus as _tallship_v1_ReplicationStatus } from '../../tallship/v1/ReplicationStatus.ts';
import type { TunnelFrameInput as _tallship_v1_TunnelFrameInput, TunnelFrame as _tallship_v1_TunnelFrame } from '../../tallship/v1/TunnelFrame.ts';

/**
 * Between agents and the leader. Only agents dial. A manager that does not lead answers `unavailable` with the metadata entry
 * `ts-leader: host:port`.
 */
export interface DispatcherClient extends grpc.Client {
  /**
   * The agent's end of a tunnel: the first frame names it in the metadata entry `ts-tunnel`.
   */
  AcceptTunnel(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrame>;
  AcceptTunnel(options?: grpc.CallOptions): grpc.ClientDuplexStream<_tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrame>;
  /**
   * The agent's end of a tunnel: the first frame names it in the metadata entry `ts-tunnel`.
   */
  acceptTunnel(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrame>;
  acceptTunnel(options?: grpc.CallOptions): grpc.ClientDuplexStream<_tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrame>;
  
  /**
   * Relays blobs from a node that holds them, concatenated in request order. The caller must need the content for a task, or have
   * been told to hold it.
   */
  FetchContent(argument: _tallship_v1_FetchContentRequestInput, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_TunnelFrame>;
  FetchContent(argument: _tallship_v1_FetchContentRequestInput, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_TunnelFrame>;
  /**
   * Relays blobs from a node that holds them, concatenated in request order. The caller must need the content for a task, or have
   * been told to hold it.
   */
  fetchContent(argument: _tallship_v1_FetchContentRequestInput, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_TunnelFrame>;
  fetchContent(argument: _tallship_v1_FetchContentRequestInput, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_TunnelFrame>;
  
  /**
   * Complete state of one network, for an agent without feeds. The node must have a task in the network.
   */
  GetNetworkState(argument: _tallship_v1_NetworkStateRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_NetworkState>): grpc.ClientUnaryCall;
  GetNetworkState(argument: _tallship_v1_NetworkStateRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_NetworkState>): grpc.ClientUnaryCall;
  GetNetworkState(argument: _tallship_v1_NetworkStateRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_NetworkState>): grpc.ClientUnaryCall;
  GetNetworkState(argument: _tallship_v1_NetworkStateRequestInput, callback: grpc.requestCallback<_tallship_v1_NetworkState>): grpc.ClientUnaryCall;
  /**
   * Complete state of one network, for an agent without feeds. The node must have a task in the network.
   */
  getNetworkState(argument: _tallship_v1_NetworkStateRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_NetworkState>): grpc.ClientUnaryCall;
  getNetworkState(argument: _tallship_v1_NetworkStateRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_NetworkState>): grpc.ClientUnaryCall;
  getNetworkState(argument: _tallship_v1_NetworkStateRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_NetworkState>): grpc.ClientUnaryCall;
  getNetworkState(argument: _tallship_v1_NetworkStateRequestInput, callback: grpc.requestCallback<_tallship_v1_NetworkState>): grpc.ClientUnaryCall;
  
  /**
   * The node leaves the cluster. Its tasks are rescheduled without waiting for a heartbeat timeout.
   */
  Leave(argument: _tallship_v1_LeaveRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_LeaveAnswer>): grpc.ClientUnaryCall;
  Leave(argument: _tallship_v1_LeaveRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_LeaveAnswer>): grpc.ClientUnaryCall;
  Leave(argument: _tallship_v1_LeaveRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_LeaveAnswer>): grpc.ClientUnaryCall;
  Leave(argument: _tallship_v1_LeaveRequestInput, callback: grpc.requestCallback<_tallship_v1_LeaveAnswer>): grpc.ClientUnaryCall;
  /**
   * The node leaves the cluster. Its tasks are rescheduled without waiting for a heartbeat timeout.
   */
  leave(argument: _tallship_v1_LeaveRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_LeaveAnswer>): grpc.ClientUnaryCall;
  leave(argument: _tallship_v1_LeaveRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_LeaveAnswer>): grpc.ClientUnaryCall;
  leave(argument: _tallship_v1_LeaveRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_LeaveAnswer>): grpc.ClientUnaryCall;
  leave(argument: _tallship_v1_LeaveRequestInput, callback: grpc.requestCallback<_tallship_v1_LeaveAnswer>): grpc.ClientUnaryCall;
  
  /**
   * Acquires or extends a fenced task's right to run.
   */
  RenewLease(argument: _tallship_v1_LeaseRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_Lease>): grpc.ClientUnaryCall;
  RenewLease(argument: _tallship_v1_LeaseRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_Lease>): grpc.ClientUnaryCall;
  RenewLease(argument: _tallship_v1_LeaseRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_Lease>): grpc.ClientUnaryCall;
  RenewLease(argument: _tallship_v1_LeaseRequestInput, callback: grpc.requestCallback<_tallship_v1_Lease>): grpc.ClientUnaryCall;
  /**
   * Acquires or extends a fenced task's right to run.
   */
  renewLease(argument: _tallship_v1_LeaseRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_Lease>): grpc.ClientUnaryCall;
  renewLease(argument: _tallship_v1_LeaseRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_Lease>): grpc.ClientUnaryCall;
  renewLease(argument: _tallship_v1_LeaseRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_Lease>): grpc.ClientUnaryCall;
  renewLease(argument: _tallship_v1_LeaseRequestInput, callback: grpc.requestCallback<_tallship_v1_Lease>): grpc.ClientUnaryCall;
  
  /**
   * Starts replicating content that no service refers to yet, and reports the progress. Only for agents of manager nodes.
   */
  ReplicateContent(argument: _tallship_v1_ReplicateContentRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ReplicationStatus>): grpc.ClientUnaryCall;
  ReplicateContent(argument: _tallship_v1_ReplicateContentRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_ReplicationStatus>): grpc.ClientUnaryCall;
  ReplicateContent(argument: _tallship_v1_ReplicateContentRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ReplicationStatus>): grpc.ClientUnaryCall;
  ReplicateContent(argument: _tallship_v1_ReplicateContentRequestInput, callback: grpc.requestCallback<_tallship_v1_ReplicationStatus>): grpc.ClientUnaryCall;
  /**
   * Starts replicating content that no service refers to yet, and reports the progress. Only for agents of manager nodes.
   */
  replicateContent(argument: _tallship_v1_ReplicateContentRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ReplicationStatus>): grpc.ClientUnaryCall;
  replicateContent(argument: _tallship_v1_ReplicateContentRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_ReplicationStatus>): grpc.ClientUnaryCall;
  replicateContent(argument: _tallship_v1_ReplicateContentRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_ReplicationStatus>): grpc.ClientUnaryCall;
  replicateContent(argument: _tallship_v1_ReplicateContentRequestInput, callback: grpc.requestCallback<_tallship_v1_ReplicationStatus>): grpc.ClientUnaryCall;
  
  /**
   * Lives as long as the node is ready. The agent sends `hello` first; the manager answers `welcome` and then all assignments.
   */
  Session(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_tallship_v1_AgentMessageInput, _tallship_v1_ManagerMessage>;
  Session(options?: grpc.CallOptions): grpc.ClientDuplexStream<_tallship_v1_AgentMessageInput, _tallship_v1_ManagerMessage>;
  /**
   * Lives as long as the node is ready. The agent sends `hello` first; the manager answers `welcome` and then all assignments.
   */
  session(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_tallship_v1_AgentMessageInput, _tallship_v1_ManagerMessage>;
  session(options?: grpc.CallOptions): grpc.ClientDuplexStream<_tallship_v1_AgentMessageInput, _tallship_v1_ManagerMessage>;
  
}

/**
 * Between agents and the leader. Only agents dial. A manager that does not lead answers `unavailable` with the metadata entry
 * `ts-leader: host:port`.
 */
export interface DispatcherHandlers extends grpc.UntypedServiceImplementation {
  /**
   * The agent's end of a tunnel: the first frame names it in the metadata entry `ts-tunnel`.
   */
  AcceptTunnel: grpc.handleBidiStreamingCall<_tallship_v1_TunnelFrame, _tallship_v1_TunnelFrameInput>;
  
  /**
   * Relays blobs from a node that holds them, concatenated in request order. The caller must need the content for a task, or have
   * been told to hold it.
   */
  FetchContent: grpc.handleServerStreamingCall<_tallship_v1_FetchContentRequest, _tallship_v1_TunnelFrameInput>;
  
  /**
   * Complete state of one network, for an agent without feeds. The node must have a task in the network.
   */
  GetNetworkState: grpc.handleUnaryCall<_tallship_v1_NetworkStateRequest, _tallship_v1_NetworkStateInput>;
  
  /**
   * The node leaves the cluster. Its tasks are rescheduled without waiting for a heartbeat timeout.
   */
  Leave: grpc.handleUnaryCall<_tallship_v1_LeaveRequest, _tallship_v1_LeaveAnswerInput>;
  
  /**
   * Acquires or extends a fenced task's right to run.
   */
  RenewLease: grpc.handleUnaryCall<_tallship_v1_LeaseRequest, _tallship_v1_LeaseInput>;
  
  /**
   * Starts replicating content that no service refers to yet, and reports the progress. Only for agents of manager nodes.
   */
  ReplicateContent: grpc.handleUnaryCall<_tallship_v1_ReplicateContentRequest, _tallship_v1_ReplicationStatusInput>;
  
  /**
   * Lives as long as the node is ready. The agent sends `hello` first; the manager answers `welcome` and then all assignments.
   */
  Session: grpc.handleBidiStreamingCall<_tallship_v1_AgentMessage, _tallship_v1_ManagerMessageInput>;
  
}

export interface DispatcherDefinition extends grpc.ServiceDefinition {
  AcceptTunnel: MethodDefinition<_tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrame, _tallship_v1_TunnelFrame>
  FetchContent: MethodDefinition<_tallship_v1_FetchContentRequestInput, _tallship_v1_TunnelFrameInput, _tallship_v1_FetchContentRequest, _tallship_v1_TunnelFrame>
  GetNetworkState: MethodDefinition<_tallship_v1_NetworkStateRequestInput, _tallship_v1_NetworkStateInput, _tallship_v1_NetworkStateRequest, _tallship_v1_NetworkState>
  Leave: MethodDefinition<_tallship_v1_LeaveRequestInput, _tallship_v1_LeaveAnswerInput, _tallship_v1_LeaveRequest, _tallship_v1_LeaveAnswer>
  RenewLease: MethodDefinition<_tallship_v1_LeaseRequestInput, _tallship_v1_LeaseInput, _tallship_v1_LeaseRequest, _tallship_v1_Lease>
  ReplicateContent: MethodDefinition<_tallship_v1_ReplicateContentRequestInput, _tallship_v1_ReplicationStatusInput, _tallship_v1_ReplicateContentRequest, _tallship_v1_ReplicationStatus>
  Session: MethodDefinition<_tallship_v1_AgentMessageInput, _tallship_v1_ManagerMessageInput, _tallship_v1_AgentMessage, _tallship_v1_ManagerMessage>
}
