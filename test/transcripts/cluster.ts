import {
  createMessage,
  type Message,
  type MessageType,
  type Snapshot,
  type StepResult,
} from '../../manager/raft/core/index.ts';
import { Member, type MemberOptions } from './member.ts';
import { describeMessage } from './notation.ts';
import type { Output } from './output.ts';

/** Members with the ids 1, 2, 3 … and the messages between them, which stay where they are until somebody delivers them. */
export class Cluster {
  readonly members: Member[] = [];
  #messages: Message[] = [];
  readonly #output: Output;

  constructor(output: Output) {
    this.#output = output;
  }

  add(count: number, start: Snapshot, options: MemberOptions): void {
    for (let added = 0; added < count; added += 1) {
      this.members.push(new Member(this.members.length + 1, start, options));
    }
  }

  /** Throws for an id that was never added. */
  member(id: number): Member {
    const member = this.members[id - 1];
    if (member === undefined) throw new Error(`unknown node ${id}`);
    return member;
  }

  handleReady(id: number): void {
    this.#messages.push(...this.member(id).handleReady(this.#output));
  }

  handleAppend(id: number): void {
    this.#messages.push(...this.member(id).handleAppend(this.#output));
  }

  handleApply(id: number): void {
    this.#messages.push(...this.member(id).handleApply(this.#output));
  }

  /** Delivers what waits for a node, or drops it. Messages of a node to itself are never dropped. Returns how many. */
  deliver(to: number, options: { drop: boolean; type?: MessageType | undefined }): number {
    const chosen: Message[] = [];
    const rest: Message[] = [];
    for (const message of this.#messages) {
      const wanted = message.to === to && (options.type === undefined || message.type === options.type);
      (wanted && !(options.drop && isLocal(message)) ? chosen : rest).push(message);
    }
    this.#messages = rest;
    for (const message of chosen) {
      this.#output.print((options.drop ? 'dropped: ' : '') + describeMessage(message));
      if (!options.drop) this.#step(message);
    }
    return chosen.length;
  }

  #step(message: Message): void {
    const { node } = this.member(message.to);
    const result = isLocal(message) ? node.stepStorageResponse(message) : node.step(message);
    if (isFailure(message.type, result)) this.#output.printError(`the message was refused: ${result}`);
  }

  sendSnapshot(from: number, to: number): void {
    const { node, storage } = this.member(from);
    const message = createMessage({ type: 'snapshot', from, to, term: node.term, snapshot: storage.snapshot() });
    this.#messages.push(message);
    this.#output.print(describeMessage(message));
  }

  /** Lets the nodes (none given: all) work and talk until nothing is left to do. */
  stabilize(ids: readonly number[]): void {
    const chosen = ids.length === 0 ? this.members : ids.map((id) => this.member(id));
    let busy = true;
    while (busy) {
      busy = false;
      const round = (text: string, hasWork: (member: Member) => boolean, work: (member: Member) => void): void => {
        for (const member of chosen) {
          if (!hasWork(member)) continue;
          busy = true;
          this.#output.print(`> ${member.id} ${text}`);
          this.#output.indented(() => work(member));
        }
      };
      round(
        'handling Ready',
        ({ node }) => node.hasReady(),
        ({ id }) => this.handleReady(id),
      );
      round(
        'receiving messages',
        ({ id }) => this.#messages.some((message) => message.to === id),
        ({ id }) => this.deliver(id, { drop: false }),
      );
      round(
        'processing append thread',
        ({ appendQueue }) => appendQueue.length > 0,
        ({ id, appendQueue }) => {
          while (appendQueue.length > 0) this.handleAppend(id);
        },
      );
      round(
        'processing apply thread',
        ({ applyQueue }) => applyQueue.length > 0,
        ({ id, applyQueue }) => {
          while (applyQueue.length > 0) this.handleApply(id);
        },
      );
    }
  }
}

function isLocal(message: Message): boolean {
  return message.from === message.to || message.from < 0;
}

/**
 * The reference calls these errors: answers of strangers, and lost proposals. All other messages that have no effect
 * pass in silence.
 */
function isFailure(type: MessageType, result: StepResult): boolean {
  if (type === 'propose') return result !== 'accepted';
  return result === 'unknownPeer' && type !== 'transferLeader';
}
