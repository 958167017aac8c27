/** What a client finds out about entries with its own rights: lines of logs, and the servers for which a slow service waits. */
import { timeoutSignal } from '../../../proto/base/clock.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Context } from '../../context.ts';
import { readLogLines } from './log-evidence.ts';
import { readWaits } from './wait-evidence.ts';

const waitMsMax = 8000;
const entriesMax = 10;

/** The labelled lines of each entry that has some, by the entry's ID. It never throws. */
export async function readEvidence(
  context: Context,
  all: readonly OpenProblem[],
): Promise<Map<string, readonly string[]>> {
  const timeout = timeoutSignal(context.io.clock, waitMsMax);
  const entries = all.filter(({ logScope }) => logScope !== undefined).slice(0, entriesMax);
  const slow = entries.filter(
    ({ isWaiting, logSource = '', serviceIds }) => isWaiting && serviceIds.includes(logSource),
  );
  const signal = AbortSignal.any([context.io.signal, timeout]);
  const waits = new Map(
    new Map(slow.map((entry) => [entry.logSource, entry]))
      .entries()
      .map(([id, entry]) => [id, readWaits(context, entry, signal)]),
  );
  const logs = await readLogLines(context, entries, timeout);
  const found = await Promise.all(
    entries.map(async ({ id, logSource }) => {
      const chains = (await waits.get(logSource)) ?? [];
      return [
        id,
        [...chains.map((line) => `now: ${line}`), ...(logs.get(id) ?? []).map((line) => `log: ${line}`)],
      ] as const;
    }),
  );
  return new Map(found.filter(([, lines]) => lines.length > 0));
}
