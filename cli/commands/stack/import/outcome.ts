/** Ends an import on one side: in the cluster, or back under Docker. Each function can be repeated after an interruption. */
import type { Service } from '../../../../proto/model/index.ts';
import { inStack } from '../../../../proto/model/stacks/stack.ts';
import { AppError, toAppError } from '../../../../proto/rpc/error.ts';
import { ifFound } from '../../../base/if-found.ts';
import { note } from '../../../base/io.ts';
import { retry } from '../../../client/retry.ts';
import { listVolumeCopies } from '../../volume/cluster.ts';
import { followDeployment, latestDeployment, submit } from '../follow.ts';
import { reporting } from '../report.ts';
import { phaseScript } from './docker-host.ts';
import { importNodes, runStep, type Import } from './node-steps.ts';

/**
 * Where an unfinished import has ended up.
 * - `returned`: the project is Docker's again, or has never stopped.
 * - `undecided`: clients may have written to the stack before it failed, so both sides stay as they are.
 * - `finished`: the stack is healthy, and now serves visitors.
 * - `kept`: the stack is open although the import has not seen it work.
 */
export type Outcome = 'returned' | 'undecided' | 'finished' | 'kept';

const forgetMsMax = 15_000;

/** The stack's services. `isClosed` says that this import has deployed the stack, or has begun to, and has not opened it. */
export async function readStack({
  context,
  daemon,
  stack,
}: Import): Promise<{ services: Service[]; isClosed: boolean }> {
  const deployment = await ifFound(latestDeployment(context, stack));
  const services = await (await context.control()).list('SERVICE', inStack(stack));
  const owners = services.length === 0 && deployment?.state === 'DEPLOYMENT_RUNNING' ? [deployment] : services;
  return {
    services,
    isClosed: owners.length > 0 && owners.every(({ importing }) => importing?.id === daemon.importId),
  };
}

/** Whether clients can reach a service of a closed stack. */
export function isExposed({ importing, spec }: Service): boolean {
  return importing?.exposed.includes(spec.name) === true;
}

export async function openStack({ context, daemon, stack }: Import): Promise<void> {
  await (await context.control()).call((api, options) => api.finishImport({ stack, id: daemon.importId }, options));
}

/** Deletes the import's temporary files, including the partial copies of failed attempts. Returns whether that succeeded. */
export async function cleanUp(run: Import): Promise<boolean> {
  const warn = (error: unknown): void =>
    note(run.context.io, `warning: cannot delete the import's temporary files: ${toAppError(error).message}`);
  const nodes = await importNodes(run.context);
  const removals = [
    run.host.run('rm -rf "$STATE/work"'),
    ...nodes.map((node) => runStep(run, node, { type: 'finish' })),
  ];
  return (await Promise.all(removals.map((removal) => removal.then(() => true, warn)))).every(Boolean);
}

export async function startContainers({ context, host }: Import): Promise<void> {
  note(context.io, `starting the project on ${host.name}`);
  const warnings = await host.change('bash "$STATE/undo"');
  if (warnings !== '') note(context.io, warnings);
}

/** Removes the stack without its data, and waits until its tasks have ended. */
export async function removeStack(run: Import): Promise<void> {
  const { context, stack } = run;
  const status = await ifFound(submit(context, { stack, removal: {} }));
  if (status === undefined) return;
  note(context.io, `removing stack ${stack}`);
  try {
    await reporting(context, stack, {}, (report) => followDeployment(context, status, { quiet: true }, report));
  } catch (error) {
    // The project can return to Docker once the services are gone, even if a secret or config stays because another service uses it.
    if (context.io.signal.aborted || (await readStack(run)).services.length > 0) throw error;
    note(context.io, `warning: only a part of stack ${stack} was removed: ${toAppError(error).message}`);
  }
}

/**
 * Brings an unfinished import to the side that has all acknowledged writes. The Docker host must be locked. `isRepeated` says that the user
 * has run the command again, and so wants to keep a stack that may have taken writes.
 */
export async function settle(run: Import, { isRepeated }: { readonly isRepeated: boolean }): Promise<Outcome> {
  const { context, host, stack, daemon } = run;
  const { phase, exposed } = await host.readState(daemon.importId);
  // Start Docker's containers before anything that needs the cluster, whose failure may be the reason for going back.
  if (phase === 'stopped') await startContainers(run);
  const { services, isClosed } = await readStack(run);
  const reachable = services.filter(isExposed);
  if (phase === 'done' || (phase === 'deploying' && isClosed && (await hasStarted(run, reachable)))) {
    if (phase !== 'done' && !isRepeated) return 'undecided';
    if (isClosed) await host.change(phaseScript(daemon.importId, { phase: 'done', exposed }));
    await openStack(run);
    await cleanUp(run);
    return phase === 'done' && (await latestDeployment(context, stack)).state === 'DEPLOYMENT_SUCCEEDED'
      ? 'finished'
      : 'kept';
  }
  if (services.length > 0 && !isClosed) throw new AppError('conflict', `stack ${stack} was deployed during its import`);
  if (isRepeated && !isClosed && exposed.length > 0)
    throw new AppError(
      'conflict',
      `stack ${stack} was removed during its import, and may have had newer data than Docker`,
    );
  await takeBack(run, {
    isDeployed: isClosed,
    mayHaveServed: reachable.length > 0,
    startsDocker: phase === 'deploying',
  });
  return 'returned';
}

/** Whether one of the services has ever had a container. The tasks of a service that a user has stopped or scaled down may be gone. */
async function hasStarted({ context }: Import, services: readonly Service[]): Promise<boolean> {
  if (services.length === 0) return false;
  if (services.some(({ stopped, scaledVersion }) => stopped ?? scaledVersion)) return true;
  const tasks = await (await context.control()).list('TASK', { serviceIds: services.map(({ id }) => id) });
  return tasks.some(({ status }) => status.containerId !== '');
}

export interface TakeBackOptions {
  readonly isDeployed: boolean;
  /** Whether a client may have written to the stack. Its data then stays in the cluster. */
  readonly mayHaveServed: boolean;
  readonly startsDocker: boolean;
}

/** Removes the closed stack, and turns its data back into partial copies for the next attempt. */
export async function takeBack(
  run: Import,
  { isDeployed, mayHaveServed, startsDocker }: TakeBackOptions,
): Promise<void> {
  const { context } = run;
  const nodes = await importNodes(context);
  const isUnserved = isDeployed && !mayHaveServed;
  // A node that cannot be asked keeps its copies, which is safe, and must not delay the start of Docker's containers.
  if (isDeployed) await Promise.allSettled(nodes.map((node) => runStep(run, node, { type: 'reserve' })));
  if (isDeployed) await removeStack(run);
  const starting = startsDocker ? startContainers(run) : Promise.resolve();
  const withdrawing = Promise.all(nodes.map((node) => runStep(run, node, { type: 'withdraw', isUnserved })));
  // Let each finish even if the other fails.
  await Promise.allSettled([starting, withdrawing]);
  const [, replies] = await Promise.all([starting, withdrawing]);
  if (mayHaveServed)
    note(
      context.io,
      'warning: clients may have reached the stack, so the cluster keeps its data; see `tsctl volume ls --leftover`',
    );
  const withdrawn = new Map(nodes.map(({ id }, index) => [id, replies[index]?.copied ?? []]));
  if (withdrawn.values().every(({ length }) => length === 0)) return;
  // Cancel the announcement of the services, for which the leader would keep waiting for their anonymous volumes.
  await (await context.control()).call((api, options) => api.planVolumes({ stack: run.stack, services: [] }, options));
  const requireForgotten = async (): Promise<void> => {
    const copies = await listVolumeCopies(await context.control());
    const copy = copies.find(({ source, nodeId }) => withdrawn.get(nodeId)?.includes(source));
    if (copy !== undefined) throw new AppError('timeout', `the cluster still lists ${copy.source} on ${copy.hostname}`);
  };
  await retry(requireForgotten, ({ code }) => code === 'timeout', context.io, forgetMsMax);
}
