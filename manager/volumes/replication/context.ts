/** The dependencies of the replication jobs. */
import type { EndLeaseStepRequest } from '../../../proto/gen/tallship/v1/EndLeaseStepRequest.ts';
import type { KeptOperation } from '../../../proto/gen/tallship/v1/KeptOperation.ts';
import type { Promotion } from '../../../proto/gen/tallship/v1/Promotion.ts';
import type { RevokeStepRequest } from '../../../proto/gen/tallship/v1/RevokeStepRequest.ts';
import type { PrefetchStep } from '../../../proto/model/images/prefetch.ts';
import type {
  ReplicaState,
  ReplicationReply,
  ReplicationStep,
  RoleStep,
  VolumeGeneration,
} from '../../../proto/model/data/replication-steps.ts';
import type { Steps } from '../../../proto/model/data/steps.ts';
import { AppError, toAppError } from '../../../proto/rpc/index.ts';
import type { Transaction, TryPlacement } from '../../store/index.ts';
import { runStep as runNodeStep, untilStored, whenConnected, type StepPorts } from '../../store/jobs.ts';
import { reportsAll } from '../inventory/node-inventory.ts';
import { keepSetAside } from '../kept/table.ts';
import { openRequest } from './open-requests.ts';
import { edit, hostnameOf, keptName, withKept } from './state.ts';

export interface ReplicationPorts extends StepPorts<ReplicationStep, ReplicationReply> {
  readonly prefetchSteps: Steps<PrefetchStep, unknown>;
  readonly revokeSteps: Steps<RevokeStepRequest, unknown>;
  readonly endLeaseSteps: Steps<EndLeaseStepRequest, unknown>;
  readonly tryPlacement: TryPlacement;
}

export type StepContext = Pick<ReplicationPorts, 'store' | 'clock' | 'steps'> & { readonly signal: AbortSignal };
export type JobContext = ReplicationPorts & StepContext;

/** The time limit for steps whose duration does not grow with the amount of data. */
const stepMsMax = 2 * 60_000;
const inventoryMsMax = 30_000;

export function runStep(
  context: StepContext,
  nodeId: string,
  step: ReplicationStep,
  durationMs = stepMsMax,
): Promise<ReplicationReply> {
  const { store, clock, signal } = context;
  const run = async (): Promise<ReplicationReply> => {
    using _open = openRequest(store.view(), { nodeId, step }, clock.now());
    return await runNodeStep(context, [{ nodeId, step }], durationMs, signal);
  };
  return whenConnected(run, clock, signal).catch((error: unknown) =>
    rethrowNamed(error, `the leader has no connection to ${hostnameOf(store.view(), nodeId)}`),
  );
}

/**
 * Rethrows an `unavailable` error with a message that names the host, because tunnel errors have no hostnames. Even a ready node can be
 * unavailable while it reconnects.
 */
export function rethrowNamed(error: unknown, message: string): never {
  const { code, reason, message: cause } = toAppError(error);
  if (code !== 'unavailable') throw error;
  throw new AppError(code, reason === 'nodeDisconnected' ? message : `${message}: ${cause}`, error);
}

export interface Inspection extends ReplicationReply {
  of(source: string): ReplicaState;
}

export async function inspect(
  context: StepContext,
  nodeId: string,
  names: readonly string[],
  durationMs?: number,
): Promise<Inspection> {
  const reply = await runStep(context, nodeId, { type: 'inspect', names }, durationMs);
  const { replicas = {} } = reply;
  const of = (name: string): ReplicaState =>
    (Object.hasOwn(replicas, name) ? replicas[name] : undefined) ?? { generation: 0, volume: 'none', snapshots: [] };
  return { ...reply, of };
}

/**
 * Like `inspect`, but throws if the node's pool is unusable, so that the snapshots in an unmounted pool are not mistaken for deleted ones.
 */
export async function inspectPool(context: StepContext, nodeId: string, names: readonly string[]): Promise<Inspection> {
  const inspection = await inspect(context, nodeId, names);
  if (inspection.obstacle === undefined) return inspection;
  throw new AppError('failedPrecondition', `${hostnameOf(context.store.view(), nodeId)}: ${inspection.obstacle}`);
}

export function generationOf({ store }: StepContext, name: string): VolumeGeneration {
  return { name, generation: store.view().get('VOLUME', name)?.generation ?? 0 };
}

/** Runs a transaction unless the job was stopped. A stopped job has outdated information, so it must not write. */
export async function update({ store, signal }: StepContext, build: (tx: Transaction) => void): Promise<void> {
  await store.update((tx) => {
    signal.throwIfAborted();
    build(tx);
  });
}

/** Makes a snapshot the node's writable volume, and records where the node keeps what it had under that name. */
export async function activate(
  context: StepContext,
  nodeId: string,
  step: Pick<RoleStep, 'volume' | 'snapshot'>,
  { operation, startedAtMs }: { readonly operation: KeptOperation; readonly startedAtMs: number },
): Promise<void> {
  const [{ name }, hostname] = [step.volume, hostnameOf(context.store.view(), nodeId)];
  const { kept } = await runStep(context, nodeId, {
    ...step,
    type: 'activate',
    keepAs: keptName(name, hostname, startedAtMs),
  });
  if (kept === undefined) return;
  await update(context, (tx) => noteKept(tx, { nodeId, hostname, source: name, name: kept }, operation));
}

/** Records that a node keeps data of the volume `source` in the separate volume `name`. */
export function noteKept(
  tx: Transaction,
  kept: Record<'nodeId' | 'hostname' | 'source' | 'name', string>,
  operation: KeptOperation,
): void {
  keepSetAside(tx, kept, operation);
  edit(tx, kept.source, (record) => withKept(record, kept.name, kept, tx.nowMs));
}

/** Waits until the target of a move or a promotion reports its new copies, because they would otherwise count as missing or removed. */
export async function awaitInventory(
  context: StepContext,
  { toId, sources }: Pick<Promotion, 'toId' | 'sources'>,
): Promise<void> {
  if (await untilStored((view) => reportsAll(view, toId, sources), { ...context, timeoutMs: inventoryMsMax })) return;
  throw new AppError('timeout', `${hostnameOf(context.store.view(), toId)} does not report the new copy as local data`);
}
