// @ts-nocheck
// Original file: faults.proto


/**
 * What went wrong, as recorded by the component that saw it. `proto/model/health/faults` declares the kinds and their parameters.
 */
export interface FaultInput {
  'kind'?: (string);
  'params'?: ({[key: string]: string});
}

/**
 * What went wrong, as recorded by the component that saw it. `proto/model/health/faults` declares the kinds and their parameters.
 */
export interface Fault {
  'kind': (string);
  'params': ({[key: string]: string});
}
