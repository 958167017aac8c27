// @ts-nocheck
// Original file: node-steps.proto

import type { NodeStepTypeInput as _tallship_v1_NodeStepTypeInput, NodeStepType as _tallship_v1_NodeStepType } from '../../tallship/v1/NodeStepType.ts';
import type { AnonymousVolumesInput as _tallship_v1_AnonymousVolumesInput, AnonymousVolumes as _tallship_v1_AnonymousVolumes } from '../../tallship/v1/AnonymousVolumes.ts';
import type { DataSizeInput as _tallship_v1_DataSizeInput, DataSize as _tallship_v1_DataSize } from '../../tallship/v1/DataSize.ts';

export interface MoveStepRequestInput {
  'type'?: (_tallship_v1_NodeStepTypeInput);
  'id'?: (string);
  'sources'?: (string)[];
  /**
   * By `<service id>.<slot>`. The gate skips it, because version 2 agents know it although its message is newer.
   */
  'anonymous'?: ({[key: string]: _tallship_v1_AnonymousVolumesInput});
  /**
   * The sources of which the target has only what an earlier move left behind.
   */
  'replaceable'?: (string)[];
  'slots'?: (string)[];
  'measure'?: (boolean);
  'item'?: (string);
  /**
   * A CopyPass.
   */
  'pass'?: (string);
  'projectPaths'?: (string)[];
  'sizes'?: ({[key: string]: _tallship_v1_DataSizeInput});
  'files'?: (string)[];
  'records'?: ({[key: string]: string});
  /**
   * By item: the name under which the target keeps its stale copy, unless that is redundant. A path stays in its directory.
   */
  'keepAs'?: ({[key: string]: string});
}

export interface MoveStepRequest {
  'type': (_tallship_v1_NodeStepType);
  'id': (string);
  'sources': (string)[];
  /**
   * By `<service id>.<slot>`. The gate skips it, because version 2 agents know it although its message is newer.
   */
  'anonymous': ({[key: string]: _tallship_v1_AnonymousVolumes});
  /**
   * The sources of which the target has only what an earlier move left behind.
   */
  'replaceable': (string)[];
  'slots': (string)[];
  'measure'?: (boolean);
  'item'?: (string);
  /**
   * A CopyPass.
   */
  'pass': (string);
  'projectPaths': (string)[];
  'sizes': ({[key: string]: _tallship_v1_DataSize});
  'files': (string)[];
  'records': ({[key: string]: string});
  /**
   * By item: the name under which the target keeps its stale copy, unless that is redundant. A path stays in its directory.
   */
  'keepAs': ({[key: string]: string});
}
