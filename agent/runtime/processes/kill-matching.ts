import { readFile, readdir } from 'node:fs/promises';
import type { Clock } from '../../../proto/base/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { pollUntil, signalProcess } from '../../host/index.ts';

const polling = { periodMs: 5, timeoutMs: 10_000 };

/** Kills the processes whose command line contains `text`, and resolves when they have exited. Arguments are separated by NUL. */
export async function killMatching(clock: Clock, text: string): Promise<void> {
  let pids: number[] = [];
  const haveExited = await pollUntil(clock, polling, async () => {
    pids = await processesWith(text);
    for (const pid of pids) signalProcess(pid, 'SIGKILL');
    return pids.length === 0;
  });
  if (!haveExited) throw new AppError('timeout', `container processes ${pids.join(', ')} did not exit`);
}

async function processesWith(text: string): Promise<number[]> {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
  const lines = await Promise.all(pids.map((pid) => readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '')));
  return pids.map(Number).filter((_, index) => lines[index]?.includes(text) === true);
}
