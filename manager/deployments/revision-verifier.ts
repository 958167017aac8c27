/** Records a revision as healthy once its domains work, if they were down or unchecked when its deploy ended. */
import type { Clock } from '../../proto/base/index.ts';
import type { Revision } from '../../proto/gen/tallship/v1/Revision.ts';
import { hadRouteDown } from '../../proto/model/legacy/error-kinds.ts';
import { isScaledToZero } from '../orchestrator/index.ts';
import { liveProxies, type Proxies } from '../routes/index.ts';
import type { Store, View } from '../store/index.ts';
import { areRoutesProven } from './routes.ts';
import type { StackWriter } from './writer.ts';

export interface RevisionVerifierOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly writer: StackWriter;
  readonly proxies?: Proxies;
}

/** How long all domains of a revision must work. */
const provenAfterMs = 60_000;
/** Polling is needed because the proxies' reports are not in the store. */
const pollMs = 10_000;

export class RevisionVerifier {
  readonly #options: RevisionVerifierOptions;
  /** Since when the domains of each unverified revision have worked, by revision ID. */
  #workingSinceMs = new Map<string, number>();
  #checkedAtMs = -Infinity;
  #checkedVersion = -1;
  #hasCandidates = false;

  constructor(options: RevisionVerifierOptions) {
    this.#options = options;
  }

  /** Checks the revisions, at most once in a polling period. Returns the time of the next check, unless it needs a store change first. */
  async work(): Promise<number | undefined> {
    const { store, clock, writer } = this.#options;
    const [view, nowMs] = [store.view(), clock.now()];
    if (!this.#hasCandidates && view.version === this.#checkedVersion) return undefined;
    const unverified = view.lookup('REVISION', 'route-down');
    if (!this.#hasCandidates && unverified.length === 0) return undefined;
    if (nowMs >= this.#checkedAtMs && nowMs < this.#checkedAtMs + pollMs) return this.#checkedAtMs + pollMs;
    const candidates = unverified.filter((one) => this.#isCandidate(view, one));
    const working = candidates.filter((one) => this.#works(view, one));
    this.#workingSinceMs = new Map(working.map(({ id }) => [id, this.#workingSinceMs.get(id) ?? nowMs]));
    [this.#checkedAtMs, this.#checkedVersion, this.#hasCandidates] = [nowMs, view.version, candidates.length > 0];
    for (const [id, sinceMs] of this.#workingSinceMs) {
      if (nowMs - sinceMs < provenAfterMs) continue;
      await store.update((tx) => {
        const revision = tx.get('REVISION', id);
        if (revision && this.#isCandidate(tx.view, revision) && this.#works(tx.view, revision))
          writer.verify(tx, revision);
      });
    }
    return this.#hasCandidates ? nowMs + pollMs : undefined;
  }

  #isCandidate(view: View, revision: Revision): boolean {
    const { summary } = revision;
    return summary.status === 'unverified' && hadRouteDown(summary) && this.#options.writer.isCurrent(view, revision);
  }

  #works(view: View, revision: Revision): boolean {
    const { clock, writer, proxies } = this.#options;
    const { stack, summary, services } = revision;
    if (view.lookup('DEPLOYMENT', 'running').some(({ status }) => status.stack === stack)) return false;
    const unverified = writer.unverified(view, stack, clock.now());
    const required = services.filter((spec) => !isScaledToZero(spec) && !summary.optionalServices.includes(spec.name));
    const names = required.map(({ name }) => name);
    return (
      !names.some((name) => unverified.includes(name)) &&
      areRoutesProven(view, revision, names, liveProxies(view, proxies))
    );
  }
}
