import { Reconciler, type Clock, type Input, type Log } from '../../proto/base/index.ts';
import type { ProxyStatus } from '../../proto/gen/tallship/v1/ProxyStatus.ts';
import type { Node } from '../../proto/model/index.ts';
import { runsProxy } from '../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsOf } from '../../proto/model/routes/ingress-settings.ts';
import type { NodeReport } from '../../proto/model/health/telemetry.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import { servedRoutes } from '../routes/index.ts';
import type { Batch, Store, Transaction, View } from '../store/index.ts';
import { Alerts, type Judged } from './alerts.ts';
import { nameOf, type Check, type Context, type Verdict } from './check.ts';
import { unlessRehearsed } from './checks/backups.ts';
import { historySubject } from './checks/history.ts';
import { createChecks, probesOf } from './checks/index.ts';
import { Facts, type FactSources } from './facts/index.ts';
import type { Render } from './mentions.ts';
import type { Listed } from './problem-list.ts';
import { acknowledge, problemsMax, recordFindings, recordListings } from './record-findings.ts';
import type { Probes } from './remedies/index.ts';
import { RepositoryProbe } from './repository-probe.ts';
import { WakeTimers } from './wake-timers.ts';

export interface DetectorOptions extends FactSources {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  /** The nodes' flow reports, which carry the results of their probes and the denials of network policies. */
  readonly reports: { subscribe(onReport: (report: NodeReport) => void): () => void };
  /** The nodes' reports of resource usage and requests. */
  readonly stats: DetectorOptions['reports'];
  /** Opens the backup repository, and rejects if that fails. */
  readonly openRepository?: (() => Promise<void>) | undefined;
  readonly proxies: {
    readonly changes: { subscribe(onChange: (nodeId: string) => void): () => void };
    statusOf(nodeId: string): ProxyStatus | undefined;
  };
}

/** What the API needs of the leader's detector. */
export type HealthList = Pick<Detector, 'list' | 'gap' | 'recoverySince' | 'acknowledge' | 'probes'>;

/** How soon a check that threw an error is run again. */
const errorRetryMs = 10_000;
/** How soon a problem is tried again if it could not be stored, because the store already had `problemsMax` problems. */
const roomRetryMs = 60_000;
/**
 * How long a new leader may take to receive the nodes' link reports and confirm their faults. The wait is limited, because without the
 * event bus the reports never arrive.
 */
const catchUpMs = 30_000;

/** Records the facts, runs the checks on the subjects that have changed, gives their verdicts to `Alerts`, and stores what is due. */
export class Detector {
  readonly probes: Probes;
  readonly #options: DetectorOptions;
  readonly #facts: Facts;
  readonly #alerts: Alerts;
  readonly #checks: readonly Check[];
  readonly #reconciler: Reconciler;
  readonly #repositoryProbe: RepositoryProbe | undefined;
  /** The nodes that have reported their links in this term. */
  readonly #reporters = new Set<string>();
  /** The IDs of the problems to judge again. */
  readonly #dirty = new Set<string>();
  readonly #timers: WakeTimers;

  constructor(options: DetectorOptions) {
    const { store, clock, log, requests, openRepository: open } = options;
    this.#options = options;
    this.#alerts = new Alerts(requests, clock.now());
    this.#facts = new Facts(options, this.#alerts.history);
    this.#repositoryProbe = open && new RepositoryProbe({ store, clock, log, open, onChange: () => this.judgeAll() });
    this.probes = probesOf(this.#facts, this.#repositoryProbe);
    this.#checks = createChecks(this.#facts, this.#repositoryProbe);
    this.#timers = new WakeTimers(clock, (id) => this.#markId(id));
    this.#reconciler = new Reconciler({
      reconcile: () => this.#reconcile(),
      clock,
      inputs: this.#inputs(),
      onError: (error) => log.warn({ err: error }, 'cannot record problems; retrying'),
    });
    this.judgeAll();
  }

  observe({ overflow, events }: Batch): void {
    const { store, clock } = this.#options;
    const view = store.view();
    if (overflow) this.judgeAll();
    for (const event of events) {
      this.#repositoryProbe?.observe(event);
      this.#facts.addEvent(event, clock.now());
      this.#markAll((check) => check.affected(event, view));
      if (event.kind === 'PROBLEM') this.#markId(event.object.id);
    }
  }

  /** Tests the backup repository at once, because a request could not read it. */
  suspectRepository(): void {
    this.#repositoryProbe?.suspect();
  }

  /** The whole list, or one stack's part of it. */
  list(stack = '', render?: Render): Listed {
    const { store, clock } = this.#options;
    for (const check of this.#checks.filter(({ isJudgedOnRead }) => isJudgedOnRead))
      for (const subject of check.subjects(store.view())) this.#judge(store.view(), check, subject, clock.now());
    return this.#alerts.list.list(store.view(), this.#checks, { stack, nowMs: clock.now(), render });
  }

  /** Acknowledges the entries that `name` means, or withdraws that. `name` is an ID or `KIND/OBJECT`. */
  acknowledge(tx: Transaction, name: string, { undo }: { undo: boolean }): void {
    const findings = this.#alerts.list.find(name, tx.nowMs);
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
    const isCatchingUp = clock.now() < this.#facts.startedAtMs + catchUpMs;
    const nodes = view.list('NODE').filter(({ status }) => status.state !== 'DOWN');
    const owesStatus = (node: Node): boolean => runsProxy(node, settings) && proxies.statusOf(node.id) === undefined;
    const owesLinks = ({ id }: Node): boolean => isCatchingUp && nodes.length > 1 && !this.#reporters.has(id);
    const silentProxy = nodes.find(owesStatus);
    const silent = silentProxy && servedRoutes(view).length > 0 ? silentProxy : nodes.find(owesLinks);
    if (silent !== undefined) return `node ${nameOf(silent)} has not reported to the leader yet`;
    const isConfirming = isCatchingUp && (this.#dirty.size > 0 || this.#alerts.list.hasUnconfirmed(clock.now()));
    return isConfirming ? 'the new leader is still confirming a fault' : '';
  }

  /**
   * Whether the services that have begun to fail since `sinceMs` work again. The result is `announced` if some do not, but all of those are
   * part of a stored incident, and `recovering` if one is not or the list may be incomplete.
   */
  recoverySince(sinceMs: number): 'recovered' | 'announced' | 'recovering' {
    const view = this.#options.store.view();
    const ids = this.#alerts.list.serviceFaultsSince(sinceMs);
    if (this.gap() !== '' || ids.some((id) => view.get('PROBLEM', id) === undefined)) return 'recovering';
    return ids.length === 0 ? 'recovered' : 'announced';
  }

  async stop(): Promise<void> {
    await this.#reconciler.stop();
    this.#timers.stop();
  }

  judgeAll(): void {
    const view = this.#options.store.view();
    this.#markAll((check) => check.subjects(view));
    for (const { id } of view.list('PROBLEM')) this.#markId(id);
    for (const id of this.#alerts.list.ids()) this.#markId(id);
    this.#reconciler.markDirty();
  }

  #inputs(): Input[] {
    const { store, clock, reports, stats, proxies, history } = this.#options;
    const onFlows = (report: NodeReport): void => {
      const changes = this.#facts.addFlows(store.view(), report, clock.now());
      this.#reporters.add(report.nodeId);
      this.#markAll((check) => check.affectedByFlows?.(store.view(), changes, clock.now()));
    };
    const onStats = (report: NodeReport): void => {
      const changes = this.#facts.addStats(store.view(), report, clock.now());
      this.#markAll((check) => check.affectedByStats?.(store.view(), changes, clock.now()));
    };
    const onProxy = (nodeId: string): void => {
      if (this.#facts.proxies.observe(nodeId, proxies.statusOf(nodeId)))
        this.#markAll((check) => check.affectedByProxy?.(store.view(), nodeId));
    };
    const onRefusal = (): void => this.#markId(`state-outdated/${historySubject}`);
    return [
      { subscribe: () => reports.subscribe(onFlows) },
      { subscribe: () => stats.subscribe(onStats) },
      { subscribe: () => proxies.changes.subscribe(onProxy) },
      { subscribe: () => history?.changes.subscribe(onRefusal) ?? (() => {}) },
    ];
  }

  #markAll(subjectsOf: (check: Check) => readonly string[] | undefined): void {
    for (const check of this.#checks)
      for (const subject of subjectsOf(check) ?? []) this.#markId(`${check.kind}/${subject}`);
  }

  #markId(id: string): void {
    this.#dirty.add(id);
    this.#reconciler.markDirty();
  }

  async #reconcile(): Promise<void> {
    const { store, clock } = this.#options;
    const view = store.view();
    const judged = this.#judgeDirty(view, clock.now());
    const {
      findings: due,
      listings,
      wakeAtMs,
      changedIds,
    } = this.#alerts.step(view, this.#checks, judged, clock.now());
    this.#dirty.clear();
    for (const [id, atMs] of wakeAtMs) this.#timers.set(id, atMs);
    for (const id of changedIds) this.#markId(id);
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
    for (const id of this.#alerts.markStored(findings)) this.#dirty.add(id);
    this.#reconciler.markDirty();
  }

  /** Goes through the checks in their order. It skips a problem of an unknown kind, which a leader of a later version may have stored. */
  #judgeDirty(view: View, nowMs: number): Judged[] {
    const idsByKind = Map.groupBy(this.#dirty, (id) => id.slice(0, id.indexOf('/')));
    const changedByKind = new Map<string | undefined, string[]>();
    return this.#checks.flatMap((check) => {
      const subjectOf = (id: string): string => id.slice(check.kind.length + 1);
      const subjects = new Set([
        ...(idsByKind.get(check.kind) ?? []).map(subjectOf),
        ...(changedByKind.get(check.follows) ?? []),
      ]);
      const judged = [...subjects].map((subject) => this.#judge(view, check, subject, nowMs));
      changedByKind.set(
        check.kind,
        judged.flatMap(({ id, hasChanged }) => (hasChanged ? subjectOf(id) : [])),
      );
      return judged;
    });
  }

  #judge(view: View, check: Check, subject: string, nowMs: number): ReturnType<Alerts['record']> {
    const id = `${check.kind}/${subject}`;
    const context = this.#alerts.contextOf(view, id, check, nowMs);
    const judged = this.#alerts.record(
      view,
      { id, check, verdict: this.#verdictOf(check, view, id, context) },
      context,
    );
    this.#facts.addVerdict(check.kind, subject, judged.verdict, nowMs);
    return judged;
  }

  /** Runs a check. An error in it makes only that subject unknown, so that the other checks still run. */
  #verdictOf(check: Check, view: View, id: string, context: Context): Verdict {
    try {
      return unlessRehearsed(view, check.judge(view, id.slice(check.kind.length + 1), context), context.nowMs);
    } catch (error) {
      this.#options.log.error({ err: error, id }, 'a health check failed');
      const unchecked = `the check ${check.kind} failed: ${toAppError(error).message}`;
      return { state: 'unknown', unchecked, expiresAtMs: context.nowMs + errorRetryMs };
    }
  }
}
