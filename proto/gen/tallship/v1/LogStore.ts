// @ts-nocheck
// Original file: control.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { AppendLogsRequestInput as _tallship_v1_AppendLogsRequestInput, AppendLogsRequest as _tallship_v1_AppendLogsRequest } from '../../tallship/v1/AppendLogsRequest.ts';
import type { AppendLogsResponseInput as _tallship_v1_AppendLogsResponseInput, AppendLogsResponse as _tallship_v1_AppendLogsResponse } from '../../tallship/v1/AppendLogsResponse.ts';

/**
 * Between agents and every manager, leader or not: each manager keeps its own copy of the service logs.
 */
export interface LogStoreClient extends grpc.Client {
  /**
   * Stores each batch that continues its task's stored log. A batch without records only asks for the cursor.
   */
  Append(argument: _tallship_v1_AppendLogsRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_AppendLogsResponse>): grpc.ClientUnaryCall;
  Append(argument: _tallship_v1_AppendLogsRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_AppendLogsResponse>): grpc.ClientUnaryCall;
  Append(argument: _tallship_v1_AppendLogsRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_AppendLogsResponse>): grpc.ClientUnaryCall;
  Append(argument: _tallship_v1_AppendLogsRequestInput, callback: grpc.requestCallback<_tallship_v1_AppendLogsResponse>): grpc.ClientUnaryCall;
  /**
   * Stores each batch that continues its task's stored log. A batch without records only asks for the cursor.
   */
  append(argument: _tallship_v1_AppendLogsRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_AppendLogsResponse>): grpc.ClientUnaryCall;
  append(argument: _tallship_v1_AppendLogsRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_AppendLogsResponse>): grpc.ClientUnaryCall;
  append(argument: _tallship_v1_AppendLogsRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_AppendLogsResponse>): grpc.ClientUnaryCall;
  append(argument: _tallship_v1_AppendLogsRequestInput, callback: grpc.requestCallback<_tallship_v1_AppendLogsResponse>): grpc.ClientUnaryCall;
  
}

/**
 * Between agents and every manager, leader or not: each manager keeps its own copy of the service logs.
 */
export interface LogStoreHandlers extends grpc.UntypedServiceImplementation {
  /**
   * Stores each batch that continues its task's stored log. A batch without records only asks for the cursor.
   */
  Append: grpc.handleUnaryCall<_tallship_v1_AppendLogsRequest, _tallship_v1_AppendLogsResponseInput>;
  
}

export interface LogStoreDefinition extends grpc.ServiceDefinition {
  Append: MethodDefinition<_tallship_v1_AppendLogsRequestInput, _tallship_v1_AppendLogsResponseInput, _tallship_v1_AppendLogsRequest, _tallship_v1_AppendLogsResponse>
}
