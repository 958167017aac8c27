// @ts-nocheck
// Original file: encryption.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { GetKeySettingsRequestInput as _tallship_v1_GetKeySettingsRequestInput, GetKeySettingsRequest as _tallship_v1_GetKeySettingsRequest } from '../../tallship/v1/GetKeySettingsRequest.ts';
import type { KeySettingsInput as _tallship_v1_KeySettingsInput, KeySettings as _tallship_v1_KeySettings } from '../../tallship/v1/KeySettings.ts';
import type { RotateKeysRequestInput as _tallship_v1_RotateKeysRequestInput, RotateKeysRequest as _tallship_v1_RotateKeysRequest } from '../../tallship/v1/RotateKeysRequest.ts';
import type { RotateKeysResponseInput as _tallship_v1_RotateKeysResponseInput, RotateKeysResponse as _tallship_v1_RotateKeysResponse } from '../../tallship/v1/RotateKeysResponse.ts';
import type { UseDataKeyRequestInput as _tallship_v1_UseDataKeyRequestInput, UseDataKeyRequest as _tallship_v1_UseDataKeyRequest } from '../../tallship/v1/UseDataKeyRequest.ts';
import type { UseDataKeyResponseInput as _tallship_v1_UseDataKeyResponseInput, UseDataKeyResponse as _tallship_v1_UseDataKeyResponse } from '../../tallship/v1/UseDataKeyResponse.ts';

/**
 * Encryption at rest. An agent holds its manager's data keys, and calls this service on the local socket.
 */
export interface StateEncryptionClient extends grpc.Client {
  GetKeySettings(argument: _tallship_v1_GetKeySettingsRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_KeySettings>): grpc.ClientUnaryCall;
  GetKeySettings(argument: _tallship_v1_GetKeySettingsRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_KeySettings>): grpc.ClientUnaryCall;
  GetKeySettings(argument: _tallship_v1_GetKeySettingsRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_KeySettings>): grpc.ClientUnaryCall;
  GetKeySettings(argument: _tallship_v1_GetKeySettingsRequestInput, callback: grpc.requestCallback<_tallship_v1_KeySettings>): grpc.ClientUnaryCall;
  getKeySettings(argument: _tallship_v1_GetKeySettingsRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_KeySettings>): grpc.ClientUnaryCall;
  getKeySettings(argument: _tallship_v1_GetKeySettingsRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_KeySettings>): grpc.ClientUnaryCall;
  getKeySettings(argument: _tallship_v1_GetKeySettingsRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_KeySettings>): grpc.ClientUnaryCall;
  getKeySettings(argument: _tallship_v1_GetKeySettingsRequestInput, callback: grpc.requestCallback<_tallship_v1_KeySettings>): grpc.ClientUnaryCall;
  
  /**
   * Makes every manager replace its data key. Other managers forward this call to the leader.
   */
  RotateKeys(argument: _tallship_v1_RotateKeysRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RotateKeysResponse>): grpc.ClientUnaryCall;
  RotateKeys(argument: _tallship_v1_RotateKeysRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RotateKeysResponse>): grpc.ClientUnaryCall;
  RotateKeys(argument: _tallship_v1_RotateKeysRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RotateKeysResponse>): grpc.ClientUnaryCall;
  RotateKeys(argument: _tallship_v1_RotateKeysRequestInput, callback: grpc.requestCallback<_tallship_v1_RotateKeysResponse>): grpc.ClientUnaryCall;
  /**
   * Makes every manager replace its data key. Other managers forward this call to the leader.
   */
  rotateKeys(argument: _tallship_v1_RotateKeysRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RotateKeysResponse>): grpc.ClientUnaryCall;
  rotateKeys(argument: _tallship_v1_RotateKeysRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_RotateKeysResponse>): grpc.ClientUnaryCall;
  rotateKeys(argument: _tallship_v1_RotateKeysRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_RotateKeysResponse>): grpc.ClientUnaryCall;
  rotateKeys(argument: _tallship_v1_RotateKeysRequestInput, callback: grpc.requestCallback<_tallship_v1_RotateKeysResponse>): grpc.ClientUnaryCall;
  
  /**
   * Returns once this manager's log and snapshots need no other key.
   */
  UseDataKey(argument: _tallship_v1_UseDataKeyRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_UseDataKeyResponse>): grpc.ClientUnaryCall;
  UseDataKey(argument: _tallship_v1_UseDataKeyRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_UseDataKeyResponse>): grpc.ClientUnaryCall;
  UseDataKey(argument: _tallship_v1_UseDataKeyRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_UseDataKeyResponse>): grpc.ClientUnaryCall;
  UseDataKey(argument: _tallship_v1_UseDataKeyRequestInput, callback: grpc.requestCallback<_tallship_v1_UseDataKeyResponse>): grpc.ClientUnaryCall;
  /**
   * Returns once this manager's log and snapshots need no other key.
   */
  useDataKey(argument: _tallship_v1_UseDataKeyRequestInput, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_UseDataKeyResponse>): grpc.ClientUnaryCall;
  useDataKey(argument: _tallship_v1_UseDataKeyRequestInput, metadata: grpc.Metadata, callback: grpc.requestCallback<_tallship_v1_UseDataKeyResponse>): grpc.ClientUnaryCall;
  useDataKey(argument: _tallship_v1_UseDataKeyRequestInput, options: grpc.CallOptions, callback: grpc.requestCallback<_tallship_v1_UseDataKeyResponse>): grpc.ClientUnaryCall;
  useDataKey(argument: _tallship_v1_UseDataKeyRequestInput, callback: grpc.requestCallback<_tallship_v1_UseDataKeyResponse>): grpc.ClientUnaryCall;
  
}

/**
 * Encryption at rest. An agent holds its manager's data keys, and calls this service on the local socket.
 */
export interface StateEncryptionHandlers extends grpc.UntypedServiceImplementation {
  GetKeySettings: grpc.handleUnaryCall<_tallship_v1_GetKeySettingsRequest, _tallship_v1_KeySettingsInput>;
  
  /**
   * Makes every manager replace its data key. Other managers forward this call to the leader.
   */
  RotateKeys: grpc.handleUnaryCall<_tallship_v1_RotateKeysRequest, _tallship_v1_RotateKeysResponseInput>;
  
  /**
   * Returns once this manager's log and snapshots need no other key.
   */
  UseDataKey: grpc.handleUnaryCall<_tallship_v1_UseDataKeyRequest, _tallship_v1_UseDataKeyResponseInput>;
  
}

export interface StateEncryptionDefinition extends grpc.ServiceDefinition {
  GetKeySettings: MethodDefinition<_tallship_v1_GetKeySettingsRequestInput, _tallship_v1_KeySettingsInput, _tallship_v1_GetKeySettingsRequest, _tallship_v1_KeySettings>
  RotateKeys: MethodDefinition<_tallship_v1_RotateKeysRequestInput, _tallship_v1_RotateKeysResponseInput, _tallship_v1_RotateKeysRequest, _tallship_v1_RotateKeysResponse>
  UseDataKey: MethodDefinition<_tallship_v1_UseDataKeyRequestInput, _tallship_v1_UseDataKeyResponseInput, _tallship_v1_UseDataKeyRequest, _tallship_v1_UseDataKeyResponse>
}
