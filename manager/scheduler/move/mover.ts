import { follow, type Running } from '../../../proto/base/index.ts';
import { toAppError } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';
import { hasMovedOn, isActive, isOriginalLost, isReady, volumeMoves, type VolumeMove } from './record.ts';
import { callOf, holdsAll, MoveRun, pause, retryDelayMs, type MoverOptions } from './run.ts';
import { failMove } from './transitions.ts';

type Job = (signal: AbortSignal) => Promise<unknown>;

/** How long a client can still read the outcome of a move. */
const retentionMs = 10 * 60_000;

/** Carries out the recorded volume moves. A job runs for as long as the store calls for it, and is retried if it fails. */
export function startMover(options: MoverOptions): Running {
  const { store, clock, log } = options;
  const running = new Map<string, AbortController>();
  const onError = (error: unknown): void => log.warn({ err: error }, 'a step of a volume move failed; retrying');
  const keepTrying = async (job: Job, signal: AbortSignal): Promise<void> => {
    while (!signal.aborted) {
      await job(signal).catch((error: unknown) => signal.aborted || onError(error));
      await pause(clock, retryDelayMs, signal).catch(() => undefined);
    }
  };
  const runOnly = (jobs: ReadonlyMap<string, Job>): undefined => {
    for (const [key, controller] of running) if (!jobs.has(key) && running.delete(key)) controller.abort();
    for (const [key, job] of jobs) {
      if (running.has(key)) continue;
      const controller = new AbortController();
      running.set(key, controller);
      void keepTrying(job, controller.signal);
    }
  };
  const work = async (): Promise<undefined> =>
    runOnly(new Map(volumeMoves.list(store.view()).flatMap((move) => jobsOf(move, options))));
  const following = follow({ source: store.watch(), clock, onError, follower: { observe: () => undefined, work } });
  return { stop: () => following.stop().then(() => runOnly(new Map())) };
}

function jobsOf(move: VolumeMove, options: MoverOptions): [string, Job][] {
  const { store, clock } = options;
  const { id } = move;
  const view = store.view();
  if (isActive(move)) {
    const fail = (reason: string): Promise<number> => store.update((tx) => failMove(tx, id, reason));
    const down = [move.fromId, move.toId].find(
      (nodeId) => (view.get('NODE', nodeId)?.status.state ?? 'DOWN') === 'DOWN',
    );
    if (down !== undefined)
      return [[`${id} fail`, () => fail(`${view.get('NODE', down)?.description.hostname ?? down} went down`)]];
    const run: Job = (signal) =>
      new MoveRun(id, options, signal).run().catch(async (error: unknown) => {
        if (!signal.aborted) await fail(toAppError(error).message);
      });
    return [[`${id} run`, run]];
  }
  if (move.unclean.length > 0) return move.unclean.flatMap((nodeId) => cleanUpJobs(move, nodeId, options));
  const expire: Job = (signal) =>
    pause(clock, retentionMs, signal).then(() => store.update((tx) => volumeMoves.remove(tx, id)));
  return [[`${id} expire`, expire]];
}

/** What a node has to do once the move has ended. */
export function cleanUpOf(
  move: VolumeMove,
  nodeId: string,
  view: View,
): 'wait' | 'nothing' | 'finish' | 'retire' | 'discard' {
  if (view.get('NODE', nodeId) === undefined) return 'nothing';
  if (!isReady(nodeId, view)) return 'wait';
  if (move.phase === 'done') return nodeId === move.fromId ? 'retire' : 'finish';
  if (nodeId === move.fromId) return 'finish';
  if (isOriginalLost(move, view)) return hasMovedOn(move, view) ? 'discard' : 'nothing';
  // The target keeps what it has received until the source has answered again, with its data.
  if (move.unclean.includes(move.fromId) || !isReady(move.fromId, view)) return 'wait';
  return holdsAll(move, move.fromId, view) ? 'discard' : 'nothing';
}

function cleanUpJobs(move: VolumeMove, nodeId: string, { store, runSteps }: MoverOptions): [string, Job][] {
  const type = cleanUpOf(move, nodeId, store.view());
  if (type === 'wait') return [];
  const job: Job = async (signal) => {
    if (type !== 'nothing') await runSteps([callOf(move, nodeId, { type })], signal);
    await store.update((tx) => {
      const latest = volumeMoves.get(tx, move.id) ?? move;
      volumeMoves.put(tx, move.id, { ...latest, unclean: latest.unclean.filter((id) => id !== nodeId) });
    });
  };
  return [[`${move.id} ${type} ${nodeId}`, job]];
}
