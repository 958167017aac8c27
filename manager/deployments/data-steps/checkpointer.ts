/** Carries out STEP_CHECKPOINT, and runs the jobs that delete checkpoints. */
import { hash } from 'node:crypto';
import type { Running } from '../../../proto/base/index.ts';
import type { DeploymentStep } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import { backupLabelsOf, defaultFreezeTimeoutMs } from '../../../proto/model/backups/backup-labels.ts';
import { cheapCheckpoint } from '../../../proto/model/data/checkpoint-steps.ts';
import type { CheckpointReply, CheckpointStep } from '../../../proto/model/data/checkpoint-steps.ts';
import type { Steps } from '../../../proto/model/data/steps.ts';
import type { Deployment } from '../../../proto/model/index.ts';
import { label } from '../../../proto/model/labels/table.ts';
import { AppError, toAppError } from '../../../proto/rpc/index.ts';
import { completedJobsOf } from '../../orchestrator/index.ts';
import type { AgreedDate, View } from '../../store/index.ts';
import {
  retrySteps,
  runStep,
  startJobs,
  stepLimitsMs,
  untilStored,
  whenConnected,
  type Job,
} from '../../store/jobs.ts';
import { explainBlocked } from '../../volumes/hold.ts';
import { localSource } from '../../volumes/inventory/node-inventory.ts';
import { isRefillable } from '../../volumes/inventory/unchanged.ts';
import { describeCopy, listsCheckpoint } from '../../volumes/kept/index.ts';
import { applyDecision } from '../apply.ts';
import { DeploymentDraft } from '../draft.ts';
import { awaitedJob } from '../waits/job-wait.ts';
import type { DeployerOptions } from '../loop.ts';
import { errorOf } from '../plan.ts';
import { cleanupJobsOf } from './checkpoint-cleanup.ts';
import { addCheckpoint, earlierWaysBackOf } from '../data/checkpoints.ts';
import { contains, localCopiesOf, type LocalCopy } from '../data/local-copies.ts';
import { predatesRestore } from '../data/replaced.ts';

export interface CheckpointerOptions extends Omit<DeployerOptions, 'requests'> {
  readonly steps: Steps<CheckpointStep, CheckpointReply>;
  readonly date: Pick<AgreedDate, 'now'>;
}

type Ports = Pick<CheckpointerOptions, 'store' | 'clock' | 'steps'>;

/** A deployment, which need not be stored yet. */
interface Work {
  readonly stack: string;
  readonly steps: readonly DeploymentStep[];
}

/** A copy that a checkpoint is to have, and why it does not, if it does not. */
interface Outcome extends LocalCopy {
  readonly name: string;
  /** Whether a label asks for the copy, so that it is taken at any cost, and its failure fails the deploy. */
  readonly isRequired: boolean;
  /** Whether the copy is left out only because it costs more than one that is not required may. */
  readonly isTooCostly?: boolean;
  /** Whether the node has not answered a plan's question. */
  readonly isUnchecked?: boolean;
  /** A time on the leader's clock that is no later than the instant of the copy. */
  readonly capturedAtMs?: number;
}

const inventoryTimeoutMs = 30_000;

export function startCheckpointer(options: CheckpointerOptions): Running {
  return startJobs({
    ...options,
    onError: (error) => options.log.warn({ err: error }, 'cannot keep or delete a checkpoint; retrying'),
    jobsOf: (view) => {
      const taking = view.lookup('DEPLOYMENT', 'running').filter(({ steps }) => steps[0]?.action === 'STEP_CHECKPOINT');
      return [
        ...taking
          .filter((deployment) => awaitedJob(view, deployment) === undefined && !predatesRestore(view, deployment))
          .map((deployment): [string, Job] => [idOf(deployment), (signal) => keep(options, deployment, signal)]),
        ...cleanupJobsOf(view, options, taking.map(idOf)),
      ];
    },
  });
}

/** The ID of a deployment's checkpoint. It starts with the time, so that nodes can delete the oldest copies first. */
function idOf({ id, requestId, createdAtMs }: Deployment): string {
  return Math.floor(createdAtMs).toString(36).padStart(9, '0') + hash('sha256', `${id} ${requestId}`).slice(0, 12);
}

/** The copies that the checkpoint of `steps` covers. Data that a later step sets aside or leaves unused is left out, because that step records it. */
function copiesOf(view: View, steps: readonly DeploymentStep[], id: string): Outcome[] {
  const step = steps.find(({ action }) => action === 'STEP_CHECKPOINT');
  if (step === undefined) return [];
  const { checkpointed, requiredServices, isRequired = false } = step;
  const required = isRequired && requiredServices.length === 0 ? checkpointed : requiredServices;
  const replaced = steps
    .flatMap(({ dataChange }) => [...(dataChange?.items ?? []), ...(dataChange?.left ?? [])])
    .map(({ data }) => data.source);
  const all = localCopiesOf(
    view,
    checkpointed.flatMap((name) => view.byName('SERVICE', name) ?? []),
  );
  const copies = all
    .filter((copy) => !replaced.includes(copy.data.source) && !all.some((outer) => contains(outer, copy)))
    .map((copy, at) => ({
      ...copy,
      uses: [copy, ...all.filter((inner) => contains(copy, inner))].flatMap(({ uses }) => uses),
      name: `${id}-${at}`,
      obstacle: copy.obstacle || (explainBlocked(copy.data.source, copy.nodeId, view) ?? ''),
    }));
  // Leave out all the data that a service has on a node if some of it cannot be read, because that data belongs together.
  const sharesWriter = (a: LocalCopy, b: LocalCopy): boolean =>
    a.nodeId === b.nodeId && a.uses.some(({ service }) => b.uses.some((other) => other.service === service));
  return copies.map((copy) => ({
    ...copy,
    isRequired: copy.uses.some(({ service }) => required.includes(service)),
    obstacle:
      copy.obstacle || (copies.find((other) => other.obstacle !== '' && sharesWriter(copy, other))?.obstacle ?? ''),
  }));
}

/** How long the services that write to a copy may be frozen for it. */
function freezeTimeoutOf(view: View, { uses, isRequired }: Outcome): number {
  const limitsMs = uses.map(
    ({ service }) =>
      backupLabelsOf(view.byName('SERVICE', service)?.spec.labels ?? {}).freezeTimeoutMs ?? defaultFreezeTimeoutMs,
  );
  return isRequired ? Math.max(...limitsMs) : Math.min(cheapCheckpoint.freezeMs, ...limitsMs);
}

/** Sends a step to each node that has some of the copies, and returns the copies with the nodes' answers. */
async function askNodes(
  ports: Ports,
  type: 'check' | 'keep',
  { stack, steps }: Work,
  id: string,
  signal: AbortSignal,
): Promise<Outcome[]> {
  const { store, clock } = ports;
  const view = store.view();
  const all = copiesOf(view, steps, id);
  const byNode = Map.groupBy(
    all.filter(({ obstacle }) => obstacle === ''),
    ({ nodeId }) => nodeId,
  );
  const spared = earlierWaysBackOf(view, stack);
  const answers = [...byNode].map(async ([nodeId, own]) => {
    const node = view.get('NODE', nodeId);
    const copies = own.map((copy) => ({
      source: node === undefined ? copy.data.source : localSource(node, copy.data.source),
      name: copy.name,
      services: [...new Set(copy.uses.map(({ service }) => service))],
      isRequired: copy.isRequired,
      isUnchanged: isRefillable(copy.data.source, nodeId, view),
      freezeTimeoutMs: freezeTimeoutOf(view, copy),
    }));
    // An agent before format version 6 applies these two settings to all of its copies.
    const isRequired = copies.some((copy) => copy.isRequired);
    const freezeTimeoutMs = (isRequired ? Math.max : Math.min)(...copies.map((copy) => copy.freezeTimeoutMs));
    const limitMs =
      type === 'check' ? 2 * cheapCheckpoint.measureMs : isRequired ? stepLimitsMs.data : cheapCheckpoint.totalMs;
    const staged = steps.flatMap(({ dataChange }) => dataChange?.items ?? []).filter((one) => one.nodeId === nodeId);
    const step = { type, copies, isRequired, freezeTimeoutMs, spared, staged };
    let sentAtMs = 0;
    const run = async (): Promise<CheckpointReply> => {
      sentAtMs = clock.now();
      if (store.view().get('NODE', nodeId)?.status.state === 'DOWN')
        throw new AppError('failedPrecondition', `${own[0]?.hostname} is down`);
      return runStep(ports, [{ nodeId, step }], limitMs, signal);
    };
    // A node that does not answer a plan's question is asked again by the deploy, which warns if it keeps no checkpoint.
    const reply = await (
      type === 'check'
        ? run().catch(() => undefined)
        : retrySteps(() => whenConnected(run, clock, signal), clock, signal)
    ).catch((error: unknown): CheckpointReply => ({
      obstacles: Object.fromEntries(own.map(({ name }) => [name, toAppError(error).message])),
    }));
    return own.map((copy) => ({
      ...copy,
      obstacle: reply?.obstacles?.[copy.name] ?? '',
      isTooCostly: reply?.tooCostly?.includes(copy.name) === true,
      isUnchecked: reply === undefined,
      capturedAtMs: sentAtMs + (reply?.capturedAfterMs ?? 0),
    }));
  });
  return [...(await Promise.all(answers)).flat(), ...all.filter(({ obstacle }) => obstacle !== '')];
}

/** A sentence for each reason why copies are left out. */
function describeGaps(outcomes: readonly Outcome[]): string[] {
  const gaps = Map.groupBy(
    outcomes.filter(({ obstacle }) => obstacle !== ''),
    ({ obstacle }) => obstacle,
  );
  return [...gaps].map(([obstacle, copies]) => `no checkpoint of ${describeAll(copies)}: ${obstacle}`);
}

function describeAll(copies: readonly LocalCopy[]): string {
  return [...new Set(copies.map(describeCopy))].join(', ');
}

/** The lines of a deploy's plan that say whether it keeps a checkpoint. Throws if a checkpoint that a label requires cannot be kept. */
export async function describeCheckpoint(ports: Ports, work: Work, signal: AbortSignal): Promise<string[]> {
  const outcomes = await askNodes(ports, 'check', work, 'plan', signal);
  const kept = outcomes.filter(({ obstacle, isUnchecked }) => obstacle === '' && !isUnchecked);
  const unchecked = Map.groupBy(
    outcomes.filter(({ isUnchecked }) => isUnchecked),
    ({ hostname }) => hostname,
  );
  const gaps = [
    ...describeGaps(outcomes),
    ...[...unchecked].map(
      ([hostname, copies]) => `perhaps no checkpoint of ${describeAll(copies)}: ${hostname} has not answered`,
    ),
  ];
  const refusal = refusalOf(outcomes);
  if (refusal !== undefined) throw refusal;
  return [...(kept.length === 0 ? [] : [`  + checkpoint of ${describeAll(kept)}`]), ...gaps.map((gap) => `  ! ${gap}`)];
}

/** The error for the required copies that are left out, if there are any. */
function refusalOf(outcomes: readonly Outcome[]): AppError | undefined {
  const gaps = describeGaps(outcomes.filter(({ isRequired }) => isRequired));
  const message = `${gaps.join('; ')}; no service is changed, because of ${label.checkpoint.key}=always`;
  return gaps.length === 0 ? undefined : new AppError('failedPrecondition', message);
}

async function keep(options: CheckpointerOptions, deployment: Deployment, signal: AbortSignal): Promise<void> {
  const { store, clock, writer } = options;
  const { steps, status } = deployment;
  const id = idOf(deployment);
  const answers = await askNodes(options, 'keep', { stack: status.stack, steps }, id, signal);
  // Wait until the nodes list the copies, or the checkpoint would count as deleted.
  const isSettled = (view: View, { nodeId, name, obstacle }: Outcome): boolean =>
    obstacle !== '' || listsCheckpoint(view.get('NODE', nodeId), name);
  const ports = { store, clock, signal, timeoutMs: inventoryTimeoutMs };
  await untilStored((view) => answers.every((one) => isSettled(view, one)), ports);
  const outcomes = answers.map((one) =>
    isSettled(store.view(), one) ? one : { ...one, obstacle: `${one.hostname} does not report the copy` },
  );
  const kept = outcomes.filter(({ obstacle }) => obstacle === '');
  await store.update((tx) => {
    signal.throwIfAborted();
    const current = tx.get('DEPLOYMENT', deployment.id);
    if (current?.requestId !== deployment.requestId || current.steps[0]?.action !== 'STEP_CHECKPOINT') return;
    const failure = refusalOf(outcomes);
    if (failure === undefined && outcomes.length > 0) {
      const items = outcomes.map(({ data, nodeId, name, obstacle }) => ({
        data,
        nodeId,
        obstacle,
        ...(obstacle === '' && { copy: { form: 'KEPT_CHECKPOINT', location: name } as const }),
      }));
      const takenAtMs = Math.floor(Math.min(tx.nowMs, ...kept.flatMap((one) => one.capturedAtMs ?? [])));
      addCheckpoint(tx, current, {
        id,
        takenAtMs,
        items,
        upgradedImages: {},
        copiedSources: [],
        completedJobs: completedJobsOf(tx.view, status.stack),
        ...(steps[0]?.isPrecaution && { isPrecaution: true }),
      });
    }
    // A copy that would have cost too much is no fault, so it gets no warning. It is still reported, because the plan may have promised it.
    const reported = failure === undefined ? outcomes : [];
    const results = describeGaps(reported.filter(({ isTooCostly }) => isTooCostly));
    const warnings = describeGaps(reported.filter(({ isTooCostly }) => !isTooCostly));
    const error = failure && errorOf(failure.code, failure.message);
    applyDecision(new DeploymentDraft(tx, writer, current), { type: 'report', results, warnings, error });
  }, status.actor);
}
