// @ts-nocheck
import type * as grpc from '@grpc/grpc-js';
import type { EnumTypeDefinition, MessageTypeDefinition } from '@grpc/proto-loader';

import type { RaftBatchInput as _tallship_v1_RaftBatchInput, RaftBatch as _tallship_v1_RaftBatch } from './tallship/v1/RaftBatch.ts';
import type { RaftJoinAnswerInput as _tallship_v1_RaftJoinAnswerInput, RaftJoinAnswer as _tallship_v1_RaftJoinAnswer } from './tallship/v1/RaftJoinAnswer.ts';
import type { RaftJoinRequestInput as _tallship_v1_RaftJoinRequestInput, RaftJoinRequest as _tallship_v1_RaftJoinRequest } from './tallship/v1/RaftJoinRequest.ts';
import type { RaftMemberInput as _tallship_v1_RaftMemberInput, RaftMember as _tallship_v1_RaftMember } from './tallship/v1/RaftMember.ts';
import type { RaftSnapshotChunkInput as _tallship_v1_RaftSnapshotChunkInput, RaftSnapshotChunk as _tallship_v1_RaftSnapshotChunk } from './tallship/v1/RaftSnapshotChunk.ts';
import type { RaftStreamEndInput as _tallship_v1_RaftStreamEndInput, RaftStreamEnd as _tallship_v1_RaftStreamEnd } from './tallship/v1/RaftStreamEnd.ts';
import type { RaftTransportClient as _tallship_v1_RaftTransportClient, RaftTransportDefinition as _tallship_v1_RaftTransportDefinition } from './tallship/v1/RaftTransport.ts';

type SubtypeConstructor<Constructor extends new (...args: any) => any, Subtype> = {
  new(...args: ConstructorParameters<Constructor>): Subtype;
};

export interface ProtoGrpcType {
  tallship: {
    v1: {
      RaftBatch: MessageTypeDefinition<_tallship_v1_RaftBatchInput, _tallship_v1_RaftBatch>
      RaftJoinAnswer: MessageTypeDefinition<_tallship_v1_RaftJoinAnswerInput, _tallship_v1_RaftJoinAnswer>
      RaftJoinRequest: MessageTypeDefinition<_tallship_v1_RaftJoinRequestInput, _tallship_v1_RaftJoinRequest>
      RaftMember: MessageTypeDefinition<_tallship_v1_RaftMemberInput, _tallship_v1_RaftMember>
      RaftSnapshotChunk: MessageTypeDefinition<_tallship_v1_RaftSnapshotChunkInput, _tallship_v1_RaftSnapshotChunk>
      RaftStreamEnd: MessageTypeDefinition<_tallship_v1_RaftStreamEndInput, _tallship_v1_RaftStreamEnd>
      /**
       * Between managers only.
       */
      RaftTransport: SubtypeConstructor<typeof grpc.Client, _tallship_v1_RaftTransportClient> & { service: _tallship_v1_RaftTransportDefinition }
    }
  }
}

