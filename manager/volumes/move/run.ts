import type { Log } from '../../../proto/base/index.ts';
import { isBindSource, isEqual, type VolumeMove } from '../../../proto/model/index.ts';
import type { StepCall } from '../../../proto/model/data/steps.ts';
import {
  itemsOf,
  packAnonymous,
  unpackAnonymous,
  type CopyPass,
  type MoveAction,
  type MovedData,
  type MoveReply,
  type MoveStep,
} from '../../../proto/model/data/volume-move.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { TryPlacement, View } from '../../store/index.ts';
import {
  retrySteps,
  runStep,
  stepLimitsMs,
  untilStopped,
  untilStored,
  type StepCalls,
  type StepPorts,
} from '../../store/jobs.ts';
import { awaitInventory, type JobContext } from '../replication/context.ts';
import { bringCheckpoints } from './checkpoints.ts';
import { catchUp, fetchImages, findPooled, handOver, shortRoundMs } from './replicated.ts';
import { namesToKeep, recordSetAside } from './set-aside.ts';
import { activeMove, involves } from './state.ts';
import { beginFinalPass, jobBlockingMove, remainingTasks, switchCopies } from './transitions.ts';

export interface MoverOptions extends StepPorts<MoveStep, MoveReply> {
  readonly log: Log;
  readonly replication: Pick<JobContext, 'steps' | 'prefetchSteps' | 'revokeSteps' | 'endLeaseSteps'>;
  readonly tryPlacement: TryPlacement;
}

/** While the services are stopped, a step may take at most this many times as long as all the copying took while they ran. */
const stoppedStepFactor = 4;
const catchUpPeriodMs = 30_000;

export function callOf(move: VolumeMove, nodeId: string, action: MoveAction): StepCall<MoveStep> {
  return { nodeId, step: { ...plainDataOf(move), ...action } };
}

/** The data of a move that is not replicated, and so is copied file by file. */
function plainDataOf({ id, sources, replicated, anonymous, replaceable }: VolumeMove): MovedData {
  const plain = sources.filter((source) => !replicated.includes(source));
  const slots = Object.entries(unpackAnonymous(anonymous)).map(([slot, names]) => {
    const entries = Object.entries(names).filter(([, name]) => !replicated.includes(name));
    return [slot, Object.fromEntries(entries)] as const;
  });
  return { id, sources: plain, anonymous: Object.fromEntries(slots), replaceable };
}

/** Takes one move from `copying` to `done`, or throws. */
export class MoveRun {
  readonly #id: string;
  readonly #options: MoverOptions;
  readonly #signal: AbortSignal;
  #stepMsMax = stepLimitsMs.data;

  constructor(id: string, options: MoverOptions, signal: AbortSignal) {
    this.#id = id;
    this.#options = options;
    this.#signal = signal;
  }

  get #move(): VolumeMove {
    this.#signal.throwIfAborted();
    return activeMove(this.#options.store.view(), this.#id);
  }

  get #context(): JobContext {
    return { ...this.#options, ...this.#options.replication, signal: this.#signal };
  }

  async run(): Promise<void> {
    const { store, clock, tryPlacement } = this.#options;
    // Fail a move that a previous leader left in the final pass, because its progress is unknown and the services are down.
    if (this.#move.phase === 'MOVE_STOPPED')
      throw new AppError('unavailable', 'the leader changed during the final pass');
    const startMs = clock.now();
    await retrySteps(() => this.#copyAllLive(), clock, this.#signal);
    this.#stepMsMax = Math.max(stepLimitsMs.other, stoppedStepFactor * (clock.now() - startMs));
    await this.#stopServices();
    await untilStopped((view) => remainingTasks(this.#move, view), { ...this.#options, signal: this.#signal });
    await this.#finishPlain();
    await handOver(this.#context, this.#move);
    await awaitInventory(this.#context, this.#move);
    await store.update((tx) => switchCopies(tx, this.#id, tryPlacement));
  }

  /** Begins the final pass once no job is in its way. Meanwhile, the target keeps getting the writes to replicated volumes. */
  async #stopServices(): Promise<void> {
    const { store, clock, tryPlacement } = this.#options;
    const signal = this.#signal;
    const isFree = (view: View): boolean => jobBlockingMove(this.#move, view) === undefined;
    while (this.#move.phase === 'MOVE_COPYING') {
      if (await untilStored(isFree, { store, clock, signal, timeoutMs: catchUpPeriodMs }))
        await retrySteps(() => store.update((tx) => beginFinalPass(tx, this.#id, tryPlacement)), clock, signal);
      else await retrySteps(() => catchUp(this.#context, this.#move), clock, signal);
    }
  }

  async #finishPlain(): Promise<void> {
    const { anonymous } = await this.#describe(false);
    if (!isEqual(anonymous, this.#move.anonymous)) {
      throw new AppError('failedPrecondition', 'the anonymous volumes of its services changed during the move');
    }
    if (itemsOf(plainDataOf(this.#move)).length === 0) return;
    await this.#copy('final');
    await this.#copy('verify');
    const { files = [], records = {} } = await this.#call('fromId', {
      type: 'seal',
      projectPaths: this.#projectPaths(),
    });
    const keepAs = this.#keepAs();
    const { setAside = [] } = await this.#call('toId', { type: 'install', files, records, keepAs });
    if (setAside.length > 0) await this.#options.store.update((tx) => recordSetAside(tx, this.#move, keepAs, setAside));
  }

  async #copyAllLive(): Promise<void> {
    const replicated = await findPooled(this.#context, this.#move);
    if (!isEqual(replicated, this.#move.replicated))
      await this.#options.store.update((tx) => tx.put('VOLUME_MOVE', { ...this.#move, replicated }));
    await fetchImages(this.#context, this.#move);
    // Send snapshots before copying files. The first snapshots may take hours, and the file copy must be recent when the services stop.
    await catchUp(this.#context, this.#move);
    if (await bringCheckpoints(this.#context, this.#move, this.#options.log)) await catchUp(this.#context, this.#move);
    await this.#copyLive();
    if (itemsOf(plainDataOf(this.#move)).length > 0) await catchUp(this.#context, this.#move);
  }

  async #copyLive(): Promise<void> {
    const { anonymous, sizes } = await this.#describe(true);
    await this.#options.store.update((tx) => tx.put('VOLUME_MOVE', { ...this.#move, anonymous }));
    await this.#call('toId', { type: 'prepare', sizes, keepAs: this.#keepAs() });
    await this.#copy('first');
    if ((await this.#copy('checksum')) > shortRoundMs) await this.#copy('catchUp');
  }

  /**
   * Runs one copy pass over all items, and returns the time that the transfers took. Scan time is not counted, because another pass would
   * not shorten it.
   */
  async #copy(pass: CopyPass): Promise<number> {
    const move = this.#move;
    const { clock } = this.#options;
    let transferMs = 0;
    const connect = (source: MoveAction, target: MoveAction): Promise<MoveReply> =>
      this.#run(callOf(move, move.fromId, source), callOf(move, move.toId, target));
    for (const item of itemsOf(plainDataOf(move))) {
      if (pass !== 'verify') await connect({ type: 'scan', item, pass }, { type: 'invalidate', item, pass });
      const startMs = clock.now();
      await connect({ type: 'send', item, pass }, { type: 'receive', item, pass });
      transferMs += clock.now() - startMs;
    }
    return transferMs;
  }

  async #describe(measure: boolean): Promise<Pick<VolumeMove, 'anonymous'> & Pick<MoveReply, 'sizes'>> {
    const slots = this.#move.members.map(({ serviceId, slot }) => `${serviceId}.${slot}`).toSorted();
    const { anonymous = {}, sizes } = await this.#call('fromId', { type: 'describe', slots, measure });
    return { anonymous: packAnonymous(anonymous), sizes };
  }

  #keepAs(): Record<string, string> {
    return namesToKeep(this.#move, itemsOf(plainDataOf(this.#move)), this.#options.store.view());
  }

  #projectPaths(): string[] {
    const move = this.#move;
    const view = this.#options.store.view();
    const mounts = move.members.flatMap(
      ({ serviceId }) => view.get('SERVICE', serviceId)?.spec.task.container.mounts ?? [],
    );
    const nested = mounts.filter(({ project }) => involves(move, project?.dataRoot ?? '')).map(({ source }) => source);
    return [...new Set([...move.sources, ...nested])].filter(isBindSource);
  }

  #call(side: 'fromId' | 'toId', action: MoveAction): Promise<MoveReply> {
    return this.#run(callOf(this.#move, this.#move[side], action));
  }

  #run(...calls: StepCalls<MoveStep>): Promise<MoveReply> {
    return runStep(this.#options, calls, this.#stepMsMax, this.#signal);
  }
}
