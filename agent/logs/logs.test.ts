import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { getEventListeners, once } from 'node:events';
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { systemClock } from '../../proto/base/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { openLogs } from './index.ts';
import type { LogQuery, LogTarget } from './index.ts';
import { compressSegment, segmentName } from './segments.ts';

const root = mkdtempSync(join(tmpdir(), 'ts-logs-'));
const complaints: string[] = [];
const logs = openLogs({ clock: systemClock, log: { warn: (_, message) => complaints.push(message) } });
after(async () => {
  await logs.close();
  rmSync(root, { recursive: true });
  assert.deepEqual(complaints, []);
});

let count = 0;
function makeTarget(driver = 'local', options: Record<string, string> = {}): LogTarget {
  const id = String((count += 1)).padStart(64, 'a');
  const described = { name: 'web', image: 'shop/web', imageId: 'sha256:1', command: 'run', createdAt: '' };
  return {
    id,
    ...described,
    labels: { team: 'a' },
    env: ['X=1'],
    driver,
    options,
    directory: join(root, id),
    controlPath: join(root, id, 'ctl'),
  };
}

/** A line in conmon's format, with the line number as its seconds. */
function line(number: number, text: string, tag = 'F', stream = 'stdout'): string {
  return `2026-01-02T03:04:${String(number).padStart(2, '0')}.000000000+00:00 ${stream} ${tag} ${text}\n`;
}

async function read(target: LogTarget, query: LogQuery = {}): Promise<string> {
  let text = '';
  for await (const { data } of logs.read(target, query)) text += data.toString();
  return text;
}

test('lines and unfinished lines come back byte for byte, by stream, time and number', async () => {
  const target = makeTarget();
  await logs.begin(target);
  const lines = [line(1, 'one'), line(2, 'tw', 'P'), line(3, 'o'), line(4, 'bad', 'F', 'stderr'), line(5, 'end', 'P')];
  writeFileSync(join(target.directory, 'current.log'), `${lines.join('')}half a li`);
  await logs.end(target.id);
  assert.equal(await read(target), 'one\ntwo\nbad\nend');
  assert.equal(await read(target, { streams: ['stderr'] }), 'bad\n');
  assert.equal(await read(target, { since: '2026-01-02T03:04:04', until: '2026-01-02T03:04:04.5' }), 'bad\n');
  assert.equal(await read(target, { tail: 0 }), '');
  assert.equal(await read(target, { tail: 3 }), 'two\nbad\nend');
  assert.equal(await read(target, { tail: 99 }), 'one\ntwo\nbad\nend');
});

test("readers of different logs never see each other's lines", async () => {
  const texts = ['a\n'.repeat(3), 'b\n'.repeat(5000), 'c\n'.repeat(2000), 'd\n'];
  const targets = texts.map(() => makeTarget());
  for (const [index, target] of targets.entries()) {
    await logs.begin(target);
    writeFileSync(join(target.directory, 'current.log'), texts[index]?.replaceAll(/(.)\n/g, line(1, '$1')) ?? '');
    await logs.end(target.id);
  }
  const kept = await Promise.all(targets.map((target) => Array.fromAsync(logs.read(target, {}))));
  assert.deepEqual(
    kept.map((records) => records.map(({ data }) => data.toString()).join('')),
    texts,
  );
});

test('tail reads rotated and compressed files, with lines of any length', async () => {
  const target = makeTarget();
  await logs.begin(target);
  const long = 'x'.repeat(100_000);
  writeFileSync(join(target.directory, segmentName(1)), line(1, 'a') + line(2, 'b'));
  writeFileSync(join(target.directory, segmentName(2)), line(3, long) + line(4, 'd'));
  writeFileSync(join(target.directory, 'current.log'), line(5, 'e') + line(6, long));
  await compressSegment(target.directory, 1);
  await compressSegment(target.directory, 2);
  assert.ok(!existsSync(join(target.directory, segmentName(1))));
  await logs.end(target.id);
  const all = ['a', 'b', long, 'd', 'e', long];
  for (let tail = 1; tail <= all.length + 1; tail += 1) {
    assert.equal(
      await read(target, { tail }),
      all
        .slice(-tail)
        .map((text) => `${text}\n`)
        .join(''),
      `tail ${tail}`,
    );
  }
});

test('follow streams new lines, ends with the container, and cleans up on abort', async () => {
  const target = makeTarget();
  await logs.begin(target);
  const path = join(target.directory, 'current.log');
  writeFileSync(path, line(1, 'old'));
  const { signal } = new AbortController();
  const records = logs.read(target, { follow: true, signal })[Symbol.asyncIterator]();
  const next = async (): Promise<string> => String((await records.next()).value?.data ?? 'end');
  assert.equal(await next(), 'old\n');
  const waiting = next();
  appendFileSync(path, line(2, 'new'));
  assert.equal(await waiting, 'new\n');
  const last = next();
  await logs.end(target.id);
  assert.equal(await last, 'end');
  assert.equal(getEventListeners(signal, 'abort').length, 0);
});

test('follow waits for conmon to create the file', async () => {
  const target = makeTarget();
  await logs.begin(target);
  const reading = read(target, { follow: true });
  await new Promise((resolve) => setTimeout(resolve, 20));
  writeFileSync(join(target.directory, 'current.log'), line(1, 'first'));
  await logs.end(target.id);
  assert.equal(await reading, 'first\n');
});

test('a cancelled follow stops waiting', async () => {
  const target = makeTarget();
  await logs.begin(target);
  const abort = new AbortController();
  const reading = read(target, { follow: true, signal: abort.signal });
  abort.abort();
  assert.equal(await reading, '');
  await logs.end(target.id);
});

test('json-file keeps the lines as Docker writes them', async () => {
  const target = makeTarget('json-file', { labels: 'team' });
  await logs.begin(target);
  writeFileSync(join(target.directory, 'current.log'), line(1, 'a "b"') + line(2, 'c', 'F', 'stderr'));
  await logs.end(target.id);
  const [first = ''] = readFileSync(logs.pathOf(target), 'utf8').split('\n');
  const time = '2026-01-02T03:04:01.000000000Z';
  assert.deepEqual(JSON.parse(first), { log: 'a "b"\n', stream: 'stdout', attrs: { team: 'a' }, time });
});

test('syslog, gelf and fluentd servers get every line', async () => {
  const udp = createSocket('udp4');
  udp.bind(0, '127.0.0.1');
  await once(udp, 'listening');
  const messages: Buffer[] = [];
  udp.on('message', (message) => messages.push(message));
  const tcp = createServer((socket) => socket.on('data', (chunk: Buffer) => messages.push(chunk))).listen(
    0,
    '127.0.0.1',
  );
  await once(tcp, 'listening');
  const tcpAddress = tcp.address();
  const [udpPort, tcpPort] = [udp.address().port, typeof tcpAddress === 'object' ? tcpAddress?.port : 0];
  const targets = [
    makeTarget('syslog', {
      'syslog-address': `udp://127.0.0.1:${udpPort}`,
      tag: '{{.Name}}',
      'syslog-format': 'rfc5424',
    }),
    makeTarget('gelf', { 'gelf-address': `udp://127.0.0.1:${udpPort}`, env: 'X' }),
    makeTarget('fluentd', { 'fluentd-address': `127.0.0.1:${tcpPort}` }),
  ];
  const expected = [
    /^<30>1 2026-01-02T03:04:01.000000Z .* web .* - hello$/,
    /"_X":"1".*"short_message":"hello"/,
    /log.*hello/s,
  ];
  for (const [index, target] of targets.entries()) {
    logs.check(target);
    await logs.begin(target);
    writeFileSync(join(target.directory, 'current.log'), line(1, 'hello'));
    await logs.end(target.id);
    while (messages.length <= index) await new Promise((resolve) => setTimeout(resolve, 5));
    const message = messages[index] ?? Buffer.alloc(0);
    assert.match((message[0] === 0x1f ? gunzipSync(message) : message).toString('latin1'), expected[index] ?? /never/);
    assert.equal(await read(target), 'hello\n');
  }
  udp.close();
  tcp.close();
});

test('bad drivers and options are refused with their names', () => {
  const codeIs = (code: string) => (error: unknown) => error instanceof AppError && error.code === code;
  assert.throws(() => logs.check(makeTarget('carrier-pigeon')), /no log driver named 'carrier-pigeon' is registered/);
  assert.throws(
    () => logs.check(makeTarget('local', { colour: 'red' })),
    /unknown log opt 'colour' for local log driver/,
  );
  assert.throws(() => logs.check(makeTarget('local', { 'max-size': 'big' })), /max-size: big/);
  assert.throws(() => logs.check(makeTarget('gelf')), codeIs('invalid'));
  if (!existsSync('/run/systemd/journal/socket')) {
    assert.throws(() => logs.check(makeTarget('journald')), codeIs('unsupported'));
  }
});
