// @ts-nocheck
// Original file: control.proto

import type { KindInput as _tallship_v1_KindInput, Kind as _tallship_v1_Kind } from '../../tallship/v1/Kind.ts';
import type { ListFilterInput as _tallship_v1_ListFilterInput, ListFilter as _tallship_v1_ListFilter } from '../../tallship/v1/ListFilter.ts';

/**
 * An empty field matches everything; the values of one field are alternatives.
 */
export interface ListRequestInput {
  'kind'?: (_tallship_v1_KindInput);
  'ids'?: (string)[];
  'names'?: (string)[];
  /**
   * `key` or `key=value`; all of them must match.
   */
  'labels'?: (string)[];
  'serviceIds'?: (string)[];
  'nodeIds'?: (string)[];
  'filter'?: (_tallship_v1_ListFilterInput);
  /**
   * Empty: the first page. Absent: the whole list in one message, which fails beyond 32 MiB.
   */
  'pageToken'?: (string);
  /**
   * Sets `Service.task_counts`.
   */
  'taskCounts'?: (boolean);
}

/**
 * An empty field matches everything; the values of one field are alternatives.
 */
export interface ListRequest {
  'kind': (_tallship_v1_Kind);
  'ids': (string)[];
  'names': (string)[];
  /**
   * `key` or `key=value`; all of them must match.
   */
  'labels': (string)[];
  'serviceIds': (string)[];
  'nodeIds': (string)[];
  'filter'?: (_tallship_v1_ListFilter);
  /**
   * Empty: the first page. Absent: the whole list in one message, which fails beyond 32 MiB.
   */
  'pageToken'?: (string);
  /**
   * Sets `Service.task_counts`.
   */
  'taskCounts'?: (boolean);
}
