import { createSocket } from 'node:dgram';
import { connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { decode, encode } from 'dns-packet';

/**
 * Both ends of what the network bench sends, run inside the namespaces of containers and hosts. The first argument says
 * which; the result is one number on standard output.
 */

const [, , role = '', host = '', second = ''] = process.argv;
const servedPort = 9000;
const waitLimitMs = 30_000;

/** Answers each byte with the same, but for a connection that begins with `s`: that is only read. */
function serve(): void {
  createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', (first) => {
      if (String(first).startsWith('s')) socket.resume();
      else socket.write(first, () => socket.pipe(socket));
    });
  }).listen(servedPort, '0.0.0.0');
}

function open(): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port: Number(second), noDelay: true }, () => resolve(socket));
    socket.on('error', reject);
  });
}

/** The server at the other end may still be starting. */
async function reach(): Promise<void> {
  const end = Date.now() + waitLimitMs;
  for (;;) {
    try {
      (await open()).destroy();
      return;
    } catch (error) {
      if (Date.now() > end) throw error;
      await sleep(10);
    }
  }
}

/** Gbit/s of one stream. */
async function stream(): Promise<number> {
  await reach();
  const socket = await open();
  const chunk = Buffer.alloc(256 << 10, 's');
  const start = performance.now();
  const seconds = (): number => (performance.now() - start) / 1000;
  while (seconds() < 2) if (!socket.write(chunk)) await new Promise((resolve) => socket.once('drain', resolve));
  const result = (socket.bytesWritten * 8) / seconds() / 1e9;
  socket.destroy();
  return result;
}

async function exchange(socket: Socket): Promise<void> {
  const answer = new Promise((resolve) => socket.once('data', resolve));
  socket.write('e');
  await answer;
}

const median = (values: readonly number[]): number =>
  values.toSorted((one, other) => one - other)[values.length >> 1] ?? Number.NaN;

async function timed(count: number, work: () => Promise<void>): Promise<number> {
  const times: number[] = [];
  for (let round = 0; round < count; round++) {
    const start = performance.now();
    await work();
    times.push((performance.now() - start) * 1000);
  }
  return median(times);
}

/** Microseconds from a byte to its answer. */
async function answer(): Promise<number> {
  const socket = await open();
  const result = await timed(5000, () => exchange(socket));
  socket.destroy();
  return result;
}

/** Microseconds from nothing to the answer on a new connection. */
function begin(): Promise<number> {
  return timed(1000, async () => {
    const socket = await open();
    await exchange(socket);
    socket.destroy();
  });
}

function resolve(name: string): Promise<number> {
  const socket = createSocket('udp4');
  const query = encode({ type: 'query', id: 1, flags: 0x100, questions: [{ type: 'A', name }] });
  return new Promise((done) => {
    const end = (count: number): void => {
      clearTimeout(timeouts);
      socket.close();
      done(count);
    };
    const timeouts = setTimeout(() => end(-1), 500);
    socket.on('error', () => end(-1));
    socket.on('message', (packet) => end((decode(packet).answers ?? []).length));
    socket.send(query, 53, '127.0.0.11');
  });
}

/** The time (ms since 1970) at which a name has so many addresses. */
async function names(): Promise<number> {
  const end = Date.now() + waitLimitMs;
  while ((await resolve(host)) !== Number(second)) {
    if (Date.now() > end) throw new Error(`${host} did not resolve to ${second} addresses`);
    await sleep(3);
  }
  return Date.now();
}

const roles: Readonly<Record<string, () => Promise<number>>> = { stream, answer, begin, names };
if (role === 'serve') serve();
else console.log(await roles[role]?.());
