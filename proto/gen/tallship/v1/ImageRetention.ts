// @ts-nocheck
// Original file: dispatcher.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { RetainedImagesInput as _tallship_v1_RetainedImagesInput, RetainedImages as _tallship_v1_RetainedImages } from '../../tallship/v1/RetainedImages.ts';
import type { RetainedImagesRequestInput as _tallship_v1_RetainedImagesRequestInput, RetainedImagesRequest as _tallship_v1_RetainedImagesRequest } from '../../tallship/v1/RetainedImagesRequest.ts';

/**
 * Tells agents which images they must not collect. Any manager answers.
 */
export interface ImageRetentionClient extends grpc.Client {
  List(argument: _tallship_v1_RetainedImagesRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RetainedImages>): grpc.ClientUnaryCall;
  List(argument: _tallship_v1_RetainedImagesRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RetainedImages>): grpc.ClientUnaryCall;
  List(argument: _tallship_v1_RetainedImagesRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RetainedImages>): grpc.ClientUnaryCall;
  List(argument: _tallship_v1_RetainedImagesRequestInput, callback: grpc.requestCallback<_tallship_v1_RetainedImages>): grpc.ClientUnaryCall;
  list(argument: _tallship_v1_RetainedImagesRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RetainedImages>): grpc.ClientUnaryCall;
  list(argument: _tallship_v1_RetainedImagesRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RetainedImages>): grpc.ClientUnaryCall;
  list(argument: _tallship_v1_RetainedImagesRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RetainedImages>): grpc.ClientUnaryCall;
  list(argument: _tallship_v1_RetainedImagesRequestInput, callback: grpc.requestCallback<_tallship_v1_RetainedImages>): grpc.ClientUnaryCall;
  
}

/**
 * Tells agents which images they must not collect. Any manager answers.
 */
export interface ImageRetentionHandlers extends grpc.UntypedServiceImplementation {
  List: grpc.handleUnaryCall<_tallship_v1_RetainedImagesRequest, _tallship_v1_RetainedImagesInput>;
  
}

export interface ImageRetentionDefinition extends grpc.ServiceDefinition {
  List: MethodDefinition<_tallship_v1_RetainedImagesRequestInput, _tallship_v1_RetainedImagesInput, _tallship_v1_RetainedImagesRequest, _tallship_v1_RetainedImages>
}
