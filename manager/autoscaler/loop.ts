import { follow, type Clock, type Log, type Running } from '../../proto/base/index.ts';
import { autoscalerActor } from '../../proto/model/services/autoscale.ts';
import { isEqual, optionsOf, type Service } from '../../proto/model/index.ts';
import { reportPeriodMs, type NodeReport } from '../../proto/model/health/telemetry.ts';
import { toAppError } from '../../proto/rpc/index.ts';
import { clusterVersion, type Store, type Transaction, type View } from '../store/index.ts';
import { assess, type Assessment, type ScaleService } from './assess.ts';
import type { Recommendation } from './plan.ts';
import { Samples } from './samples.ts';

export interface AutoscalerOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  readonly scale: ScaleService;
  readonly stats?: { subscribe(onReport: (report: NodeReport) => void): () => void };
}

/**
 * The autoscaler's in-memory state for one service. `history` is valid only while the service still has `replicas`, the count after the
 * last evaluation.
 */
interface Memory {
  readonly replicas: number;
  readonly history: readonly Recommendation[];
}

/** Sets the replica counts of services with an autoscale label. Runs on the leader, for one term. */
export function startAutoscaler({ store, clock, log, scale, stats }: AutoscalerOptions): Running {
  let listening: { readonly samples: Samples; readonly stop: (() => void) | undefined } | undefined;
  let names = new Set<string>();
  let memories = new Map<string, Memory>();
  let dueMs = 0;

  const listen = (): Samples => {
    if (listening !== undefined) return listening.samples;
    const samples = new Samples(clock.now());
    const stop = stats?.subscribe((report) => samples.add(report, (name) => names.has(name), clock.now()));
    listening = { samples, stop };
    return samples;
  };
  const stopListening = (): undefined => {
    listening?.stop?.();
    listening = undefined;
    memories.clear();
  };
  const evaluate = (view: View, service: Service): Assessment | undefined => {
    const policy = optionsOf(service).autoscale;
    const memory = memories.get(service.id);
    const history = memory?.replicas === service.spec.replicas ? memory.history : [];
    return policy && assess(view, service, policy, { samples: listen(), history, nowMs: clock.now() }, scale);
  };
  const work = async (): Promise<number | undefined> => {
    const nowMs = clock.now();
    // Every store change also calls `work`. While the autoscaler is active, it ignores those calls until the next evaluation is due.
    if (listening !== undefined && nowMs < dueMs && nowMs + 2 * reportPeriodMs > dueMs) return dueMs;
    const view = store.view();
    const services = clusterVersion(view) < 3 ? [] : view.lookup('SERVICE', 'autoscale');
    if (services.length === 0) return stopListening();
    dueMs = nowMs + reportPeriodMs;
    names = new Set(services.map(({ spec }) => spec.name));
    const all = services.map((service) => ({ service, next: evaluate(view, service) }));
    memories = new Map(all.flatMap(({ service, next }) => (next === undefined ? [] : [[service.id, next]])));
    const changed = all.filter(({ service, next }) => !isEqual(next?.status, service.autoscale));
    const scaled = changed.filter(({ service, next }) => next !== undefined && next.replicas !== service.spec.replicas);
    // Give each new count its own transaction, so that admission sees the addresses that the counts before it have taken.
    for (const { service, next } of scaled)
      await store.update((tx) => write(tx, service, next, scale), autoscalerActor).catch(ignoreRefusal);
    const others = changed.filter((one) => !scaled.includes(one));
    if (others.length > 0)
      await store.updateMany(others, (tx, { service, next }) => write(tx, service, next, scale), autoscalerActor);
    return dueMs;
  };
  const running = follow({
    source: store.watch(),
    clock,
    onError: (error) => log.warn({ err: error }, 'cannot autoscale; retrying'),
    follower: { observe: () => undefined, work },
  });
  return { stop: () => running.stop().finally(stopListening) };
}

/**
 * Stores an assessment. If `next` is undefined, the service has no autoscale label, and its status is removed. A service that a user has
 * changed since the evaluation is skipped until the next evaluation.
 */
function write(tx: Transaction, planned: Service, next: Assessment | undefined, scale: ScaleService): void {
  const stored = tx.get('SERVICE', planned.id);
  if (stored === undefined || stored.stopped !== planned.stopped || !isEqual(stored.spec, planned.spec)) return;
  const { autoscale: _, ...service } = stored;
  tx.update('SERVICE', { ...service, ...(next && { autoscale: next.status }) });
  if (next !== undefined && next.replicas !== service.spec.replicas) scale(tx, service, next.replicas);
}

/** Ignores a count that is no longer admitted when it is written. The next evaluation finds the new limit, and reports it. */
function ignoreRefusal(error: unknown): void {
  if (toAppError(error).code !== 'invalid') throw error;
}
