import { closeSync } from 'node:fs';
import { Socket } from 'node:net';
import { checked, closeOnExec, libc } from './libc.ts';

const pipe2: (descriptors: number[], flags: number) => number = libc.func('int pipe2(_Out_ int *fds, int flags)');
const socketpair: (domain: number, type: number, protocol: number, descriptors: number[]) => number = libc.func(
  'int socketpair(int domain, int type, int protocol, _Out_ int *fds)',
);
const flock: (descriptor: number, operation: number) => number = libc.func('int flock(int fd, int operation)');

/** Closes a file descriptor at the end of a `using` block. */
export class Descriptor implements Disposable {
  readonly fd: number;
  /** Names the open file, also for child processes, whatever happens to its original path. */
  readonly path: string;

  constructor(fd: number) {
    this.fd = fd;
    this.path = `/proc/${process.pid}/fd/${fd}`;
  }

  [Symbol.dispose](): void {
    closeSync(this.fd);
  }
}

/** A new pipe whose ends no child inherits by accident. The caller closes both, or hands them to a stream that does. */
export function createPipe(): { readonly read: number; readonly write: number } {
  const descriptors: [number, number] = [-1, -1];
  checked(pipe2(descriptors, closeOnExec), 'create a pipe');
  return { read: descriptors[0], write: descriptors[1] };
}

/** Two connected Unix stream sockets, closed on exec. */
export function createSocketPair(): readonly [number, number] {
  const descriptors: [number, number] = [-1, -1];
  checked(socketpair(1, 1 | closeOnExec, 0, descriptors), 'create a socket pair');
  return descriptors;
}

/** A Node stream over a pipe's or socket's end; the stream owns the descriptor from now on. */
export function streamOf(descriptor: number, direction: 'read' | 'write'): Socket {
  return new Socket({ fd: descriptor, readable: direction === 'read', writable: direction === 'write' });
}

/** Takes the exclusive lock of an open file without waiting; false when another process has it. Freed when the file is closed. */
export function tryLock(descriptor: number): boolean {
  const exclusiveNow = 2 | 4;
  return flock(descriptor, exclusiveNow) === 0;
}
