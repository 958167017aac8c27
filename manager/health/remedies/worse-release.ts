/** The way back from a release that was found worse only after its update had completed. */
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import { suggest } from '../../../proto/model/health/remedy.ts';
import { logsRemedy } from '../../../proto/model/health/task-advice.ts';
import { optionsOf, type Deployment, type Service } from '../../../proto/model/index.ts';
import { describeRollbackHazard } from '../../../proto/model/services/rollback-hazard.ts';
import { hasSameRuntime } from '../../../proto/model/services/up-to-date.ts';
import { isRelease } from '../../../proto/model/stacks/deployment.ts';
import { lastWorking } from '../../../proto/model/stacks/revisions.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { dataChanger, isWrittenByRollback, needsCheckpoint } from '../../deployments/index.ts';
import type { View } from '../../store/index.ts';
import type { Advice } from './advice.ts';
import { toCheckpoint } from './earlier-data.ts';
import { toPreviousSpec } from './previous-spec.ts';

export function ofCompletedUpdate(view: View, service: Service): Advice[] {
  const { spec, previousSpec } = service;
  const inspect = (hint: string): Advice[] => [{ remedy: logsRemedy(spec.name), hint }];
  if (isWrittenByRollback(view, service)) return [{ remedy: logsRemedy(spec.name) }];
  const deploy = deployOf(view, service);
  if (deploy !== undefined) {
    const { deployment, target } = deploy;
    const isLatest = isLatestChange(view, deployment);
    if (isLatest && needsCheckpoint(view, deployment, target)) return [toCheckpoint(view, target)];
    const hazard = dataChanger(view, deployment, target);
    if (hazard !== undefined) return inspect(describeRollbackHazard(hazard.spec.name));
    if (isLatest) return [{ remedy: suggest('stack rollback', target.stack, String(target.summary.revision)) }];
  }
  if (previousSpec === undefined || hasSameRuntime(previousSpec.task, spec.task))
    return inspect('a rollback would undo only a later change, so deploy the previous release again');
  return [toPreviousSpec(view, service, previousSpec, logsRemedy(spec.name))];
}

/** The deploy that caused the service's update, and the working revision before it. */
function deployOf(view: View, { spec, update }: Service): { deployment: Deployment; target: Revision } | undefined {
  const stack = stackOf(spec) ?? '';
  const deployment = view
    .lookup('DEPLOYMENT', 'stack', stack)
    .findLast((one) => isRelease(one) && update.specVersion > one.startVersion && update.specVersion <= one.version);
  if (deployment === undefined) return undefined;
  const earlier = view
    .lookup('REVISION', 'stack', stack)
    .filter(({ summary }) => summary.revision < deployment.status.revision);
  const working = lastWorking(earlier.map(({ summary }) => summary));
  const target = earlier.find(({ summary }) => summary === working);
  const before = target?.services.find(({ name }) => name === spec.name);
  return target && before && !hasSameRuntime(before.task, spec.task) ? { deployment, target } : undefined;
}

/** Whether the stack is as the deployment has left it, so that rolling the stack back would undo nothing else. */
function isLatestChange(view: View, { version, status: { stack, revision } }: Deployment): boolean {
  // Each run of a scheduled job has a spec version of its own.
  const isChanged = (one: Service): boolean => one.specVersion > version && !optionsOf(one).schedule;
  // A later deploy that has changed nothing has added no revision.
  const newest = view.lookup('REVISION', 'stack', stack).at(-1);
  return newest?.summary.revision === revision && !view.lookup('SERVICE', 'stack', stack).some(isChanged);
}
