/** Loads the orchestrator's pure planning from the working tree or from a commit. */
import { execFileSync } from 'node:child_process';
import { existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../../proto/base/index.ts';
import type { ServiceSnapshot, planService } from '../../../manager/orchestrator/plan.ts';
import type { StatsSource } from '../../../manager/routes/request-history.ts';
import type { UnansweredRequests } from '../../../proto/model/routes/unanswered.ts';

export const project = join(import.meta.dirname, '../../..');

export interface Planner {
  readonly planService: typeof planService;
  readonly History: new (
    clock: Clock,
    stats: StatsSource,
    store: { view(): { get(kind: string, id: string): unknown } },
  ) => ServiceSnapshot['requests'];
  /** The agent's part. Release 0.4.0 has none. */
  readonly UnansweredRequests: typeof UnansweredRequests | undefined;
}

/** Unpacks a commit's sources into an empty directory. A bundle would not do, because it exports nothing. */
export function unpack(commit: string, directory: string): void {
  const archive = join(directory, 'sources.tar');
  execFileSync('git', ['-C', project, 'archive', '-o', archive, commit, 'package.json', 'manager', 'proto']);
  execFileSync('tar', ['-xf', archive, '-C', directory]);
  symlinkSync(join(project, 'node_modules'), join(directory, 'node_modules'));
}

export async function loadPlanner(root: string): Promise<Planner> {
  const load = async <Exports>(path: string): Promise<Partial<Exports>> =>
    existsSync(join(root, path)) ? ((await import(join(root, path))) as Exports) : {};
  type Histories = Record<'RequestHistory' | 'RequestTally', Planner['History']>;
  const { planService: plan } = await load<Planner>('manager/orchestrator/plan.ts');
  const { RequestHistory } = await load<Histories>('manager/routes/request-history.ts');
  const { RequestTally } = await load<Histories>('manager/orchestrator/verdicts/request-tally.ts');
  const agent = await load<Planner>('proto/model/routes/unanswered.ts');
  const History = RequestHistory ?? RequestTally;
  if (plan === undefined || History === undefined) throw new Error('that version does not compare releases');
  return { planService: plan, History, UnansweredRequests: agent.UnansweredRequests };
}
