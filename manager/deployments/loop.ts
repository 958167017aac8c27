import { follow, type Clock, type Log, type Running } from '../../proto/base/index.ts';
import type { Deployment } from '../../proto/model/index.ts';
import { toAppError, type ErrorCode } from '../../proto/rpc/error.ts';
import type { RequestHistory } from '../routes/index.ts';
import { liveProxies, type Proxies } from '../routes/index.ts';
import type { Store } from '../store/index.ts';
import { applyDecision } from './apply.ts';
import { DeploymentDraft } from './draft.ts';
import { deadlineOf, decide, errorOf, type Decision, type Moment } from './plan.ts';
import { RevisionVerifier } from './waits/revision-verifier.ts';
import type { StackWriter } from './writer.ts';

export interface DeployerOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  readonly writer: StackWriter;
  readonly proxies?: Proxies;
  /** The visitors' requests, by which a stack's release and a new service are judged. */
  readonly requests: RequestHistory;
}

/**
 * The minimum pause between evaluations of the running deployments. An evaluation reads every task of a stack, so a burst of task updates
 * is evaluated once.
 */
const pauseMs = 50;
const retryDelayMs = 500;
/** The error codes that fail a step at once. After any other error, the step is retried until it times out. */
const refusals: readonly ErrorCode[] = ['invalid', 'notFound', 'alreadyExists', 'failedPrecondition', 'unsupported'];
/** The steps that need work on the nodes. Each runs as a separate job, outside this loop. */
const jobActions: ReadonlySet<string> = new Set(['STEP_DELETE_VOLUMES', 'STEP_DELETE_FILES', 'STEP_CLONE_DATA']);

/** Carries out running deployments, and verifies the revisions that begin to work later. Runs on the leader, for one term. */
export function startDeployer(options: DeployerOptions): Running {
  const { store, clock, log } = options;
  const deployer = new Deployer(options, (): void => following.wake());
  const workers = [deployer, new RevisionVerifier(options)];
  const work = async (): Promise<number | undefined> => {
    const dueMs = (await Promise.all(workers.map((one) => one.work()))).filter((atMs) => atMs !== undefined);
    return dueMs.length === 0 ? undefined : Math.min(...dueMs);
  };
  const following = follow({
    source: store.watch(),
    clock,
    onError: (error) => log.warn({ err: error }, 'cannot advance the deployments; retrying'),
    follower: { observe: () => undefined, work },
  });
  return { stop: () => following.stop().finally(() => deployer.ignoreReports()) };
}

class Deployer {
  readonly #options: DeployerOptions;
  readonly #leaderSinceMs: number;
  readonly #waits = new Map<string, Pick<Moment, 'stable' | 'routesUpAtMs'>>();
  readonly #wake: () => void;
  /** The subscriptions to the proxies' reports. There are none unless a deployment waits for a report. */
  #subscriptions: (() => void)[] = [];
  #notBeforeMs = 0;

  constructor(options: DeployerOptions, wake: () => void) {
    this.#options = options;
    this.#wake = wake;
    this.#leaderSinceMs = options.clock.now();
  }

  /** Advances each running deployment by one step. The resulting store change triggers the next call. */
  async work(): Promise<number | undefined> {
    const { store, clock } = this.#options;
    const running = store
      .view()
      .lookup('DEPLOYMENT', 'running')
      .filter(({ steps }) => !jobActions.has(steps[0]?.action ?? ''));
    for (const id of this.#waits.keys()) if (!running.some((one) => one.id === id)) this.#waits.delete(id);
    this.ignoreReports();
    if (running.length === 0) return undefined;
    const waitMs = this.#notBeforeMs - clock.now();
    // Honor the pause only up to `pauseMs`, because a longer wait means that the clock was set back.
    if (waitMs > 0 && waitMs <= pauseMs) return this.#notBeforeMs;
    const times = await Promise.all(running.map((deployment) => this.#advance(deployment)));
    const dueMs = times.filter((atMs) => atMs !== undefined);
    if (dueMs.length === times.length) this.#notBeforeMs = clock.now() + pauseMs;
    return dueMs.length === 0 ? undefined : Math.min(...dueMs);
  }

  ignoreReports(): void {
    for (const unsubscribe of this.#subscriptions.splice(0)) unsubscribe();
  }

  #followReports(): void {
    const { proxies, requests } = this.#options;
    if (this.#subscriptions.length > 0) return;
    this.#subscriptions = [proxies?.changes, requests.changes].flatMap((input) => input?.subscribe(this.#wake) ?? []);
  }

  /** Advances one deployment. Returns the time at which to check it again, or undefined after a write. */
  async #advance(deployment: Deployment): Promise<number | undefined> {
    const { store, clock, log, proxies } = this.#options;
    const { id } = deployment;
    const moment = {
      nowMs: clock.now(),
      leaderSinceMs: this.#leaderSinceMs,
      stable: undefined,
      ...this.#waits.get(id),
      proxies: () => liveProxies(store.view(), proxies),
      requests: this.#options.requests,
    };
    const decision = decide(store.view(), deployment, moment);
    if (decision.type === 'wait') {
      const { stable, routesUpAtMs = moment.routesUpAtMs, flushUntilMs } = decision;
      this.#waits.set(id, { stable, routesUpAtMs });
      if (flushUntilMs !== undefined)
        moment.requests.flush(
          moment.proxies().map(({ nodeId }) => nodeId),
          flushUntilMs,
        );
      if (decision.awaitsReport) this.#followReports();
      return decision.untilMs;
    }
    try {
      // Decide again inside the transaction, because another client may have changed a service when the write is retried after a conflict.
      await this.#write(deployment, () => decide(store.view(), deployment, moment));
    } catch (cause) {
      const { code, message, mentions } = toAppError(cause);
      if (!refusals.includes(code) && clock.now() < deadlineOf(deployment, this.#leaderSinceMs)) {
        log.warn({ err: cause, deployment: id }, 'cannot carry out a step of a deployment; retrying');
        return clock.now() + retryDelayMs;
      }
      await this.#write(deployment, () => ({ type: 'fail', error: errorOf(code, message, mentions), progress: [] }));
    }
    return undefined;
  }

  async #write(deployment: Deployment, decideNow: () => Decision): Promise<void> {
    const { store, writer } = this.#options;
    await store.update((tx) => {
      // Do nothing if the deployment has changed: a later submission superseded it, or an earlier write with an unknown outcome was
      // committed.
      if (tx.get('DEPLOYMENT', deployment.id)?.version !== deployment.version) return;
      const decision = decideNow();
      if (decision.type !== 'wait') applyDecision(new DeploymentDraft(tx, writer, deployment), decision);
    }, deployment.status.actor);
  }
}
