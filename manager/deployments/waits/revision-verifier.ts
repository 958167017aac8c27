/** Records a revision as healthy once it works, if its deploy stopped waiting for it, or ended with a domain down or unchecked. */
import type { Clock } from '../../../proto/base/index.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import { optionsOf, type Service } from '../../../proto/model/index.ts';
import { judge } from '../../../proto/model/services/convergence.ts';
import { judgedTasks } from '../../../proto/model/services/lost-tasks.ts';
import { settleMs } from '../../../proto/model/services/wait-rule.ts';
import { isScaledToZero } from '../../../proto/model/services/stop-rule.ts';
import { awaitsVerdict, liveProxies, type Proxies } from '../../routes/index.ts';
import type { Store, View } from '../../store/index.ts';
import { lateRevisionOf } from './late.ts';
import { areRoutesProven } from '../routes/routes.ts';
import { lastRelease } from '../stored/stored-stack.ts';
import type { StackWriter } from '../writer.ts';

export interface RevisionVerifierOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly writer: StackWriter;
  readonly proxies?: Proxies;
}

/** How long a revision must work, and how often that is checked. Polling is needed because the proxies' reports are not in the store. */
interface Proof {
  readonly durationMs: number;
  readonly pollMs: number;
}

const afterRouteDown: Proof = { durationMs: 60_000, pollMs: 10_000 };
/** A late revision has shown no fault, so it needs only the proof that its deploy was waiting for. */
const afterLateStart: Proof = { durationMs: settleMs, pollMs: 1000 };

const isLate = ({ summary }: Revision): boolean => summary.status === 'failed';
const proofOf = (revision: Revision): Proof => (isLate(revision) ? afterLateStart : afterRouteDown);

/** The revisions that may yet prove to work, if their stacks still have their specs. */
function undecidedRevisions(view: View): Revision[] {
  const late = view
    .lookup('DEPLOYMENT', 'late')
    .flatMap((one) => (lastRelease(view, one.status.stack)?.id === one.id && lateRevisionOf(view, one)) || []);
  return [...view.lookup('REVISION', 'route-down'), ...late.filter(isLate)];
}

export class RevisionVerifier {
  readonly #options: RevisionVerifierOptions;
  /** Since when each candidate has worked, by revision ID. */
  #workingSinceMs = new Map<string, number>();
  #checkedAtMs = -Infinity;
  #checkedVersion = -1;
  #hasCandidates = false;
  #pollMs = afterRouteDown.pollMs;

  constructor(options: RevisionVerifierOptions) {
    this.#options = options;
  }

  /** Checks the revisions, at most once in a polling period. Returns the time of the next check, unless it needs a store change first. */
  async work(): Promise<number | undefined> {
    const { store, clock, writer } = this.#options;
    const [view, nowMs] = [store.view(), clock.now()];
    if (!this.#hasCandidates && view.version === this.#checkedVersion) return undefined;
    const dueMs = this.#checkedAtMs + this.#pollMs;
    if (nowMs >= this.#checkedAtMs && nowMs < dueMs) return dueMs;
    const undecided = undecidedRevisions(view);
    if (!this.#hasCandidates && undecided.length === 0) return undefined;
    const candidates = undecided.filter((one) => writer.isCurrent(view, one));
    const working = candidates.filter((one) => this.#works(view, one));
    this.#workingSinceMs = new Map(working.map(({ id }) => [id, this.#workingSinceMs.get(id) ?? nowMs]));
    [this.#checkedAtMs, this.#checkedVersion, this.#hasCandidates] = [nowMs, view.version, candidates.length > 0];
    this.#pollMs = (candidates.some(isLate) ? afterLateStart : afterRouteDown).pollMs;
    for (const one of working) {
      if (nowMs - (this.#workingSinceMs.get(one.id) ?? nowMs) < proofOf(one).durationMs) continue;
      await store.update((tx) => {
        const revision = undecidedRevisions(tx.view).find(({ id }) => id === one.id);
        if (revision && writer.isCurrent(tx.view, revision) && this.#works(tx.view, revision))
          writer.verify(tx, revision);
      });
    }
    return this.#hasCandidates ? nowMs + this.#pollMs : undefined;
  }

  #works(view: View, revision: Revision): boolean {
    const { clock, writer, proxies } = this.#options;
    const { stack, summary, services } = revision;
    if (view.lookup('DEPLOYMENT', 'running').some(({ status }) => status.stack === stack)) return false;
    const unverified = writer.unverified(view, stack, clock.now());
    const required = services.filter((spec) => !isScaledToZero(spec) && !summary.optionalServices.includes(spec.name));
    const names = required.map(({ name }) => name);
    if (names.some((name) => unverified.includes(name))) return false;
    const live = liveProxies(view, proxies);
    if (!isLate(revision)) return areRoutesProven(view, revision, names, live);
    const stored = names.flatMap((name) => view.byName('SERVICE', name) ?? []);
    const tasks = stored.flatMap(({ id }) => view.tasksOfService(id));
    if (!stored.every((one) => hasConverged(view, one, revision)) || awaitsVerdict(tasks, live)) return false;
    // As in a deploy, routes are not judged if no node runs a proxy.
    return live.length === 0 || areRoutesProven(view, revision, names, live);
  }
}

/** Asks the rule that the deploy was waiting for. */
function hasConverged(view: View, service: Service, { awaitedJobs }: Revision): boolean {
  const { id, spec } = service;
  if (optionsOf(spec).schedule !== undefined) return true;
  const goal = awaitedJobs.includes(spec.name) ? 'completed' : 'healthy';
  const tasks = judgedTasks(service, view.tasksOfService(id), (nodeId) => view.get('NODE', nodeId));
  return judge(service, tasks, service, goal).state === 'done';
}
