import { closeSync, openSync } from 'node:fs';
import { Socket } from 'node:net';
import type { OnReadOpts } from 'node:net';
import { basename, dirname } from 'node:path';
import { createSocketPair, Descriptor } from '../descriptors.ts';
import { checked, closeOnExec, libc } from '../libc.ts';
import { connect, doNotWait, receive, socketCall } from './socket-calls.ts';

const dup3: (from: number, to: number, flags: number) => number = libc.func('int dup3(int from, int to, int flags)');

const unixDomain = 1;
const datagrams = 2;
const sequencedPackets = 5;
const nonBlockingCloseOnExec = 0o4000 | closeOnExec;

/**
 * Connects to a SOCK_SEQPACKET Unix socket. `onPacket` gets one packet per call, in a reused buffer; returning false pauses the
 * socket until `resume`. Each `write` sends one packet.
 */
export function connectPackets(path: string, packetBytesMax: number, onPacket: (packet: Buffer) => boolean): Socket {
  const packets = connected(sequencedPackets, path);
  const socket = streamOver(packets, {
    buffer: Buffer.alloc(packetBytesMax),
    callback: (bytes, buffer) => onPacket(Buffer.from(buffer.buffer, buffer.byteOffset, bytes)),
  });
  // Deliver the packets that are still queued after an error. A peer that exits with unread input resets the connection, and libuv then
  // stops reading. This is the first error listener, so the packets arrive before other listeners see the end.
  socket.once('error', () => {
    const buffer = Buffer.alloc(packetBytesMax);
    for (;;) {
      const bytes = receive(packets, buffer, buffer.length, doNotWait);
      if (bytes <= 0) break;
      onPacket(buffer.subarray(0, bytes));
    }
  });
  socket.once('close', () => closeSync(packets));
  return socket;
}

/** Connects to a Unix datagram socket, such as /dev/log. One `write` is one message. */
export function connectDatagrams(path: string): Socket {
  using messages = new Descriptor(connected(datagrams, path));
  return streamOver(messages.fd, { buffer: Buffer.alloc(64), callback: () => true });
}

/**
 * Wraps a duplicate of a descriptor in a stream, even if Node rejects the descriptor's type. The stream is created on an ordinary socket,
 * whose descriptor is then replaced with dup3(2). This works because libuv only reads and writes.
 */
export function streamOver(connection: number, onread: OnReadOpts): Socket {
  const [ours, other] = createSocketPair();
  closeSync(other);
  // The stream does not poll its descriptor until this function has returned, and by then dup3 has replaced the descriptor.
  const stream = new Socket({ fd: ours, readable: true, writable: true, allowHalfOpen: true, onread });
  checked(dup3(connection, ours, closeOnExec), 'duplicate a socket descriptor');
  return stream;
}

/**
 * Opens a Unix socket and connects it to `path`. A socket address holds at most 107 bytes, so the directory is named by its descriptor in
 * /proc, which is short for any path. A path that starts with a NUL is an abstract address, as in Node's own sockets.
 */
function connected(type: number, path: string): number {
  using directory = path.startsWith('\0') ? undefined : new Descriptor(openSync(dirname(path), 'r'));
  const descriptor = checked(socketCall(unixDomain, type | nonBlockingCloseOnExec, 0), 'create a packet socket');
  try {
    const address = Buffer.alloc(110);
    address.writeUInt16LE(unixDomain, 0);
    const name = directory === undefined ? path : `${directory.path}/${basename(path)}`;
    address.write(name, 2);
    const size = Math.min(address.length, 2 + Buffer.byteLength(name));
    checked(connect(descriptor, address, size), `connect to ${path}`);
    return descriptor;
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
}
