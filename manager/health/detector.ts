import { Reconciler, type Clock, type Input, type Log } from '../../proto/base/index.ts';
import type { ProxyStatus } from '../../proto/gen/tallship/v1/ProxyStatus.ts';
import { isEqual, type Node } from '../../proto/model/index.ts';
import { runsProxy } from '../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsOf } from '../../proto/model/routes/ingress-settings.ts';
import { reportPeriodMs, type NodeReport } from '../../proto/model/health/telemetry.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import type { RaftNode } from '../raft/index.ts';
import type { RequestHistory } from '../routes/index.ts';
import { servedRoutes } from '../routes/index.ts';
import { clusterVersion, type Batch, type Store, type Transaction, type View } from '../store/index.ts';
import { delayMsOf, listDelayMs, nameOf, type Check, type Verdict } from './check.ts';
import { unlessRehearsed } from './checks/backups.ts';
import { ProxyReports } from './checks/proxies.ts';
import { createChecks, probesOf } from './checks/index.ts';
import { reviewEnding } from './endings.ts';
import { nextEpisode } from './episodes.ts';
import { HostProbes } from './host-probes.ts';
import type { Finding, Tree } from './finding.ts';
import { transitionOf, type Transition, type Problems } from './incidents.ts';
import { ProblemList, type Listed } from './problem-list.ts';
import { acknowledge, problemsMax, recordFindings, recordListings, type Listing } from './record-findings.ts';
import type { Probes } from './remedies/index.ts';
import { RepositoryProbe } from './repository-probe.ts';
import { historySubject, type NodesAhead } from './checks/history.ts';
import { audienceOf } from './message-queue.ts';
import { WakeTimers } from './wake-timers.ts';

export interface DetectorOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  /** The nodes' flow reports, which carry the results of their probes and the denials of network policies. */
  readonly reports: { subscribe(onReport: (report: NodeReport) => void): () => void };
  /** The nodes' reports of resource usage and requests. */
  readonly stats: DetectorOptions['reports'];
  /** The node whose event bus delivers `stats`. It is absent if nothing does, and then no report is missed. */
  readonly busNodeId?: string | undefined;
  /** The requests in the reports of `stats`. */
  readonly requests: RequestHistory;
  /** Knows which managers the leader reaches. */
  readonly raft?: Pick<RaftNode, 'status'> | undefined;
  /** Knows which nodes refuse the leader. */
  readonly history?: NodesAhead | undefined;
  /** Probes the host of a node that is down. */
  readonly isHostAlive?: ((address: string) => Promise<boolean>) | undefined;
  /** Opens the backup repository, and rejects if that fails. */
  readonly openRepository?: (() => Promise<void>) | undefined;
  readonly proxies: {
    readonly changes: { subscribe(onChange: (nodeId: string) => void): () => void };
    statusOf(nodeId: string): ProxyStatus | undefined;
  };
}

/** What the API needs of the leader's detector. */
export type HealthList = Pick<Detector, 'list' | 'gap' | 'recoverySince' | 'acknowledge' | 'probes'>;

interface Judged {
  readonly id: string;
  readonly check: Check;
  readonly verdict: Verdict;
}

/** How soon a check that threw an error is run again. */
const errorRetryMs = 10_000;
/** How soon a problem is tried again if it could not be stored, because the store already had `problemsMax` problems. */
const roomRetryMs = 60_000;
/**
 * How long a new leader may take to receive the nodes' link reports and confirm their faults. The wait is limited, because without the
 * event bus the reports never arrive.
 */
const catchUpMs = 30_000;
/** How long a consequence may take to recover after the announced problem is over. After that, it is announced as a problem of its own. */
export const recoveryMs = 15 * 60_000;

/**
 * Runs the health checks on the subjects that have changed, and lists the problems. For the notification targets, it also stores each
 * verdict that has held for long enough.
 */
export class Detector {
  readonly probes: Probes;
  readonly #options: DetectorOptions;
  readonly #checks: readonly Check[];
  readonly #checksByKind: ReadonlyMap<string, Check>;
  readonly #reconciler: Reconciler;
  readonly #repositoryProbe: RepositoryProbe | undefined;
  readonly #list = new ProblemList();
  readonly #startedAtMs: number;
  /** The nodes that have reported their links in this term. */
  readonly #reporters = new Set<string>();
  /** The problems to judge again. `#dirty`, `#timers` and `#pending` are all keyed by problem ID. */
  readonly #dirty = new Set<string>();
  readonly #timers: WakeTimers;
  /** The verdicts that are waiting out their notification delay. They are not stored, so the delay starts again under a new leader. */
  readonly #pending = new Map<string, { readonly state: Verdict['state'] | 'outlasted'; readonly sinceMs: number }>();
  /** The trees of causes as of the last pass, by the ID of each of their entries. */
  #trees = new Map<string, Tree>();
  /** The entries whose object a problem needed in the last pass. */
  #needed = new Set<string>();

  constructor(options: DetectorOptions) {
    const { store, clock, log, reports, stats, proxies } = options;
    const proxyReports = new ProxyReports();
    const tell = (subjectsOf: (check: Check, view: View) => readonly string[] | undefined): void => {
      for (const check of this.#checks) this.#mark(check, subjectsOf(check, store.view()) ?? []);
    };
    const probes: Input = {
      subscribe: () =>
        reports.subscribe((report) => {
          this.#reporters.add(report.nodeId);
          tell((check, view) => check.observeFlows?.(view, report, clock.now()));
        }),
    };
    const usage: Input = {
      subscribe: () =>
        stats.subscribe((report) => tell((check, view) => check.observeStats?.(view, report, clock.now()))),
    };
    const statuses: Input = {
      subscribe: () =>
        proxies.changes.subscribe((nodeId) => {
          if (proxyReports.observe(nodeId, proxies.statusOf(nodeId)))
            tell((check, view) => check.observeProxy?.(view, nodeId));
        }),
    };
    this.#options = options;
    this.#startedAtMs = clock.now();
    const hostProbes = new HostProbes(clock, options.isHostAlive);
    const { openRepository: open } = options;
    const repositoryProbe = open && new RepositoryProbe({ store, clock, log, open, onChange: () => this.judgeAll() });
    this.#repositoryProbe = repositoryProbe;
    this.probes = probesOf(hostProbes, repositoryProbe);
    const { requests, raft, history, busNodeId } = options;
    this.#checks = createChecks({ proxyReports, requests, hostProbes, repositoryProbe, raft, history, busNodeId });
    const refusals: Input = {
      subscribe: () => history?.changes.subscribe(() => this.#markId(`state-outdated/${historySubject}`)) ?? (() => {}),
    };
    this.#checksByKind = new Map(this.#checks.map((check) => [check.kind, check]));
    this.#timers = new WakeTimers(clock, (id) => this.#markId(id));
    this.#reconciler = new Reconciler({
      reconcile: () => this.#reconcile(),
      clock,
      inputs: [probes, usage, statuses, refusals],
      onError: (error) => log.warn({ err: error }, 'cannot record problems; retrying'),
    });
    this.judgeAll();
  }

  observe({ overflow, events }: Batch): void {
    const view = this.#options.store.view();
    if (overflow) this.judgeAll();
    for (const event of events) {
      this.#repositoryProbe?.observe(event);
      for (const check of this.#checks) this.#mark(check, check.affected(event, view));
      if (event.kind === 'PROBLEM') this.#markId(event.object.id);
    }
  }

  /** Tests the backup repository at once, because a request could not read it. */
  suspectRepository(): void {
    this.#repositoryProbe?.suspect();
  }

  /** The whole list, or one stack's part of it. */
  list(stack = ''): Listed {
    const { store, clock } = this.#options;
    for (const { kind, subjects } of this.#checks.filter(({ isJudgedOnRead }) => isJudgedOnRead))
      for (const subject of subjects(store.view())) this.#judge(store.view(), `${kind}/${subject}`, clock.now());
    return this.#list.list(store.view(), this.#checks, { stack, nowMs: clock.now() });
  }

  /** Acknowledges the entries that `name` means, or withdraws that. `name` is an ID or `KIND/OBJECT`. */
  acknowledge(tx: Transaction, name: string, { undo }: { undo: boolean }): void {
    const findings = this.#list.find(name, tx.nowMs);
    if (findings.length === 0)
      throw new AppError('notFound', `no problem or risk is called ${name}; \`tsctl status --all\` lists them`);
    for (const finding of findings) acknowledge(tx, finding, { undo });
  }

  /**
   * Returns why `list` may be incomplete, for example because a node has not reported to a new leader yet. It is empty if the list is
   * complete.
   */
  gap(): string {
    const { store, clock, proxies } = this.#options;
    const view = store.view();
    const settings = ingressSettingsOf(view);
    const isCatchingUp = clock.now() < this.#startedAtMs + catchUpMs;
    const nodes = view.list('NODE').filter(({ status }) => status.state !== 'DOWN');
    const owesStatus = (node: Node): boolean => runsProxy(node, settings) && proxies.statusOf(node.id) === undefined;
    const owesLinks = ({ id }: Node): boolean => isCatchingUp && nodes.length > 1 && !this.#reporters.has(id);
    const silentProxy = nodes.find(owesStatus);
    const silent = silentProxy && servedRoutes(view).length > 0 ? silentProxy : nodes.find(owesLinks);
    if (silent !== undefined) return `node ${nameOf(silent)} has not reported to the leader yet`;
    const isConfirming = isCatchingUp && (this.#dirty.size > 0 || this.#list.hasUnconfirmed(clock.now()));
    return isConfirming ? 'the new leader is still confirming a fault' : '';
  }

  /**
   * Whether the services that have begun to fail since `sinceMs` work again. The result is `announced` if some do not, but all of those are
   * part of a stored incident, and `recovering` if one is not or the list may be incomplete.
   */
  recoverySince(sinceMs: number): 'recovered' | 'announced' | 'recovering' {
    const view = this.#options.store.view();
    const ids = this.#list.serviceFaultsSince(sinceMs);
    if (this.gap() !== '' || ids.some((id) => view.get('PROBLEM', id) === undefined)) return 'recovering';
    return ids.length === 0 ? 'recovered' : 'announced';
  }

  async stop(): Promise<void> {
    await this.#reconciler.stop();
    this.#timers.stop();
  }

  judgeAll(): void {
    const view = this.#options.store.view();
    for (const check of this.#checks) this.#mark(check, check.subjects(view));
    for (const { id } of view.list('PROBLEM')) this.#markId(id);
    for (const id of this.#list.ids()) this.#markId(id);
    this.#reconciler.markDirty();
  }

  #mark({ kind }: Check, subjects: readonly string[]): void {
    if (subjects.length === 0) return;
    for (const subject of subjects) this.#dirty.add(`${kind}/${subject}`);
    this.#reconciler.markDirty();
  }

  #markId(id: string): void {
    this.#dirty.add(id);
    this.#reconciler.markDirty();
  }

  async #reconcile(): Promise<void> {
    const { store, clock } = this.#options;
    const view = store.view();
    const judged = [...this.#dirty].flatMap((id) => this.#judge(view, id, clock.now()) ?? []);
    const moved = this.#updateTrees(view, clock.now());
    const problems = { get: (id: string) => view.get('PROBLEM', id), values: () => view.list('PROBLEM').values() };
    const due = judged.flatMap((one) => this.#findingsOf(view, problems, one, clock.now()));
    const episodes = judged.flatMap((one) => this.#episodeOf(view, problems, one, clock.now()));
    const listings = [...this.#listingsOf(view, clock.now()), ...episodes];
    this.#dirty.clear();
    const needed = this.#list.needed(clock.now());
    for (const id of [...moved, ...needed.symmetricDifference(this.#needed)]) this.#markId(id);
    this.#needed = needed;
    this.#list.endPass();
    let room = problemsMax - view.count('PROBLEM');
    const findings = due.filter(({ id }) => {
      const fits = view.get('PROBLEM', id) !== undefined || room-- > 0;
      if (!fits) this.#timers.set(id, clock.now() + roomRetryMs);
      return fits;
    });
    const recording = judged.filter(({ verdict }) => verdict.record !== undefined);
    if (findings.length + listings.length + recording.length === 0) return;
    // Mark the findings to be judged again, whether or not the write succeeds.
    for (const { id } of [...findings, ...listings, ...recording]) this.#dirty.add(id);
    await store.update((tx) => {
      for (const { verdict } of recording) verdict.record?.(tx);
      recordListings(tx, listings);
      recordFindings(tx, findings);
    });
    for (const { id } of findings) this.#pending.delete(id);
    // The consequences, and the entries that are waiting out their delay, may belong to an incident that has just begun.
    for (const tree of new Set(findings.map((finding) => finding.tree)))
      for (const { id } of tree?.effects ?? []) this.#dirty.add(id);
    if (findings.length > 0) for (const id of this.#pending.keys()) this.#dirty.add(id);
    this.#reconciler.markDirty();
  }

  /** Returns the entries whose root cause has changed, and that were not judged in this pass. */
  #updateTrees(view: View, nowMs: number): string[] {
    const [before, trees] = [this.#trees, this.#list.updateTrees(view, this.#checks, nowMs)];
    this.#trees = trees;
    return [...before.keys(), ...trees.keys()].filter(
      (id) => before.get(id)?.root.id !== trees.get(id)?.root.id && !this.#dirty.has(id),
    );
  }

  #listingsOf(view: View, nowMs: number): Listing[] {
    if (clusterVersion(view) < 5) return [];
    const stored = [...this.#dirty].flatMap((id) => view.get('PROBLEM', id) ?? []);
    return stored.flatMap((problem) => this.#list.listingOf(problem, nowMs) ?? []);
  }

  /** Returns a stored problem's episode if it has changed. A new fault leaves it alone, because that fault is judged against it. */
  #episodeOf(view: View, problems: Problems, judged: Judged, nowMs: number): Listing[] {
    const { id } = judged;
    const stored = problems.get(id);
    if (stored === undefined || stored.occurrence !== '' || clusterVersion(view) < 6) return [];
    // A relapse counts only once it is listed.
    if (stored.episode !== undefined && judged.verdict.state === 'failing' && !this.#list.has(id, nowMs)) return [];
    const finding = this.#findingOf(judged, nowMs);
    const episode = nextEpisode(stored.episode, { ...finding, sinceMs: nowMs });
    if (episode === undefined || isEqual(episode, stored.episode)) return [];
    return transitionOf(problems, finding)?.type === 'ceased' ? [] : [{ id, episode }];
  }

  #findingOf({ id, check, verdict }: Judged, nowMs: number): Finding {
    const pending = this.#pending.get(id);
    const sinceMs = pending?.state === verdict.state ? Math.min(pending.sinceMs, nowMs) : nowMs;
    return { id, kind: check.kind, verdict, sinceMs, tree: this.#trees.get(id) };
  }

  #judge(view: View, id: string, nowMs: number): Judged | undefined {
    const check = this.#checksByKind.get(id.slice(0, id.indexOf('/')));
    // Skip a problem of an unknown kind, which a leader of a later version may have stored.
    if (check === undefined) return undefined;
    const stored = view.get('PROBLEM', id);
    const hasLeft = (): boolean => stored !== undefined && this.#list.hasLeft(stored, nowMs);
    const wasListed = this.#list.has(id, nowMs);
    const isOpen = wasListed || (stored !== undefined && !(check.hasHysteresis === true && hasLeft()));
    if (wasListed && this.#pending.get(id)?.state === 'ok') this.#pending.delete(id);
    const verdict = this.#verdictOf(check, view, id, { nowMs, isOpen, isNeeded: this.#needed.has(id) });
    this.#list.record(view, { id, check, verdict }, nowMs);
    return { id, check, verdict };
  }

  /** Returns what to record if the verdict is news that has held for long enough. Otherwise it schedules the next look at the problem. */
  #findingsOf(view: View, problems: Problems, judged: Judged, nowMs: number): Finding[] {
    const { id, check, verdict } = judged;
    const stored = view.get('PROBLEM', id);
    const finding = this.#findingOf(judged, nowMs);
    const { state, expiresAtMs = Infinity } = verdict;
    const isWanted =
      stored !== undefined || (verdict.state === 'failing' && audienceOf(view, verdict.description).length > 0);
    const transition = isWanted ? transitionOf(problems, finding) : undefined;
    if (transition === undefined) {
      // A relapse that is too short to be listed must not restart the delay of the end, because only the targets would see it.
      const isRelapse = state === 'failing' && stored !== undefined && this.#list.hasLeft(stored, nowMs);
      if (!isRelapse || this.#pending.get(id)?.state !== 'ok') this.#pending.delete(id);
      this.#timers.set(id, Math.min(expiresAtMs, isRelapse ? this.#list.dueAtMs(id, nowMs) : Infinity));
      return [];
    }
    const pending = this.#pending.get(id);
    const awaited = isOutlasted(transition) ? 'outlasted' : state;
    const sinceMs = pending?.state === awaited ? Math.min(pending.sinceMs, nowMs) : nowMs;
    this.#pending.set(id, { state: awaited, sinceMs });
    const delayMs = isOutlasted(transition) ? recoveryMs : delayMsOf(view, check, verdict);
    const dueMs = verdict.state === 'failing' && verdict.hasStopped === true ? Infinity : sinceMs + delayMs;
    if (nowMs >= dueMs && transition.type === 'over') {
      const ending = reviewEnding(id, verdict, { view, list: this.#list, requests: this.#options.requests, nowMs });
      if (!ending.isUndecided || nowMs >= dueMs + recoveryMs) return [{ ...finding, verdict: ending.verdict }];
      this.#timers.set(id, Math.min(nowMs + reportPeriodMs, expiresAtMs));
      return [];
    }
    if (nowMs >= dueMs && verdict.state === 'failing' && transition.type !== 'join') {
      // A message is named after its root cause, so it waits for a cause that has been found and is about to be listed.
      const causeDueMs = this.#list.causeDueAtMs((finding.tree?.root ?? { verdict }).verdict, nowMs);
      if (causeDueMs <= dueMs + listDelayMs) {
        this.#timers.set(id, Math.min(causeDueMs, expiresAtMs));
        return [];
      }
    }
    // Joining an incident sends nothing, and must keep the incident from ending, so it waits only until the entry is listed.
    if (nowMs >= dueMs || (transition.type === 'join' && this.#list.has(id, nowMs))) return [{ ...finding, sinceMs }];
    this.#timers.set(id, Math.min(dueMs, expiresAtMs, this.#list.dueAtMs(id, nowMs)));
    return [];
  }

  /** Runs a check. An error in it makes only that subject unknown, so that the other checks still run. */
  #verdictOf(check: Check, view: View, id: string, context: Parameters<Check['judge']>[2]): Verdict {
    try {
      return unlessRehearsed(view, check.judge(view, id.slice(check.kind.length + 1), context), context.nowMs);
    } catch (error) {
      this.#options.log.error({ err: error, id }, 'a health check failed');
      const unchecked = `the check ${check.kind} failed: ${toAppError(error).message}`;
      return { state: 'unknown', unchecked, expiresAtMs: context.nowMs + errorRetryMs };
    }
  }
}

function isOutlasted(transition: Transition): boolean {
  return transition.type === 'restart' && transition.why === 'outlasted';
}
