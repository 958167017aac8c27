// @ts-nocheck
// Original file: data-changes.proto

import type { ServiceSpecInput as _tallship_v1_ServiceSpecInput, ServiceSpec as _tallship_v1_ServiceSpec } from '../../tallship/v1/ServiceSpec.ts';
import type { DumpMountInput as _tallship_v1_DumpMountInput, DumpMount as _tallship_v1_DumpMount } from '../../tallship/v1/DumpMount.ts';

export interface DumpEndInput {
  'spec'?: (_tallship_v1_ServiceSpecInput);
  /**
   * The source of each mount is that of the RestoreItem whose old or new data is mounted.
   */
  'mounts'?: (_tallship_v1_DumpMountInput)[];
  /**
   * What a leader of 0.4.0 runs to write or read the dump. Later leaders take the commands from the specs.
   */
  'command'?: (string)[];
}

export interface DumpEnd {
  'spec': (_tallship_v1_ServiceSpec);
  /**
   * The source of each mount is that of the RestoreItem whose old or new data is mounted.
   */
  'mounts': (_tallship_v1_DumpMount)[];
  /**
   * What a leader of 0.4.0 runs to write or read the dump. Later leaders take the commands from the specs.
   */
  'command': (string)[];
}
