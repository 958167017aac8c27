// @ts-nocheck
// Original file: ingress-state.proto

import type { IngressRouteInput as _tallship_v1_IngressRouteInput, IngressRoute as _tallship_v1_IngressRoute } from '../../tallship/v1/IngressRoute.ts';

export interface StandbyRoutesInput {
  'routes'?: (_tallship_v1_IngressRouteInput)[];
}

export interface StandbyRoutes {
  'routes': (_tallship_v1_IngressRoute)[];
}
