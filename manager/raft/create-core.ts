import type { Log } from '../../proto/base/index.ts';
import { RawNode, type RaftStorage } from './core/index.ts';
import type { MemberDisk } from './ports.ts';
import type { Self } from './transport/index.ts';
import type { RaftClock, RaftTuning } from './types.ts';

export interface CoreOptions {
  readonly self: Self;
  readonly disk: MemberDisk;
  readonly clock: RaftClock;
  readonly tuning: Required<RaftTuning>;
  readonly log: Log;
}

const inflightBytesMax = 16 * 1024 * 1024;
const inflightMessagesMax = 256;

/** The Raft core with the settings that a manager uses. */
export function createCore(
  { self, disk, clock, tuning, log }: CoreOptions,
  findSnapshotFor: RaftStorage['snapshot'],
  mayCampaign: () => boolean,
): RawNode {
  const { memory } = disk;
  const storage: RaftStorage = {
    initialState: () => memory.initialState(),
    entries: (low, high, bytesMax) => memory.entries(low, high, bytesMax),
    term: (index) => memory.term(index),
    firstIndex: () => memory.firstIndex(),
    lastIndex: () => memory.lastIndex(),
    snapshot: findSnapshotFor,
  };
  return new RawNode({
    id: self.raftId,
    storage,
    random: () => clock.random(),
    electionTicks: tuning.electionTicks,
    heartbeatTicks: tuning.heartbeatTicks,
    asyncStorageWrites: true,
    messageBytesMax: tuning.messageBytes,
    committedBytesMax: tuning.messageBytes,
    inflightBytesMax,
    inflightMessagesMax,
    checkQuorum: true,
    preVote: true,
    disableProposalForwarding: true,
    stepDownOnRemoval: true,
    mayCampaign,
    log: (level, text) => log[level](text),
  });
}
