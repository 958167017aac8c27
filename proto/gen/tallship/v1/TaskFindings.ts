// @ts-nocheck
// Original file: proxy-status.proto

import type { TaskFaultInput as _tallship_v1_TaskFaultInput, TaskFault as _tallship_v1_TaskFault } from '../../tallship/v1/TaskFault.ts';

/**
 * What a proxy has found out about its tasks. It holds no times and only small counts, so it changes rarely.
 */
export interface TaskFindingsInput {
  'faults'?: (_tallship_v1_TaskFaultInput)[];
  /**
   * A task that has just been added has no verdict yet.
   */
  'isProbing'?: (boolean);
  /**
   * Tasks whose last requests have failed, but too few for a fault. The leader adds up those of all proxies.
   */
  'suspects'?: (_tallship_v1_TaskFaultInput)[];
  /**
   * The routes on which a task has recently served visitors. Each is `HOST[/PATH]`.
   */
  'servedRoutes'?: (string)[];
}

/**
 * What a proxy has found out about its tasks. It holds no times and only small counts, so it changes rarely.
 */
export interface TaskFindings {
  'faults': (_tallship_v1_TaskFault)[];
  /**
   * A task that has just been added has no verdict yet.
   */
  'isProbing': (boolean);
  /**
   * Tasks whose last requests have failed, but too few for a fault. The leader adds up those of all proxies.
   */
  'suspects': (_tallship_v1_TaskFault)[];
  /**
   * The routes on which a task has recently served visitors. Each is `HOST[/PATH]`.
   */
  'servedRoutes': (string)[];
}
