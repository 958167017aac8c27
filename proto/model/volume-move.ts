/** What the leader and the agents exchange during a volume move. manager/volumes/README.md describes the protocol. */

import type { DiskUsage } from '../base/free-space.ts';
import type { VolumeMove } from './objects.ts';
import type { StepProtocol } from './steps.ts';

/** As in `VolumeMoveStatus.phase`. */
export const phaseNames = {
  MOVE_COPYING: 'copying',
  MOVE_STOPPED: 'stopped',
  MOVE_DONE: 'done',
  MOVE_FAILED: 'failed',
};

export const moveProtocol: StepProtocol<MoveStep, MoveReply> = { address: 'volume-move.v1' };

/** `<service id>.<slot>` -> mount target -> volume name. */
export type AnonymousSlots = Readonly<Record<string, Readonly<Record<string, string>>>>;

export function packAnonymous(slots: AnonymousSlots): VolumeMove['anonymous'] {
  return Object.fromEntries(Object.entries(slots).map(([slot, namesByTarget]) => [slot, { namesByTarget }]));
}

export function unpackAnonymous(slots: VolumeMove['anonymous']): AnonymousSlots {
  return Object.fromEntries(Object.entries(slots).map(([slot, { namesByTarget }]) => [slot, namesByTarget]));
}

/** Path -> the node's record of which project files it has delivered there. */
export type SyncRecords = Readonly<Record<string, string>>;

/** `checksum` also reads the files that `first` may have got wrong. `verify` changes nothing, and fails on any difference. */
export type CopyPass = 'first' | 'checksum' | 'catchUp' | 'final' | 'verify';

export interface MovedData {
  readonly id: string;
  readonly sources: readonly string[];
  readonly anonymous: AnonymousSlots;
  /** Sources of which the target has only what an earlier move left behind. */
  readonly replaceable: readonly string[];
}

type SourceAction =
  | { readonly type: 'describe'; readonly slots: readonly string[]; readonly measure?: boolean }
  | { readonly type: 'scan' | 'send'; readonly item: string; readonly pass: CopyPass }
  | { readonly type: 'seal'; readonly projectPaths: readonly string[] }
  | { readonly type: 'retire' };

type TargetAction =
  | { readonly type: 'prepare'; readonly sizes?: MoveReply['sizes'] }
  | { readonly type: 'discard' }
  | { readonly type: 'invalidate' | 'receive'; readonly item: string; readonly pass: CopyPass }
  | { readonly type: 'install'; readonly files: readonly string[]; readonly records: SyncRecords };

export type MoveAction = SourceAction | TargetAction | { readonly type: 'finish' };
export type MoveStep = MovedData & MoveAction;

export interface MoveReply {
  readonly anonymous?: AnonymousSlots;
  /** By item, if `measure` was set. Version 2 agents do not measure. */
  readonly sizes?: Readonly<Record<string, DiskUsage>> | undefined;
  /** The items that are single files. */
  readonly files?: readonly string[];
  readonly records?: SyncRecords;
}

export interface MoveCall {
  readonly nodeId: string;
  readonly step: MoveStep;
}

/** Runs one step, or two whose byte streams are connected to each other. Returns the first one's reply. */
export type RunMoveSteps = (calls: readonly MoveCall[], signal: AbortSignal) => Promise<MoveReply>;

/** What is copied: volumes, and the outermost of nested paths. */
export function itemsOf({ sources, anonymous }: MovedData): string[] {
  const outermost = sources.filter((source) => !sources.some((other) => source.startsWith(`${other}/`)));
  return [...new Set([...outermost, ...Object.values(anonymous).flatMap((volumes) => Object.values(volumes))])];
}
