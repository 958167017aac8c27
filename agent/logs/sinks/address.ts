import { createSocket } from 'node:dgram';
import { connect as connectStream } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { readFileSync } from 'node:fs';
import { allowSlowConnections } from '../../../proto/base/slow-connections.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { connectDatagrams } from '../../host/index.ts';

const connectMsMax = 10_000;

export interface Address {
  readonly protocol: 'udp' | 'tcp' | 'tcp+tls' | 'unix' | 'unixgram';
  readonly host: string;
  readonly port: number;
  readonly path: string;
}

/** Parses `udp://host:514`, `tcp+tls://host` or `unix:///path`. Throws `invalid` for a protocol that the driver does not support. */
export function parseAddress(text: string, allowed: readonly Address['protocol'][], defaultPort: number): Address {
  const match = /^([a-z+]+):\/\/(.*)$/.exec(text);
  const protocol = allowed.find((name) => name === match?.[1]);
  if (match === null || protocol === undefined) {
    throw new AppError('invalid', `unsupported address for log driver: ${text} (use ${allowed.join('://, ')}://)`);
  }
  const rest = match[2] ?? '';
  if (protocol.startsWith('unix')) return { protocol, host: '', port: 0, path: rest };
  const parts = /^(?:\[([^\]]+)\]|([^:]*))(?::(\d+))?$/.exec(rest);
  const host = parts?.[1] ?? parts?.[2] ?? '';
  if (host === '') throw new AppError('invalid', `log address ${text} is missing a host`);
  return { protocol, host, port: Number(parts?.[3] ?? defaultPort), path: '' };
}

/** Sends messages. Connects on first use, and reconnects after a failure. */
export interface Connection {
  write(message: Buffer): Promise<void>;
  close(): void;
}

export interface TlsOptions {
  readonly caFile?: string;
  readonly skipVerify?: boolean;
}

export function openConnection(address: Address, tls: TlsOptions = {}): Connection {
  allowSlowConnections();
  switch (address.protocol) {
    case 'udp':
      return datagramConnection(address);
    case 'unixgram':
      return streamConnection(() => Promise.resolve(connectDatagrams(address.path)));
    case 'unix':
      return streamConnection(() => connected(connectStream(address.path), 'connect'));
    case 'tcp':
      return streamConnection(() => connected(connectStream(address.port, address.host), 'connect'));
    case 'tcp+tls': {
      const ca = tls.caFile === undefined ? {} : { ca: readFileSync(tls.caFile) };
      const options = { host: address.host, port: address.port, rejectUnauthorized: tls.skipVerify !== true, ...ca };
      return streamConnection(() => connected(connectTls(options), 'secureConnect'));
    }
  }
}

function datagramConnection({ host, port }: Address): Connection {
  const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4').unref();
  return {
    write: (message) =>
      new Promise((resolve, reject) => {
        socket.send(message, port, host, (error) => (error === null ? resolve() : reject(error)));
      }),
    close: () => socket.close(),
  };
}

function connected(socket: Socket, event: string): Promise<Socket> {
  return new Promise((resolve, reject) => {
    socket.setTimeout(connectMsMax, () => socket.destroy(new Error('connection timed out')));
    socket.once('error', reject).once(event, () => resolve(socket.setTimeout(0)));
  });
}

function streamConnection(connect: () => Promise<Socket>): Connection {
  let socket: Socket | undefined;
  const open = async (): Promise<Socket> => {
    const fresh = await connect();
    fresh.unref().resume();
    fresh.on('error', () => fresh.destroy()).on('close', () => (socket = undefined));
    return fresh;
  };
  return {
    async write(message) {
      const present = (socket ??= await open());
      await new Promise<void>((resolve, reject) => {
        present.write(message, (error) => (error === null || error === undefined ? resolve() : reject(error)));
      });
    },
    close: () => socket?.end(),
  };
}
