// @ts-nocheck
import type * as grpc from '@grpc/grpc-js';
import type { EnumTypeDefinition, MessageTypeDefinition } from '@grpc/proto-loader';

import type { ListStackRevisionsRequestInput as _tallship_v1_ListStackRevisionsRequestInput, ListStackRevisionsRequest as _tallship_v1_ListStackRevisionsRequest } from './tallship/v1/ListStackRevisionsRequest.ts';
import type { RecordStackRevisionRequestInput as _tallship_v1_RecordStackRevisionRequestInput, RecordStackRevisionRequest as _tallship_v1_RecordStackRevisionRequest } from './tallship/v1/RecordStackRevisionRequest.ts';
import type { RestoreStackRevisionRequestInput as _tallship_v1_RestoreStackRevisionRequestInput, RestoreStackRevisionRequest as _tallship_v1_RestoreStackRevisionRequest } from './tallship/v1/RestoreStackRevisionRequest.ts';
import type { RestoreStackRevisionResponseInput as _tallship_v1_RestoreStackRevisionResponseInput, RestoreStackRevisionResponse as _tallship_v1_RestoreStackRevisionResponse } from './tallship/v1/RestoreStackRevisionResponse.ts';
import type { StackHistoryInput as _tallship_v1_StackHistoryInput, StackHistory as _tallship_v1_StackHistory } from './tallship/v1/StackHistory.ts';
import type { StackRevisionInput as _tallship_v1_StackRevisionInput, StackRevision as _tallship_v1_StackRevision } from './tallship/v1/StackRevision.ts';

type SubtypeConstructor<Constructor extends new (...args: any) => any, Subtype> = {
  new(...args: ConstructorParameters<Constructor>): Subtype;
};

export interface ProtoGrpcType {
  tallship: {
    v1: {
      ListStackRevisionsRequest: MessageTypeDefinition<_tallship_v1_ListStackRevisionsRequestInput, _tallship_v1_ListStackRevisionsRequest>
      RecordStackRevisionRequest: MessageTypeDefinition<_tallship_v1_RecordStackRevisionRequestInput, _tallship_v1_RecordStackRevisionRequest>
      RestoreStackRevisionRequest: MessageTypeDefinition<_tallship_v1_RestoreStackRevisionRequestInput, _tallship_v1_RestoreStackRevisionRequest>
      RestoreStackRevisionResponse: MessageTypeDefinition<_tallship_v1_RestoreStackRevisionResponseInput, _tallship_v1_RestoreStackRevisionResponse>
      StackHistory: MessageTypeDefinition<_tallship_v1_StackHistoryInput, _tallship_v1_StackHistory>
      StackRevision: MessageTypeDefinition<_tallship_v1_StackRevisionInput, _tallship_v1_StackRevision>
    }
  }
}

