import { rm } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { SerialQueue } from '../../proto/base/index.ts';
import type { ManagerMessage } from '../../proto/gen/tallship/v1/ManagerMessage.ts';
import type { SeenHistory } from '../../proto/gen/tallship/v1/SeenHistory.ts';
import { readJsonIfValid, writeFileAtomic } from '../host/index.ts';

const schema = z.object({
  nodeId: z.string(),
  seen: z.object({
    position: z.object({ epoch: z.number(), timelineId: z.string(), version: z.number() }),
    formerEpochs: z.array(z.number()),
  }),
});

const formerEpochsMax = 16;

/**
 * What this node has seen of the cluster's history. The node presents it with every request whose answer it acts on, and a manager that is
 * behind it gives no answer. The rule is in manager/store/timelines.ts.
 */
export class HistoryRecord {
  /** Whether the last leader that this node has reached was behind it. */
  isAhead = false;
  readonly #path: string;
  readonly #writes = new SerialQueue();
  #nodeId = '';
  #seen: SeenHistory | undefined;
  #saved: SeenHistory | undefined;
  #loaded: SeenHistory | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  get seen(): SeenHistory | undefined {
    return this.#seen;
  }

  /** Loads the record. One for another node ID, which an earlier release leaves behind when the host leaves, is ignored. */
  load(nodeId: string): void {
    const stored = schema.safeParse(readJsonIfValid(this.#path)).data;
    this.#nodeId = nodeId;
    this.#seen = this.#saved = this.#loaded = stored?.nodeId === nodeId ? stored.seen : undefined;
  }

  /** Takes note of a message from the leader, and resolves when its position is on disk. */
  async observe({ welcome, position }: Pick<ManagerMessage, 'welcome' | 'position'>): Promise<void> {
    // A leader of an earlier release sends no position. It may take the node along another history, which the record must not outlast.
    if (position === undefined) return welcome === undefined ? undefined : this.forget();
    this.isAhead = false;
    const { position: before = position, formerEpochs = [] } = this.#seen ?? {};
    const ended = before.epoch === position.epoch ? [] : [before.epoch];
    const { epoch, timelineId, version } = position;
    this.#seen = {
      position: { epoch, timelineId, version },
      formerEpochs: [...formerEpochs, ...ended].slice(-formerEpochsMax),
    };
    await this.#save();
  }

  forget(): Promise<void> {
    this.#loaded = undefined;
    return this.rewind();
  }

  /** Forgets what the node has seen since the record was loaded. */
  rewind(): Promise<void> {
    this.isAhead = false;
    this.#seen = this.#loaded;
    return this.#save();
  }

  /** Writes only the newest of the positions that arrive during a write. */
  #save(): Promise<void> {
    return this.#writes.run(async () => {
      const seen = this.#seen;
      if (isDeepStrictEqual(seen, this.#saved)) return;
      if (seen === undefined) await rm(this.#path, { force: true });
      else await writeFileAtomic(this.#path, JSON.stringify({ nodeId: this.#nodeId, seen }), 0o600);
      this.#saved = seen;
    });
  }
}
