import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readTextIfReadable, replaceFileSync, writeFileAtomic } from '../host/index.ts';

/** What follows when a container has been stopped on request: it runs again, it waits for a request to run, or its task ends. */
export type Goal = 'run' | 'hold' | 'end';

/** Keeps a task's interruption for the next agent. A run of the container is identified by its start time. */
export interface InterruptionRecord {
  /** The goal of this run's interruption, or undefined if the run was not interrupted. */
  read(startedAt: string): Goal | undefined;
  write(startedAt: string, goal: Goal): Promise<void>;
  remove(): void;
}

/**
 * Stores the interrupted run on disk, so that its exit code never counts as the task's result. The goal is in the run directory, which a
 * reboot empties. The task then ends like every other, because its secrets are gone and its volume may have failed over.
 */
export function interruptionRecordOf(
  taskId: string,
  { directory, runDirectory }: { readonly directory: string; readonly runDirectory: string },
): InterruptionRecord {
  const runFile = join(directory, 'tasks', `${taskId}.interrupted`);
  const goalFile = join(runDirectory, 'interruptions', taskId);
  return {
    read(startedAt) {
      if (readTextIfReadable(runFile) !== startedAt) return undefined;
      const goal = readTextIfReadable(goalFile);
      return goal === 'run' || goal === 'hold' ? goal : 'end';
    },
    async write(startedAt, goal) {
      mkdirSync(dirname(goalFile), { recursive: true, mode: 0o700 });
      replaceFileSync(goalFile, goal);
      await writeFileAtomic(runFile, startedAt);
    },
    remove() {
      const paths = [goalFile, runFile].flatMap((path) => [`${path}.tmp`, path]);
      for (const path of paths) if (existsSync(path)) rmSync(path, { force: true });
    },
  };
}
