import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import type { RouteStatus } from '../../proto/gen/tallship/v1/RouteStatus.ts';
import { withVerdicts } from '../../proto/model/routes/route-verdict.ts';

/** Derives the verdicts that a leader before format version 7 does not send, by the leader's own rule. */
export async function withMissingVerdicts(
  routes: readonly RouteStatus[],
  readProblems: () => Promise<readonly OpenProblem[]>,
): Promise<readonly RouteStatus[]> {
  return routes.every(({ verdict }) => verdict !== undefined) ? routes : withVerdicts(routes, await readProblems());
}
