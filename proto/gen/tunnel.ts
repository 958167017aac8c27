// @ts-nocheck
import type * as grpc from '@grpc/grpc-js';
import type { EnumTypeDefinition, MessageTypeDefinition } from '@grpc/proto-loader';

import type { TunnelFrameInput as _tallship_v1_TunnelFrameInput, TunnelFrame as _tallship_v1_TunnelFrame } from './tallship/v1/TunnelFrame.ts';
import type { TunnelTargetInput as _tallship_v1_TunnelTargetInput, TunnelTarget as _tallship_v1_TunnelTarget } from './tallship/v1/TunnelTarget.ts';

type SubtypeConstructor<Constructor extends new (...args: any) => any, Subtype> = {
  new(...args: ConstructorParameters<Constructor>): Subtype;
};

export interface ProtoGrpcType {
  tallship: {
    v1: {
      TunnelFrame: MessageTypeDefinition<_tallship_v1_TunnelFrameInput, _tallship_v1_TunnelFrame>
      TunnelTarget: MessageTypeDefinition<_tallship_v1_TunnelTargetInput, _tallship_v1_TunnelTarget>
    }
  }
}

