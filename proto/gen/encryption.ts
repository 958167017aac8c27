// @ts-nocheck
import type * as grpc from '@grpc/grpc-js';
import type { EnumTypeDefinition, MessageTypeDefinition } from '@grpc/proto-loader';

import type { GetKeySettingsRequestInput as _tallship_v1_GetKeySettingsRequestInput, GetKeySettingsRequest as _tallship_v1_GetKeySettingsRequest } from './tallship/v1/GetKeySettingsRequest.ts';
import type { KeySettingsInput as _tallship_v1_KeySettingsInput, KeySettings as _tallship_v1_KeySettings } from './tallship/v1/KeySettings.ts';
import type { RotateKeysRequestInput as _tallship_v1_RotateKeysRequestInput, RotateKeysRequest as _tallship_v1_RotateKeysRequest } from './tallship/v1/RotateKeysRequest.ts';
import type { RotateKeysResponseInput as _tallship_v1_RotateKeysResponseInput, RotateKeysResponse as _tallship_v1_RotateKeysResponse } from './tallship/v1/RotateKeysResponse.ts';
import type { StateEncryptionClient as _tallship_v1_StateEncryptionClient, StateEncryptionDefinition as _tallship_v1_StateEncryptionDefinition } from './tallship/v1/StateEncryption.ts';
import type { StoredKeySettingsInput as _tallship_v1_StoredKeySettingsInput, StoredKeySettings as _tallship_v1_StoredKeySettings } from './tallship/v1/StoredKeySettings.ts';
import type { UseDataKeyRequestInput as _tallship_v1_UseDataKeyRequestInput, UseDataKeyRequest as _tallship_v1_UseDataKeyRequest } from './tallship/v1/UseDataKeyRequest.ts';
import type { UseDataKeyResponseInput as _tallship_v1_UseDataKeyResponseInput, UseDataKeyResponse as _tallship_v1_UseDataKeyResponse } from './tallship/v1/UseDataKeyResponse.ts';

type SubtypeConstructor<Constructor extends new (...args: any) => any, Subtype> = {
  new(...args: ConstructorParameters<Constructor>): Subtype;
};

export interface ProtoGrpcType {
  tallship: {
    v1: {
      GetKeySettingsRequest: MessageTypeDefinition<_tallship_v1_GetKeySettingsRequestInput, _tallship_v1_GetKeySettingsRequest>
      KeySettings: MessageTypeDefinition<_tallship_v1_KeySettingsInput, _tallship_v1_KeySettings>
      RotateKeysRequest: MessageTypeDefinition<_tallship_v1_RotateKeysRequestInput, _tallship_v1_RotateKeysRequest>
      RotateKeysResponse: MessageTypeDefinition<_tallship_v1_RotateKeysResponseInput, _tallship_v1_RotateKeysResponse>
      /**
       * Encryption at rest. An agent holds its manager's data keys, and calls this service on the local socket.
       */
      StateEncryption: SubtypeConstructor<typeof grpc.Client, _tallship_v1_StateEncryptionClient> & { service: _tallship_v1_StateEncryptionDefinition }
      StoredKeySettings: MessageTypeDefinition<_tallship_v1_StoredKeySettingsInput, _tallship_v1_StoredKeySettings>
      UseDataKeyRequest: MessageTypeDefinition<_tallship_v1_UseDataKeyRequestInput, _tallship_v1_UseDataKeyRequest>
      UseDataKeyResponse: MessageTypeDefinition<_tallship_v1_UseDataKeyResponseInput, _tallship_v1_UseDataKeyResponse>
    }
  }
}

