// @ts-nocheck
// Original file: proxy-status.proto

import type { TaskFaultInput as _tallship_v1_TaskFaultInput, TaskFault as _tallship_v1_TaskFault } from '../../tallship/v1/TaskFault.ts';
import type { ProbeAnswersInput as _tallship_v1_ProbeAnswersInput, ProbeAnswers as _tallship_v1_ProbeAnswers } from '../../tallship/v1/ProbeAnswers.ts';

/**
 * What a proxy has found out about the tasks that it sends requests to. It holds no times and only small counts, so that it changes rarely.
 */
export interface TaskFindingsInput {
  'faults'?: (_tallship_v1_TaskFaultInput)[];
  /**
   * Tasks whose last requests have failed, but too few of them to count as a fault. The leader adds up the failed requests of all proxies.
   */
  'suspects'?: (_tallship_v1_TaskFaultInput)[];
  /**
   * The routes on which a task has recently served visitors. Each is `HOST[/PATH]`.
   */
  'servedRoutes'?: (string)[];
  /**
   * Tasks that can be reached but fail the proxy's probe, even if they serve visitors. A new release must not introduce such a flaw.
   */
  'flaws'?: (_tallship_v1_TaskFaultInput)[];
  /**
   * The tasks that have just been added, and that the proxy has not finished probing.
   */
  'newTaskIds'?: (string)[];
  /**
   * Tasks that have recently left requests without a response. The leader adds up those requests over all proxies, and enough of them count
   * as a flaw.
   */
  'drops'?: (_tallship_v1_TaskFaultInput)[];
  'answers'?: (_tallship_v1_ProbeAnswersInput);
  /**
   * The values of `IngressService.probe_request_id` that these findings take into account.
   */
  'probeRequestIds'?: (string)[];
}

/**
 * What a proxy has found out about the tasks that it sends requests to. It holds no times and only small counts, so that it changes rarely.
 */
export interface TaskFindings {
  'faults': (_tallship_v1_TaskFault)[];
  /**
   * Tasks whose last requests have failed, but too few of them to count as a fault. The leader adds up the failed requests of all proxies.
   */
  'suspects': (_tallship_v1_TaskFault)[];
  /**
   * The routes on which a task has recently served visitors. Each is `HOST[/PATH]`.
   */
  'servedRoutes': (string)[];
  /**
   * Tasks that can be reached but fail the proxy's probe, even if they serve visitors. A new release must not introduce such a flaw.
   */
  'flaws': (_tallship_v1_TaskFault)[];
  /**
   * The tasks that have just been added, and that the proxy has not finished probing.
   */
  'newTaskIds': (string)[];
  /**
   * Tasks that have recently left requests without a response. The leader adds up those requests over all proxies, and enough of them count
   * as a flaw.
   */
  'drops': (_tallship_v1_TaskFault)[];
  'answers'?: (_tallship_v1_ProbeAnswers);
  /**
   * The values of `IngressService.probe_request_id` that these findings take into account.
   */
  'probeRequestIds': (string)[];
}
