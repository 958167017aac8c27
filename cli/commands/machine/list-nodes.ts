import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { quorumLostKind } from '../../../proto/model/health/quorum.ts';
import type { Node } from '../../../proto/model/index.ts';
import { ProblemFinder } from '../../client/find-problems.ts';
import type { Context } from '../../context.ts';

const copyTimeoutMs = 2000;

export interface NodeList {
  readonly nodes: readonly Node[];
  /** The entry about the lost quorum. If it is set, `nodes` is one manager's last copy, or empty if that cannot be read. */
  readonly loss?: OpenProblem;
}

/** Lists the nodes, but waits for a leader only until `tsctl status` would report that the quorum is lost. */
export async function listNodes(context: Context): Promise<NodeList> {
  using finder = new ProblemFinder(context);
  const listed = context.control().then(async (control): Promise<NodeList> => ({ nodes: await control.list('NODE') }));
  const lost = findLoss(finder).catch(() => undefined);
  return await Promise.race([listed, lost.then((found) => found ?? listed)]);
}

async function findLoss(finder: ProblemFinder): Promise<NodeList | undefined> {
  const loss = (await finder.list()).problems.find(({ kind }) => kind === quorumLostKind);
  if (loss === undefined) return undefined;
  const copy = await finder
    .control()
    .then((control) => control.telemetry.getTopology({}, { timeoutMs: copyTimeoutMs }))
    .catch(() => undefined);
  return { nodes: copy?.nodes ?? [], loss };
}
