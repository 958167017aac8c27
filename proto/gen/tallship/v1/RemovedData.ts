// @ts-nocheck
// Original file: volumes.proto

import type { AnonymousMountInput as _tallship_v1_AnonymousMountInput, AnonymousMount as _tallship_v1_AnonymousMount } from '../../tallship/v1/AnonymousMount.ts';

export interface RemovedDataInput {
  'bySource'?: ({[key: string]: _tallship_v1_AnonymousMountInput});
}

export interface RemovedData {
  'bySource': ({[key: string]: _tallship_v1_AnonymousMount});
}
