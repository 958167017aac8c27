import { watch } from 'node:fs';
import type { FSWatcher } from 'node:fs';
import { readFile, readdir } from 'node:fs/promises';
import { join } from 'node:path';

const containerId = /^[0-9a-f]{64}$/;

/**
 * Reports containers that have ended. conmon writes an exit file by renaming, so that one event comes for each, with the whole
 * number in it; the kernel tells us, nothing is asked again and again.
 */
export function watchExits(directory: string, onExit: (id: string) => void): FSWatcher {
  return watch(directory, (_, name) => {
    if (name !== null && containerId.test(name)) onExit(name);
  });
}

/** Containers that ended while nobody watched. */
export async function missedExits(directory: string): Promise<string[]> {
  return (await readdir(directory)).filter((name) => containerId.test(name));
}

/** The exit code as conmon noted it, 128 + signal for a killed process; undefined when there is no note. */
export async function readExitCode(directory: string, id: string): Promise<number | undefined> {
  const code = Number.parseInt(await readFile(join(directory, id), 'utf8').catch(() => ''), 10);
  return Number.isNaN(code) ? undefined : code;
}
