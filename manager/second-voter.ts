import type { RaftJoinAnswer } from '../proto/gen/tallship/v1/RaftJoinAnswer.ts';
import type { RaftMemberStatus, RaftNode } from './raft/index.ts';

/**
 * Takes back the other of two voters, which has given up its outdated state. No leader can be elected to give it a new Raft ID, so it keeps
 * its ID and starts with an empty log. That loses nothing: both voters have every committed entry, and an empty log wins no election.
 */
export class SecondVoter {
  readonly #raft: Pick<RaftNode, 'status'>;
  /** The node that was told to come back. Any other request to join waits for a leader, because this manager may be outdated itself. */
  #invitedId: string | undefined;

  constructor(raft: Pick<RaftNode, 'status'>) {
    this.#raft = raft;
  }

  /** Called when a node asks to rejoin. Returns whether the next election needs its vote. */
  invite(nodeId: string): boolean {
    if (this.#find(nodeId) === undefined) return false;
    this.#invitedId = nodeId;
    return true;
  }

  /** The answer to an invited node's request to join Raft. */
  admit(nodeId: string, address: string): RaftJoinAnswer | undefined {
    const voter = this.#find(nodeId);
    if (nodeId !== this.#invitedId || voter?.address !== address) return undefined;
    const { epoch, members } = this.#raft.status();
    const peers = members.map((one) => ({ raftId: one.raftId, nodeId: one.nodeId, address: one.address }));
    return { raftId: voter.raftId, epoch, members: peers };
  }

  #find(nodeId: string): RaftMemberStatus | undefined {
    const { leader, members, raftId } = this.#raft.status();
    const voters = members.filter(({ voter }) => voter);
    if (leader !== undefined || voters.length !== 2 || !voters.some((one) => one.raftId === raftId)) return undefined;
    return voters.find((one) => one.raftId !== raftId && one.nodeId === nodeId);
  }
}
