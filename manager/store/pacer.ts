import { setImmediate } from 'node:timers/promises';
import { SerialQueue } from '../../proto/base/index.ts';

const turnsMax = 16;
const pauseMsMax = 50;

/**
 * Lets callers continue one at a time, with several turns of the event loop between them. Node accepts one connection per turn
 * and a new session needs several more, so no agent could connect to a leader that did bulk work in every turn.
 */
export function createPacer(now: () => number): () => Promise<void> {
  const queue = new SerialQueue();
  const pause = async (): Promise<void> => {
    // The previous caller works during this turn.
    await setImmediate();
    const startMs = now();
    for (let turn = 1; turn < turnsMax && now() - startMs < pauseMsMax; turn += 1) await setImmediate();
  };
  return () => queue.run(pause);
}
