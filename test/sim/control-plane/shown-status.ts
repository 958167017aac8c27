/** What the API shows of tasks and data: the stored sentences, with the present ways out. */
import { withWaysOfTask } from '../../../manager/api/data/ways-out.ts';
import { describeWithWays } from '../../../manager/health/index.ts';
import { probesFor } from '../../../manager/notifications/testing/notified.ts';
import { listData } from '../../../manager/protection/index.ts';
import type { Store } from '../../../manager/store/index.ts';
import type { DataStatus } from '../../../proto/gen/tallship/v1/DataStatus.ts';
import type { Task } from '../../../proto/model/index.ts';

export function shownTasks(store: Store, tasks: readonly Task[] = store.view().list('TASK')): Task[] {
  return tasks.flatMap((task) => withWaysOfTask({ task }, { view: store.view(), probes: probesFor(store) }).task ?? []);
}

export function shownData(store: Store, nowMs = 0): DataStatus[] {
  const present = { view: store.view(), probes: probesFor(store) };
  return listData(present.view, [], nowMs, (fault) => describeWithWays(fault, present));
}
