import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { deflateSync, gzipSync } from 'node:zlib';
import { AppError } from '../../../proto/rpc/error.ts';
import type { LogTarget } from '../types.ts';
import { openConnection, parseAddress } from './address.ts';
import type { Connection } from './address.ts';
import { extraFields, renderTag } from './sink.ts';
import type { LogLine, LogSink } from './sink.ts';

const chunkBytes = 1420;
const chunksMax = 128;

/** Graylog's format: one compressed JSON object per datagram, or NUL-terminated over TCP. */
export function gelfSink(target: LogTarget): LogSink {
  const { options } = target;
  const text = options['gelf-address'];
  if (text === undefined) throw new AppError('invalid', 'gelf-address is a required parameter');
  const address = parseAddress(text, ['udp', 'tcp'], 12201);
  const pack = compressor(options['gelf-compression-type'] ?? 'gzip', Number(options['gelf-compression-level'] ?? 1));
  const connection = openConnection(address);
  const fixed = fixedFields(target);
  return {
    async send(line) {
      const message = Buffer.from(JSON.stringify({ ...fixed, ...lineFields(line) }));
      if (address.protocol === 'tcp') await connection.write(Buffer.concat([message, Buffer.of(0)]));
      else await sendChunks(connection, pack(message));
    },
    close: async () => connection.close(),
  };
}

function compressor(type: string, level: number): (data: Buffer) => Buffer {
  if (type === 'none') return (data) => data;
  if (type === 'gzip') return (data) => gzipSync(data, { level });
  if (type === 'zlib') return (data) => deflateSync(data, { level });
  throw new AppError('invalid', `gelf: invalid compression type: ${type}`);
}

function fixedFields(target: LogTarget): Record<string, string> {
  const extra = Object.entries(extraFields(target)).map(([name, value]) => [`_${name}`, value] as const);
  return {
    version: '1.1',
    host: hostname(),
    _container_id: target.id,
    _container_name: target.name,
    _image_id: target.imageId,
    _image_name: target.image,
    _command: target.command,
    _created: target.createdAt,
    _tag: renderTag(target),
    ...Object.fromEntries(extra),
  };
}

function lineFields({ stream, time, data }: LogLine): object {
  return {
    short_message: data.toString('utf8'),
    timestamp: Date.parse(time) / 1000,
    level: stream === 'stderr' ? 3 : 6,
  };
}

async function sendChunks(connection: Connection, message: Buffer): Promise<void> {
  const count = Math.ceil(message.length / chunkBytes);
  if (count === 1) return connection.write(message);
  if (count > chunksMax) return;
  const id = randomBytes(8);
  for (let index = 0; index < count; index += 1) {
    const piece = message.subarray(index * chunkBytes, (index + 1) * chunkBytes);
    await connection.write(Buffer.concat([Buffer.of(0x1e, 0x0f), id, Buffer.of(index, count), piece]));
  }
}
