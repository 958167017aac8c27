import { emptyConfState, MemoryStorage, RawNode, type Message } from '../core/index.ts';

/** Three cores with instant disks, of which the first leads. The test carries their messages. */
export class Cores {
  readonly #members = new Map([1, 2, 3].map((id) => [id, createMember(id)]));

  constructor() {
    this.get(1).campaign();
    this.deliver(this.take(1));
  }

  get(id: number): RawNode {
    return this.#find(id).core;
  }

  /** Performs a core's pending work and returns its messages. */
  take(id: number): Message[] {
    const { core, storage } = this.#find(id);
    const messages: Message[] = [];
    while (core.hasReady()) {
      const ready = core.ready();
      storage.append(ready.entries);
      messages.push(...ready.messages);
      core.advance();
    }
    return messages;
  }

  /** Steps a message and returns the receiver's messages. */
  step(message: Message): Message[] {
    this.get(message.to).step(message);
    return this.take(message.to);
  }

  /** Delivers messages and all that follow from them. */
  deliver(messages: readonly Message[]): void {
    if (messages.length > 0) this.deliver(messages.flatMap((message) => this.step(message)));
  }

  #find(id: number): ReturnType<typeof createMember> {
    const member = this.#members.get(id);
    if (member === undefined) throw new Error(`no member ${id}`);
    return member;
  }
}

function createMember(id: number): { readonly core: RawNode; readonly storage: MemoryStorage } {
  const metadata = { index: 1, term: 1, confState: { ...emptyConfState, voters: [1, 2, 3] } };
  const storage = new MemoryStorage({ metadata, data: new Uint8Array(0) });
  storage.setHardState({ term: 1, vote: 0, commit: 1 });
  const timing = { random: () => 0, electionTicks: 10, heartbeatTicks: 1 };
  const core = new RawNode({ id, storage, ...timing, inflightMessagesMax: 256, checkQuorum: true, preVote: true });
  return { core, storage };
}
