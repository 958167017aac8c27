import { Command, Option } from 'commander';
import { newId } from '../../../proto/base/id.ts';
import { command } from '../../../proto/base/text/command-line.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import type { VolumeMoveStatus } from '../../../proto/gen/tallship/v1/VolumeMoveStatus.ts';
import { describeSource, type Node, type Service } from '../../../proto/model/index.ts';
import { hasEnded, operationAdvice } from '../../../proto/model/data/operations.ts';
import { setAsideAdvice } from '../../../proto/model/data/set-aside.ts';
import { volumeOptionsOf } from '../../../proto/model/data/replication-options.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { anonymousToMove } from '../../../proto/model/cluster/departure.ts';
import type { Context } from '../../context.ts';
import { note, print } from '../../base/io.ts';
import { callOrRefuse, noVolumeMoves } from '../../legacy/managers.ts';
import { describeUnpinned, type Losses } from '../shared/departure.ts';
import { followOperation, type Stage } from '../shared/follow-operation.ts';
import { listVolumeCopies } from './cluster.ts';
import { explainLocalPath, resolveProjectPath } from './project-path.ts';

interface MoveFlags {
  readonly from?: string;
  readonly force?: boolean;
  readonly detach?: boolean;
  readonly cancel?: boolean;
}

export function moveCommand(context: Context): Command {
  return new Command('move')
    .description('Move a volume to another node, with its services and their other data')
    .argument('<volume>', 'volume name, absolute path of a bind source, or project path such as ./data')
    .argument('[node]', 'hostname or ID of the target node; required except with --cancel')
    .option('--from <node>', 'the copy to move, if several nodes have one')
    .option('-f, --force', 'move even if the services cannot run on the target yet')
    .option('-d, --detach', 'return once the move has started')
    .addOption(new Option('--cancel', 'cancel a move that is in progress').conflicts(['force', 'detach']))
    .action(async (name: string, node: string | undefined, { detach, ...flags }: MoveFlags) => {
      if (name === '' || (!node && !flags.cancel))
        throw new AppError('invalid', 'usage: tsctl volume move VOLUME NODE');
      const source = await resolveProjectPath(context, name);
      const move = await callOrRefuse(await context.control(), 'moveVolume', {
        from: context.node ?? '',
        ...flags,
        id: newId(),
        source,
        node: node ?? '',
      }).catch(async (error: unknown) => {
        if (toAppError(error).code !== 'notFound') throw error;
        throw (await explainLocalPath(context, source).catch(() => undefined)) ?? error;
      });
      if (move.phase === 'done' && move.from === move.to) note(context.io, `${source} is already on ${move.to}`);
      else if (flags.cancel) note(context.io, `cancelled the move to ${move.to}; the data stays on ${move.from}`);
      else if (detach) note(context.io, `the move has started; ${operationAdvice(move.id, { canCancel: true })}`);
      else await followMove(context, move, flags);
      if (detach) warnOfCheckpoints(context, move);
      if (detach && move.jobWait !== undefined) note(context.io, move.jobWait);
      print(context.io, source);
    });
}

export async function followMoveById(context: Context, id: string): Promise<void> {
  await followMove(context, await callOrRefuse(await context.control(), 'moveVolume', { id }), {});
}

export function listSources(
  sources: readonly string[],
  { descriptions }: Pick<VolumeMoveStatus, 'descriptions'>,
): string {
  return [...new Set(sources.map((source) => descriptions[source] ?? source))].join(', ');
}

export function noteSetAside({ io }: Context, { to, setAside }: Pick<VolumeMoveStatus, 'to' | 'setAside'>): void {
  for (const name of setAside)
    note(io, `${to} had other data, which is set aside there as ${describeSource(name)}\n  ${setAsideAdvice(name)}`);
}

function warnOfCheckpoints({ io }: Context, { checkpointWarnings }: VolumeMoveStatus): void {
  for (const warning of checkpointWarnings) note(io, `warning: ${warning}`);
}

async function followMove(context: Context, started: VolumeMoveStatus, { force }: MoveFlags): Promise<void> {
  const { io } = context;
  const { from, to, sources } = started;
  const names = listSources(sources, started);
  warnOfCheckpoints(context, started);
  note(io, `copying ${names} from ${from} to ${to}`);
  const move = await pollMove(context, started, (status) => (hasEnded(status) ? 'ended' : 'running'));
  const { phase, error, services, replicated } = move;
  noteSetAside(context, move);
  if (phase !== 'done') {
    await waitForCleanUp(context, move);
    throw new AppError('failedPrecondition', `cannot move ${names}: ${error}; the data stays on ${from}`);
  }
  const plain = sources.filter((source) => !replicated.includes(source));
  if (replicated.length > 0) note(io, `moved ${listSources(replicated, started)} to ${to} with all writes`);
  const what = replicated.length > 0 ? ` ${listSources(plain, started)}` : '';
  if (plain.length > 0) note(io, `verified and moved${what} to ${to}; ${from} keeps a stale copy until you remove it`);
  // Wait for the services before the clean-up, because the nodes clean up while the services start.
  if (!force) await waitForMoved(context, services);
  await waitForCleanUp(context, move);
}

/** Waits until the services run on the node that their data has gone to. */
export async function waitForMoved(context: Context, services: readonly string[]): Promise<void> {
  const all = await (await context.control()).list('SERVICE');
  await waitForRestarted(
    context,
    all.filter(({ spec }) => services.includes(spec.name) && spec.mode === 'REPLICATED'),
  );
}

/**
 * Waits until restarted services run. Failures of earlier tasks are ignored, because they say nothing about the new node or the new data.
 */
export async function waitForRestarted(context: Context, services: readonly Service[]): Promise<void> {
  const control = await context.control();
  const tasks = await control.list('TASK', { serviceIds: services.map(({ id }) => id) });
  const latest = tasks.reduce((highest, { version }) => Math.max(highest, version), 0);
  const { defaultWait, waitForServices } = await import('../../converge/wait.ts');
  const awaited = services.map((service) => ({ ...service, version: Math.max(service.version, latest) }));
  const endedTaskIds = tasks.filter(({ status }) => status.state === 'COMPLETE').map(({ id }) => id);
  await waitForServices(context.io, control, awaited, {
    ...defaultWait,
    monitored: awaited,
    endedTaskIds,
    isRestart: true,
  });
}

async function waitForCleanUp(context: Context, ended: VolumeMoveStatus): Promise<void> {
  await pollMove(context, ended, ({ settled }) => (settled ? 'ended' : 'cleaning'));
}

function pollMove(
  context: Context,
  first: VolumeMoveStatus,
  stageOf: (move: VolumeMoveStatus) => Stage,
): Promise<VolumeMoveStatus> {
  const { id } = first;
  return followOperation(context.io, first, {
    kind: 'move',
    id,
    // Poll with only the ID: a `moveVolume` request without a source cannot start a move.
    poll: async () => callOrRefuse(await context.control(), 'moveVolume', { id }),
    stageOf,
    progressOf({ phase, services, jobWait }) {
      if (jobWait !== undefined) return [jobWait];
      return phase === 'stopped' && services.length > 0
        ? [`stopping ${services.join(', ')} to copy the last changes`]
        : [];
    },
  });
}

/** The volume copies on a node that tie tasks to that node, or may do so later. Stale, unpinned and missing copies do not. */
export async function copiesOn(context: Context, { id }: Node): Promise<VolumeCopy[]> {
  const copies = await listVolumeCopies(await context.control());
  return copies.filter(({ nodeId, status }) => nodeId === id && !['stale', 'unpinned', 'missing'].includes(status));
}

/**
 * Moves the services' volumes off a node, for `--move-volumes`. This runs before the drain, so that the services stay up during the copy,
 * and can return to the node if a move fails.
 */
export async function moveVolumesOff(context: Context, node: Node, losses: Losses): Promise<void> {
  if (losses.isUntracked) throw new AppError('unsupported', noVolumeMoves);
  const moved = new Set<string>();
  try {
    const refused = losses.onlyCopies.filter(({ source }) => Object.hasOwn(losses.moveRefusals, source));
    for (const { source, services } of refused) await noteIfUnused(context, node, source, services);
    for (const volume of losses.unpinned)
      if (Object.hasOwn(losses.moveRefusals, volume.source)) noteUnmoved(context, node, volume);
    const reasons = Object.values(losses.moveRefusals);
    if (reasons.length > 0) throw new AppError('failedPrecondition', reasons.join('\n'));
    for (const { source, services } of await copiesOn(context, node)) {
      if (services.length === 0 || moved.has(source)) continue;
      const move = await moveOff(context, node, source).catch(async (error: unknown) => {
        await noteIfUnused(context, node, source, services);
        throw error;
      });
      for (const one of move.sources) moved.add(one);
    }
    const required = anonymousToMove(node, losses).map(({ source }) => source);
    for (const { source, isCurrent } of losses.unpinned) {
      if (!isCurrent || moved.has(source)) continue;
      const move = await (required.includes(source)
        ? moveOff(context, node, source)
        : tryMoveOff(context, node, source, ''));
      for (const one of move?.sources ?? []) moved.add(one);
    }
  } catch (error) {
    noteUnchanged(context, node);
    throw error;
  }
}

/**
 * Moves replicated volumes off a node before a drain without `--move-volumes`. The leader would move them too, but only after their
 * services have stopped.
 */
export async function moveReplicatedOff(context: Context, node: Node): Promise<void> {
  if (node.status.state !== 'READY') return;
  const tried = new Set<string>();
  for (const { source } of (await copiesOn(context, node)).filter((copy) => movesWithDrain(node, copy))) {
    if (tried.has(source)) continue;
    try {
      for (const one of (await moveOff(context, node, source)).sources) tried.add(one);
    } catch (error) {
      if (context.io.signal.aborted) noteUnchanged(context, node);
      context.io.signal.throwIfAborted();
      note(context.io, `warning: ${toAppError(error).message}`);
    }
  }
}

export function movesWithDrain({ status }: Node, { services, protection }: VolumeCopy): boolean {
  return status.state === 'READY' && services.length > 0 && volumeOptionsOf(protection?.labels ?? {}).copies > 1;
}

function noteUnmoved({ io }: Context, { description }: Node, volume: Losses['unpinned'][number]): void {
  const drain = command('node', 'update', '--availability', 'drain', description.hostname);
  note(
    io,
    `to leave ${describeUnpinned(volume)} behind, mark it as disposable, or leave all unreplicated data with ${drain}`,
  );
}

function noteUnchanged({ io }: Context, { description }: Node): void {
  note(io, `the availability of ${description.hostname} was not changed`);
}

/** Moves a volume with its services to any suitable node, and waits until they run there. */
export async function moveOff(context: Context, node: Node, source: string): Promise<VolumeMoveStatus> {
  const move = await requestMove(context, node, source, '');
  await followMove(context, move, {});
  return move;
}

/** Like `moveOff`, but may name the target, and only warns if the leader refuses. A move that begins and then fails is still an error. */
export async function tryMoveOff(
  context: Context,
  node: Node,
  source: string,
  toId: string,
): Promise<VolumeMoveStatus | undefined> {
  const move = await requestMove(context, node, source, toId).catch((error: unknown) => {
    if (toAppError(error).code !== 'failedPrecondition') throw error;
    note(context.io, `warning: ${toAppError(error).message}`);
    return undefined;
  });
  if (move !== undefined) await followMove(context, move, {});
  return move;
}

async function requestMove(context: Context, from: Node, source: string, toId: string): Promise<VolumeMoveStatus> {
  return callOrRefuse(await context.control(), 'moveVolume', { id: newId(), source, from: from.id, node: toId });
}

/**
 * After a failed move, suggests `volume forget` if the volume's services have been removed. Such a volume is still moved, because its stack
 * would wait for it if it were deployed again.
 */
async function noteIfUnused(context: Context, node: Node, source: string, names: readonly string[]): Promise<void> {
  // Ignore a failure to list the services, so that it does not hide the error of the move.
  const services = await context
    .control()
    .then((control) => control.list('SERVICE'))
    .catch(() => undefined);
  if (services === undefined || services.some(({ spec }) => names.includes(spec.name))) return;
  const forget = command('volume', 'forget', source, node.description.hostname);
  note(context.io, `the services of ${source} were removed; if you no longer need it, give it up with ${forget}`);
}

export async function reportVolumesOn(context: Context, node: Node): Promise<void> {
  const copies = await copiesOn(context, node);
  if (copies.length === 0) return;
  note(context.io, `this data stays on ${node.description.hostname}:`);
  for (const { source, services } of copies)
    note(context.io, `  ${source} (${services.join(', ') || 'pins no service'})`);
  if (copies.every(({ services }) => services.length === 0)) return;
  const move = command('node', 'update', '--availability', 'drain', '--move-volumes', node.description.hostname);
  note(context.io, `its services wait for the node; to move them, run ${move}`);
}
