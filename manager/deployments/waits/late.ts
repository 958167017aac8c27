/** Follows a deploy or rollback that has failed only because it stopped waiting. Its updates continue, so its revision may still work. */
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { Deployment } from '../../../proto/model/index.ts';
import { isAutomaticRollback } from '../../../proto/model/stacks/deployment.ts';
import type { View } from '../../store/index.ts';

/** The revision of such a deployment. Undefined for any other deployment. */
export function lateRevisionOf(view: View, deployment: Deployment): Revision | undefined {
  const { hadMoreSteps, recorded, status } = deployment;
  if (hadMoreSteps === undefined || recorded !== 'failed' || isAutomaticRollback(deployment)) return undefined;
  return view.get('REVISION', `${status.stack}/${status.revision}`);
}

/** Whether the deployment stopped waiting, and `RevisionVerifier` has since recorded its revision as healthy. */
export function isVerifiedLate(view: View, deployment: Deployment): boolean {
  return lateRevisionOf(view, deployment)?.summary.status === 'healthy';
}

/** What replaces the error of such a deployment, which describes the tasks as they were when it stopped waiting. */
export function describeVerifiedLate({ status, blamedServices, hadMoreSteps }: Deployment): string {
  const rest = hadMoreSteps ? '; its remaining steps did not run, so repeat it to finish them' : '';
  return `the deployment stopped waiting for ${blamedServices.join(', ')}, but revision ${status.revision} has become healthy since${rest}`;
}
