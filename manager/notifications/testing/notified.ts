import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { createLog, Notifier, type Clock } from '../../../proto/base/index.ts';
import type { NotifyTargetSpec } from '../../../proto/gen/tallship/v1/NotifyTargetSpec.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { ProxyStatus } from '../../../proto/gen/tallship/v1/ProxyStatus.ts';
import type { RootCause } from '../../../proto/gen/tallship/v1/RootCause.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { LeaderHistory } from '../../dispatcher/index.ts';
import type { HealthList, Probes } from '../../health/index.ts';
import { RequestHistory } from '../../routes/index.ts';
import type { Store } from '../../store/index.ts';
import { setTarget, startNotifier } from '../index.ts';
import type { SendWebhook } from '../webhook.ts';

export type Payload = Readonly<
  Record<'id' | 'problemId' | 'event' | 'kind' | 'object' | 'title' | 'cause' | 'command', string> & {
    severity?: string;
    causedBy?: RootCause;
    effects?: RootCause[];
  }
>;

type TestClock = Clock & { advance(durationMs: number): Promise<void> };

/** The leader's other components. */
interface Others {
  abdicate(): Promise<void>;
  lead(): void;
}

const notifiers = new WeakMap<Store, Notified>();

/** What the probes of a store's leader find. Without a notifier, no host that is down answers, and the repository opens. */
export function probesFor(store: Store): Probes {
  return notifiers.get(store)?.probes ?? { livenessOf: () => 'nothing', repository: () => 'open' };
}

/** A notifier on a simulated clock, with the JSON target `main`, which is not told of risks. */
export class Notified {
  readonly reports = new Notifier<NodeReport>();
  readonly stats = new Notifier<NodeReport>();
  /** Every request, accepted or not. */
  readonly requests: { readonly target: string; readonly atMs: number; readonly payload: Payload | undefined }[] = [];
  /** By target. Others accept every request. */
  readonly answers = new Map<string, SendWebhook>();
  /** Resolves when the list is first read. */
  readonly asked = Promise.withResolvers<void>();
  /** Kinds of problem that `payloads` leaves out. */
  ignored: readonly string[] = [];
  confirmTerm = async (): Promise<boolean> => true;
  /** Answers the probes of nodes that are down. */
  isHostAlive: (address: string) => boolean = () => false;
  /** Answers the probes of the backup repository. */
  openRepository = async (): Promise<void> => undefined;
  /** Takes effect at the next election. */
  leaderHistory: LeaderHistory | undefined;
  readonly store: Store;
  readonly clock: TestClock;
  readonly #statuses = new Map<string, ProxyStatus>();
  readonly #proxies = { changes: new Notifier<string>(), statusOf: (nodeId: string) => this.#statuses.get(nodeId) };
  readonly #pastStats: NodeReport[] = [];
  readonly #others: Others | undefined;
  #running: ReturnType<typeof startNotifier>;
  #history: RequestHistory | undefined;
  #seen = 0;

  constructor(store: Store, clock: TestClock, others: Others | undefined) {
    this.store = store;
    this.clock = clock;
    this.#others = others;
    this.#running = this.#lead();
    notifiers.set(store, this);
  }

  static async start(t: TestContext, store: Store, clock: TestClock, others?: Others): Promise<Notified> {
    const notified = new Notified(store, clock, others);
    t.after(() => notified.#running.stop());
    await notified.set('main');
    return notified;
  }

  async set(name: string, fields: Partial<NotifyTargetSpec> = {}): Promise<void> {
    const spec = {
      name,
      type: 'json',
      url: `http://127.0.0.1/${name}`,
      token: '',
      intervalMs: 0,
      clusterName: '',
      ...(fields.type !== 'heartbeat' && { risks: false }),
      ...fields,
    };
    await this.store.update((tx) => setTarget(tx, spec));
  }

  async elect(): Promise<void> {
    await Promise.all([this.#running.stop(), this.#others?.abdicate()]);
    this.#statuses.clear();
    this.#others?.lead();
    this.#running = this.#lead();
  }

  reportProxy(nodeId: string, status: Partial<ProxyStatus>): void {
    this.#statuses.set(nodeId, { serving: true, error: '', refused: {}, ...status });
    this.#proxies.changes.notify(nodeId);
  }

  /** Like `stats.notify`, but a later leader finds the report in its history. */
  reportStats(report: NodeReport): void {
    this.#pastStats.push(report);
    this.stats.notify(report);
  }

  get detector(): HealthList {
    this.asked.resolve();
    return this.#running;
  }

  get probes(): Probes {
    return this.#running.probes;
  }

  problems(stack = ''): OpenProblem[] {
    return this.#running.list(stack).problems;
  }

  risks(stack = ''): OpenProblem[] {
    return this.#running.list(stack).risks;
  }

  gap(): string {
    return this.#running.gap();
  }

  /** Lets time pass, and compares the list of problems. */
  async expectListed(durationMs: number, expected: readonly string[]): Promise<void> {
    await this.clock.advance(durationMs);
    assert.deepEqual(
      this.problems().map(({ kind, object }) => `${kind} ${object}`),
      expected,
    );
  }

  payloads(target = 'main'): Payload[] {
    const all = this.requests.flatMap((request) => (request.target === target ? (request.payload ?? []) : []));
    return all.filter(({ kind }) => !this.ignored.includes(kind));
  }

  get last(): Payload {
    return this.payloads().at(-1) ?? assert.fail('nothing was sent');
  }

  /** Lets time pass, and compares what `main` was sent since the last call. */
  async expect(durationMs: number, expected: readonly string[]): Promise<void> {
    await this.clock.advance(durationMs);
    const sent = this.payloads().slice(this.#seen);
    this.#seen += sent.length;
    assert.deepEqual(sent.map(summaryOf), expected);
  }

  #lead(): ReturnType<typeof startNotifier> {
    const { store, clock, reports, stats } = this;
    const past = [...this.#pastStats];
    const send: SendWebhook = async (request, signal) => {
      const target = new URL(request.url).pathname.slice(1);
      const payload = request.body === undefined ? undefined : (JSON.parse(request.body) as Payload);
      this.requests.push({ target, atMs: clock.now(), payload });
      return this.answers.get(target)?.(request, signal);
    };
    const log = createLog({ component: 'notifications', level: 'error' });
    void this.#history?.stop();
    this.#history = new RequestHistory(clock, stats, store, async function* () {
      yield* past;
    });
    return startNotifier({
      store,
      clock,
      log,
      reports,
      stats,
      requests: this.#history,
      history: this.leaderHistory,
      isHostAlive: async (address) => this.isHostAlive(address),
      openRepository: () => this.openRepository(),
      proxies: this.#proxies,
      send,
      confirmTerm: () => this.confirmTerm(),
    });
  }
}

export function summaryOf({ event, kind, object }: Payload): string {
  return `${event} ${kind} ${object}`;
}
