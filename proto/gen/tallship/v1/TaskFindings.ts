// @ts-nocheck
// Original file: proxy-status.proto

import type { TaskFaultInput as _tallship_v1_TaskFaultInput, TaskFault as _tallship_v1_TaskFault } from '../../tallship/v1/TaskFault.ts';

/**
 * What a proxy has found out about its tasks. It holds no times and only small counts, so it changes rarely.
 */
export interface TaskFindingsInput {
  'faults'?: (_tallship_v1_TaskFaultInput)[];
  /**
   * Tasks whose last requests have failed, but too few for a fault. The leader adds up those of all proxies.
   */
  'suspects'?: (_tallship_v1_TaskFaultInput)[];
  /**
   * The routes on which a task has recently served visitors. Each is `HOST[/PATH]`.
   */
  'servedRoutes'?: (string)[];
  /**
   * Tasks that can be reached but fail the probe, even if they serve visitors. A release must not add such a flaw.
   */
  'flaws'?: (_tallship_v1_TaskFaultInput)[];
  /**
   * Tasks that have just been added, and have no verdict yet.
   */
  'newTaskIds'?: (string)[];
  /**
   * Tasks that have just left requests without a response. The leader adds these up too; enough of them are a flaw.
   */
  'drops'?: (_tallship_v1_TaskFaultInput)[];
}

/**
 * What a proxy has found out about its tasks. It holds no times and only small counts, so it changes rarely.
 */
export interface TaskFindings {
  'faults': (_tallship_v1_TaskFault)[];
  /**
   * Tasks whose last requests have failed, but too few for a fault. The leader adds up those of all proxies.
   */
  'suspects': (_tallship_v1_TaskFault)[];
  /**
   * The routes on which a task has recently served visitors. Each is `HOST[/PATH]`.
   */
  'servedRoutes': (string)[];
  /**
   * Tasks that can be reached but fail the probe, even if they serve visitors. A release must not add such a flaw.
   */
  'flaws': (_tallship_v1_TaskFault)[];
  /**
   * Tasks that have just been added, and have no verdict yet.
   */
  'newTaskIds': (string)[];
  /**
   * Tasks that have just left requests without a response. The leader adds these up too; enough of them are a flaw.
   */
  'drops': (_tallship_v1_TaskFault)[];
}
