import type { DataUpgrade } from '../../../proto/gen/tallship/v1/DataUpgrade.ts';
import type { DeploymentStep } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import { systemClock } from '../../../proto/base/index.ts';
import type { RestoreReply, RestoreStep } from '../../../proto/model/backups/restore.ts';
import { scriptsOf } from '../../../proto/model/data/database-upgrades.ts';
import type { Steps } from '../../../proto/model/data/steps.ts';
import { obstaclesTo } from '../../../proto/model/data/upgrade-obstacles.ts';
import type { Store } from '../../store/index.ts';
import { runStep } from '../../store/jobs.ts';

interface SurveyPorts {
  readonly store: Store;
  readonly restoreSteps?: Steps<RestoreStep, RestoreReply> | undefined;
}

const surveyTimeoutMs = 10_000;

/** Asks each database that the steps upgrade what would make that fail, while its clients still run. */
export async function upgradeObstacles(ports: SurveyPorts, steps: readonly DeploymentStep[]): Promise<string[]> {
  const upgrades = steps.flatMap(({ dataChange }) => dataChange?.upgrades ?? []);
  const found = upgrades.map(async (upgrade) =>
    obstaclesTo(upgrade, await surveyOf(ports, upgrade)).map(
      (reason) => `cannot upgrade the data of service ${upgrade.to.spec.name}: ${reason}`,
    ),
  );
  return (await Promise.all(found)).flat();
}

/** Empty if the server does not run or does not answer. The upgrade itself then finds the obstacles, in its copy of the old data. */
async function surveyOf({ store, restoreSteps: steps }: SurveyPorts, { from }: DataUpgrade): Promise<string> {
  const view = store.view();
  const script = scriptsOf(from.spec)?.survey;
  const task = view
    .tasksOfService(view.byName('SERVICE', from.spec.name)?.id ?? '')
    .find(({ status }) => status.state === 'RUNNING');
  if (steps === undefined || script === undefined || task === undefined) return '';
  const dump = { taskId: task.id, command: ['sh', '-c', script], timeoutMs: surveyTimeoutMs };
  const call = { nodeId: task.nodeId, step: { type: 'probe', dump } } as const;
  return runStep({ store, clock: systemClock, steps }, [call], surveyTimeoutMs, new AbortController().signal).then(
    ({ output = '' }) => output,
    () => '',
  );
}
