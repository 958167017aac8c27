import { connect as connectReally } from 'node:net';
import { type Duplex, PassThrough } from 'node:stream';
import { duplexOf } from '../../../../proto/base/streams/duplex.ts';
import { currentProcess } from '../process.ts';

/** Connects to a Unix socket of the caller's machine. */
export function connect(path: string): Duplex {
  const machine = currentProcess()?.machine;
  if (machine === undefined) return connectReally(path);
  const accept = machine.sockets.get(path);
  if (accept === undefined) return new PassThrough().destroy(new Error(`connect ENOENT ${path}`));
  const [up, down] = [new PassThrough(), new PassThrough()];
  accept(duplexOf({ readable: up, writable: down }));
  return duplexOf({ readable: down, writable: up });
}
