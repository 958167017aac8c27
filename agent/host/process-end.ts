import { closeSync } from 'node:fs';
import { libc } from './libc.ts';
import { streamOver } from './packet-socket.ts';

const systemCall: (number: number, pid: number, flags: number) => number = libc.func(
  'long syscall(long number, long pid, long flags)',
);
/** The same on all architectures. */
const pidfdOpen = 434;

/** A descriptor that stays this process's, also when its number is used again; negative when there is no such process. */
export function openProcess(pid: number): number {
  return systemCall(pidfdOpen, pid, 0);
}

/** Resolves when a process has ended, whoever its parent is; at once when there is none. Does not keep the agent from ending. */
export async function processEnd(pid: number): Promise<void> {
  const descriptor = openProcess(pid);
  if (descriptor < 0) return;
  // The kernel then says that there is something to read, and refuses to be read from: the stream fails.
  const stream = streamOver(descriptor, { buffer: Buffer.alloc(1), callback: () => true }).unref();
  closeSync(descriptor);
  await new Promise((resolve) => stream.on('error', () => undefined).on('close', resolve));
}
