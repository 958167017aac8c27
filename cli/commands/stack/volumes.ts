import type { VolumeInspectInfo } from 'dockerode';
import { sleep, systemClock } from '../../../proto/base/clock.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { isBindSource, type Service } from '../../../proto/model/index.ts';
import { command } from '../../../proto/model/recovery-advice.ts';
import { keptLabel } from '../../../proto/model/replication-steps.ts';
import { stackLabel } from '../../../proto/model/stack.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { ifFound } from '../../base/if-found.ts';
import { isTerminal, note, print } from '../../base/io.ts';
import { askYesNo } from '../../base/prompt.ts';
import { composeRequest, reported } from '../../client/compose-request.ts';
import { localStackName } from '../../client/local-project.ts';
import { loadCompose } from '../../compose/load.ts';
import type { Project } from '../../compose/project.ts';
import type { Context } from '../../context.ts';
import { callOrRefuse } from '../../legacy/managers.ts';
import { forEachArgument } from '../shared/for-each.ts';
import type { StackFlags } from './select.ts';

/** Agents remove the containers of ended tasks, and report removed volumes, a little later. */
const retry = { attemptsMax: 60, delayMs: 250 };

/**
 * Returns a function that finds the copies of the volumes that a stack has created, and says which ones are kept and why. Each call
 * leaves out the copies that an earlier one has seen. `own` are the services to be removed; any other service keeps its volumes.
 */
export async function stackVolumeFinder(
  context: Context,
  flags: StackFlags,
  stack: string,
  own: readonly Service[],
): Promise<() => Promise<VolumeCopy[]>> {
  const control = await context.control();
  const project = await localProject(context, flags, stack, own.length === 0);
  const mounts = own.flatMap(({ spec }) => spec.task.container.mounts).filter(({ type }) => type === 'VOLUME');
  const { created = [], foreign = [] } = Object.groupBy(mounts, ({ volumeLabels }) =>
    volumeLabels[stackLabel] === stack ? 'created' : 'foreign',
  );
  const external = new Set([...foreign.map(({ source }) => source), ...(project?.externalVolumes ?? [])]);
  const names = new Set([...own, ...(project?.services ?? [])].map(({ spec }) => spec.name));
  const seen = new Set<string>();
  let searches = 0;
  return async () => {
    const isRepeated = ++searches > 1;
    const copies = (await callOrRefuse(control, 'listVolumes', {})).copies.filter(
      (copy) => !isBindSource(copy.source) && !seen.has(keyOf(copy)),
    );
    for (const copy of copies) seen.add(keyOf(copy));
    const others = (await control.list('SERVICE')).filter(({ id }) => !own.some((one) => one.id === id));
    const labels = await labelsOf(context, copies);
    const belongs = ({ source, nodeId, anonymousTarget, services }: VolumeCopy): boolean => {
      if (anonymousTarget) return services.some((name) => names.has(name));
      const creator = labels.get(nodeId)?.get(source)?.[stackLabel];
      // A task labels what it creates. A new volume without the label is the user's, even under an old name.
      if (creator !== undefined || isRepeated) return creator === stack;
      // A restored volume has no label, and those on a node that is down cannot be read.
      return (
        created.some((mount) => mount.source === source) || (!labels.has(nodeId) && source.startsWith(`${stack}_`))
      );
    };
    return copies.filter(belongs).filter(({ source, nodeId, hostname, services }) => {
      const user = others.find(
        ({ spec }) =>
          services.includes(spec.name) || spec.task.container.mounts.some((mount) => mount.source === source),
      );
      const origin = labels.get(nodeId)?.get(source)?.[keptLabel];
      const kept =
        origin &&
        `it was set aside from ${origin}; delete it with ${command('--node', hostname, 'volume', 'rm', source)}`;
      const reason = external.has(source) ? 'it is external' : user ? `service ${user.spec.name} uses it` : kept;
      if (reason !== undefined) note(context.io, `not deleting volume ${source} on ${hostname}: ${reason}`);
      return reason === undefined;
    });
  };
}

/** Once the services are gone, only the stack's own files tell that a volume which it created has since become external. */
async function localProject(
  { io }: Context,
  flags: StackFlags,
  stack: string,
  isNeeded: boolean,
): Promise<Project | undefined> {
  try {
    const request = await composeRequest(io, { ...flags, profile: ['*'] }, stack, true);
    return reported(io, loadCompose({ ...request, allowMissingData: true }), true).project;
  } catch (error) {
    const { projectName: _, ...files } = flags;
    if (!isNeeded || (await localStackName(io, files).catch(() => undefined)) !== stack) return undefined;
    throw new AppError('invalid', `cannot tell which volumes are external: ${toAppError(error).message}`, error);
  }
}

type LabelsByVolume = Map<string, Readonly<Record<string, string>> | null>;

/** By node. Nodes that are down are left out. */
async function labelsOf(context: Context, copies: readonly VolumeCopy[]): Promise<Map<string, LabelsByVolume>> {
  const nodeIds = new Set(copies.map(({ nodeId }) => nodeId));
  const nodes = (await (await context.control()).list('NODE')).filter(
    ({ id, status }) => nodeIds.has(id) && status.state !== 'DOWN',
  );
  const read = async ({ id }: { id: string }): Promise<[string, LabelsByVolume]> => {
    const { Volumes: volumes } = await (
      await context.engine(id)
    ).json<{ Volumes: VolumeInspectInfo[] | null }>('GET', '/volumes');
    return [id, new Map(volumes?.map(({ Name: name, Labels: labels }) => [name, labels]))];
  };
  return new Map(await Promise.all(nodes.map(read)));
}

/** Lists the copies, and on a terminal asks unless `force` is set. */
export async function mayDelete(context: Context, copies: readonly VolumeCopy[], force: boolean): Promise<boolean> {
  if (copies.length === 0) return true;
  const { io } = context;
  const nodes = await (await context.control()).list('NODE');
  const reachable = new Set(nodes.filter(({ status }) => status.state !== 'DOWN').map(({ id }) => id));
  for (const copy of copies) note(io, describeDeletion(copy, reachable.has(copy.nodeId)));
  return force || !isTerminal(io.stdin) || askYesNo(io, 'Their data cannot be recovered. Continue?');
}

function describeDeletion({ source, hostname, isDatabase, protection }: VolumeCopy, isReachable: boolean): string {
  const volume = `volume ${source} on ${hostname}${isDatabase ? ' (a database)' : ''}`;
  if (!isReachable) return `${hostname} is down; unless it returns first, ${volume} will not be deleted`;
  const standbys = protection?.standbys.map((standby) => standby.hostname) ?? [];
  if (standbys.length === 0) return `deleting ${volume}`;
  return `deleting ${volume} and its ${standbys.length === 1 ? 'standby' : 'standbys'} on ${standbys.join(', ')}`;
}

/** Returns once the managers know of the removal, so that a deploy right after it starts with empty volumes. */
export async function deleteVolumes(context: Context, copies: readonly VolumeCopy[]): Promise<void> {
  const control = await context.control();
  const byKey = new Map(copies.map((copy) => [keyOf(copy), copy]));
  await forEachArgument(context.io, [...byKey.keys()], async (key) => {
    const copy = byKey.get(key);
    if (copy !== undefined) await deleteCopy(context, copy);
  });
  for (let attempt = 0; attempt < retry.attemptsMax && copies.length > 0; attempt += 1) {
    if (!(await callOrRefuse(control, 'listVolumes', {})).copies.some((copy) => byKey.has(keyOf(copy)))) return;
    await sleep(systemClock, retry.delayMs, context.io.signal);
  }
}

async function deleteCopy(context: Context, { source, nodeId, hostname, status }: VolumeCopy): Promise<void> {
  const control = await context.control();
  const [node] = await control.list('NODE', { ids: [nodeId] });
  if (node === undefined || node.status.state === 'DOWN') {
    const advice = `run this again when it is back, or use \`tsctl volume forget ${source} ${hostname}\``;
    throw new AppError(
      'failedPrecondition',
      `volume ${source} was not deleted, because ${hostname} is down; ${advice}`,
    );
  }
  const engine = await context.engine(nodeId);
  for (let attempt = 1; ; attempt += 1) {
    try {
      await ifFound(engine.json('DELETE', `/volumes/${source}`));
      break;
    } catch (error) {
      const { code, message } = toAppError(error);
      if (code !== 'conflict' || attempt === retry.attemptsMax)
        throw new AppError(code, `volume ${source} on ${hostname} was not deleted: ${message}`, error);
      await sleep(systemClock, retry.delayMs, context.io.signal);
    }
  }
  // The record of data that was lost earlier would keep the next deploy waiting for it.
  if (status === 'missing' || status === 'reserved')
    await ifFound(callOrRefuse(control, 'forgetVolume', { source, node: nodeId }));
  print(context.io, `removed volume ${source} on ${hostname}`);
}

function keyOf({ source, nodeId }: VolumeCopy): string {
  return `${nodeId} ${source}`;
}
