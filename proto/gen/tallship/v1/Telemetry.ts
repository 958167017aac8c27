// @ts-nocheck
// Original file: telemetry.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { GetTopologyRequestInput as _tallship_v1_GetTopologyRequestInput, GetTopologyRequest as _tallship_v1_GetTopologyRequest } from '../../tallship/v1/GetTopologyRequest.ts';
import type { ListOutagesRequestInput as _tallship_v1_ListOutagesRequestInput, ListOutagesRequest as _tallship_v1_ListOutagesRequest } from '../../tallship/v1/ListOutagesRequest.ts';
import type { OutageListInput as _tallship_v1_OutageListInput, OutageList as _tallship_v1_OutageList } from '../../tallship/v1/OutageList.ts';
import type { ReadReportsRequestInput as _tallship_v1_ReadReportsRequestInput, ReadReportsRequest as _tallship_v1_ReadReportsRequest } from '../../tallship/v1/ReadReportsRequest.ts';
import type { ReportBatchInput as _tallship_v1_ReportBatchInput, ReportBatch as _tallship_v1_ReportBatch } from '../../tallship/v1/ReportBatch.ts';
import type { TopologySnapshotInput as _tallship_v1_TopologySnapshotInput, TopologySnapshot as _tallship_v1_TopologySnapshot } from '../../tallship/v1/TopologySnapshot.ts';

/**
 * Traffic, path health, resource usage and topology of the last 24 hours. Every manager answers from its own history.
 */
export interface TelemetryClient extends grpc.Client {
  /**
   * Fails with NOT_FOUND for a time that the history does not cover.
   */
  GetTopology(argument: _tallship_v1_GetTopologyRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_TopologySnapshot>): grpc.ClientUnaryCall;
  GetTopology(argument: _tallship_v1_GetTopologyRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_TopologySnapshot>): grpc.ClientUnaryCall;
  GetTopology(argument: _tallship_v1_GetTopologyRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_TopologySnapshot>): grpc.ClientUnaryCall;
  GetTopology(argument: _tallship_v1_GetTopologyRequestInput, callback: grpc.requestCallback<_tallship_v1_TopologySnapshot>): grpc.ClientUnaryCall;
  /**
   * Fails with NOT_FOUND for a time that the history does not cover.
   */
  getTopology(argument: _tallship_v1_GetTopologyRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_TopologySnapshot>): grpc.ClientUnaryCall;
  getTopology(argument: _tallship_v1_GetTopologyRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_TopologySnapshot>): grpc.ClientUnaryCall;
  getTopology(argument: _tallship_v1_GetTopologyRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_TopologySnapshot>): grpc.ClientUnaryCall;
  getTopology(argument: _tallship_v1_GetTopologyRequestInput, callback: grpc.requestCallback<_tallship_v1_TopologySnapshot>): grpc.ClientUnaryCall;
  
  ListOutages(argument: _tallship_v1_ListOutagesRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_OutageList>): grpc.ClientUnaryCall;
  ListOutages(argument: _tallship_v1_ListOutagesRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_OutageList>): grpc.ClientUnaryCall;
  ListOutages(argument: _tallship_v1_ListOutagesRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_OutageList>): grpc.ClientUnaryCall;
  ListOutages(argument: _tallship_v1_ListOutagesRequestInput, callback: grpc.requestCallback<_tallship_v1_OutageList>): grpc.ClientUnaryCall;
  listOutages(argument: _tallship_v1_ListOutagesRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_OutageList>): grpc.ClientUnaryCall;
  listOutages(argument: _tallship_v1_ListOutagesRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_OutageList>): grpc.ClientUnaryCall;
  listOutages(argument: _tallship_v1_ListOutagesRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_OutageList>): grpc.ClientUnaryCall;
  listOutages(argument: _tallship_v1_ListOutagesRequestInput, callback: grpc.requestCallback<_tallship_v1_OutageList>): grpc.ClientUnaryCall;
  
  /**
   * Reports with flows, failed DNS lookups and path health.
   */
  ReadFlows(argument: _tallship_v1_ReadReportsRequestInput, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_ReportBatch>;
  ReadFlows(argument: _tallship_v1_ReadReportsRequestInput, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_ReportBatch>;
  /**
   * Reports with flows, failed DNS lookups and path health.
   */
  readFlows(argument: _tallship_v1_ReadReportsRequestInput, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_ReportBatch>;
  readFlows(argument: _tallship_v1_ReadReportsRequestInput, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_ReportBatch>;
  
  /**
   * Reports with CPU and memory usage.
   */
  ReadStats(argument: _tallship_v1_ReadReportsRequestInput, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_ReportBatch>;
  ReadStats(argument: _tallship_v1_ReadReportsRequestInput, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_ReportBatch>;
  /**
   * Reports with CPU and memory usage.
   */
  readStats(argument: _tallship_v1_ReadReportsRequestInput, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_ReportBatch>;
  readStats(argument: _tallship_v1_ReadReportsRequestInput, options?: grpc.CallOptions): grpc.ClientReadableStream<_tallship_v1_ReportBatch>;
  
}

/**
 * Traffic, path health, resource usage and topology of the last 24 hours. Every manager answers from its own history.
 */
export interface TelemetryHandlers extends grpc.UntypedServiceImplementation {
  /**
   * Fails with NOT_FOUND for a time that the history does not cover.
   */
  GetTopology: grpc.handleUnaryCall<_tallship_v1_GetTopologyRequest, _tallship_v1_TopologySnapshotInput>;
  
  ListOutages: grpc.handleUnaryCall<_tallship_v1_ListOutagesRequest, _tallship_v1_OutageListInput>;
  
  /**
   * Reports with flows, failed DNS lookups and path health.
   */
  ReadFlows: grpc.handleServerStreamingCall<_tallship_v1_ReadReportsRequest, _tallship_v1_ReportBatchInput>;
  
  /**
   * Reports with CPU and memory usage.
   */
  ReadStats: grpc.handleServerStreamingCall<_tallship_v1_ReadReportsRequest, _tallship_v1_ReportBatchInput>;
  
}

export interface TelemetryDefinition extends grpc.ServiceDefinition {
  GetTopology: MethodDefinition<_tallship_v1_GetTopologyRequestInput, _tallship_v1_TopologySnapshotInput, _tallship_v1_GetTopologyRequest, _tallship_v1_TopologySnapshot>
  ListOutages: MethodDefinition<_tallship_v1_ListOutagesRequestInput, _tallship_v1_OutageListInput, _tallship_v1_ListOutagesRequest, _tallship_v1_OutageList>
  ReadFlows: MethodDefinition<_tallship_v1_ReadReportsRequestInput, _tallship_v1_ReportBatchInput, _tallship_v1_ReadReportsRequest, _tallship_v1_ReportBatch>
  ReadStats: MethodDefinition<_tallship_v1_ReadReportsRequestInput, _tallship_v1_ReportBatchInput, _tallship_v1_ReadReportsRequest, _tallship_v1_ReportBatch>
}
