import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { encryptBackup } from '../../../proto/rpc/backups/encrypted-backup.ts';
import { FakeEngine } from '../../testing/fake-engine.ts';
import { runTsctl, type Outcome } from '../../testing/run-tsctl.ts';

let engine: FakeEngine;
let headers: Record<string, string>;
let isCutOff: boolean;

beforeEach(async () => {
  [headers, isCutOff] = [{}, false];
  engine = await FakeEngine.start({
    'POST /volume-data/backup': (_, response) => {
      response.writeHead(200, headers).write('new', () => (isCutOff ? response.destroy() : response.end()));
    },
    'POST /volume-data/restore': undefined,
  });
  writeFileSync(join(engine.directory, 'db.tar'), 'good');
});
afterEach(() => engine.stop());

const backUp = (flags = ''): Promise<Outcome> =>
  runTsctl(`volume backup db -o db.tar ${flags}`, { env: engine.env, cwd: engine.directory });
const saved = (): string => readFileSync(join(engine.directory, 'db.tar'), 'utf8');

for (const [header, message] of [
  ['Tallship-Empty', /the volume is empty; use --force/],
  ['Tallship-Moved-Away', /this copy of db is stale/],
] as const) {
  test(`a backup with ${header} replaces a file only with --force`, async () => {
    headers = { [header]: 'true' };
    assert.match((await backUp()).err, message);
    assert.equal(saved(), 'good');
    assert.deepEqual([(await backUp('--force')).code, saved()], [0, 'new']);
  });
}

test('--keep-existing writes to a numbered name', async () => {
  for (const name of ['db-2.tar', 'db-3.tar']) {
    assert.match((await backUp('--keep-existing')).err, new RegExp(`db.tar exists, .* written to ${name}`));
    assert.deepEqual([saved(), readFileSync(join(engine.directory, name), 'utf8')], ['good', 'new']);
  }
  assert.match((await backUp('--keep-existing -o -')).err, /needs --output/);
});

test('a backup that does not fit or is cut off leaves the previous one', async () => {
  headers = { 'Tallship-Size': String(2 ** 52) };
  assert.match((await backUp('--force')).err, /not enough space/);
  [headers, isCutOff] = [{}, true];
  assert.match((await backUp()).err, /did not complete/);
  assert.deepEqual([saved(), readdirSync(engine.directory).toSorted()], ['good', ['agent.sock', 'db.tar']]);
});

test('--freeze-timeout reaches the agent, unless it is out of range', async () => {
  for (const text of ['0', '11m', 'soon'])
    assert.match((await backUp(`--freeze-timeout ${text}`)).err, /--freeze-timeout/);
  assert.equal((await backUp('--freeze-timeout 1m30s')).code, 0);
  assert.deepEqual(
    engine.requests.map(({ query }) => query.get('freezetimeoutms')),
    ['90000'],
  );
});

const secret = Buffer.from('correct horse battery staple');

function runWithKey(line: string): Promise<Outcome> {
  writeFileSync(join(engine.directory, 'key'), secret);
  return runTsctl(line, { env: engine.env, cwd: engine.directory });
}

for (const flags of ['-o db.tgz', '-o db.tgz --key-file key', '-o db.enc --key-file key', '--key-file key']) {
  test(`a backup with ${flags} that is cut off fails in one line and leaves no file`, async () => {
    isCutOff = true;
    const { code, err } = await runWithKey(`volume backup db ${flags}`);
    assert.notEqual(code, 0);
    assert.match(err.trimEnd(), /^.*the backup of db did not complete.*$/);
    assert.deepEqual(readdirSync(engine.directory).toSorted(), ['agent.sock', 'db.tar', 'key']);
  });
}

const content = randomBytes(200_000);
const encrypted = (data: Buffer): Promise<Buffer> => buffer(encryptBackup(Readable.from([data]), secret, 'generated'));
const flipped = (data: Buffer, at: number): Buffer => Buffer.from(data.with(at, (data.at(at) ?? 0) ^ 0xff));
const damages: readonly ((data: Buffer) => Buffer)[] = [
  (data) => data.subarray(0, 12),
  (data) => data.subarray(0, 100_000),
  (data) => data.subarray(0, -1),
  (data) => flipped(data, 100_000),
  (data) => flipped(data, -6),
];
const formats: Record<string, (damage: (data: Buffer) => Buffer) => Buffer | Promise<Buffer>> = {
  'a gzipped archive': (damage) => damage(gzipSync(content)),
  'an encrypted archive': async (damage) => damage(await encrypted(content)),
  'an encrypted, gzipped archive': async (damage) => damage(await encrypted(gzipSync(content))),
  'the gzip data inside an encrypted archive': (damage) => encrypted(damage(gzipSync(content))),
};

for (const [format, archiveWith] of Object.entries(formats)) {
  test(`damage to ${format} fails a restore in one line, and the agent gets no complete request`, async () => {
    const restore = async (damage: (data: Buffer) => Buffer): Promise<Outcome> => {
      writeFileSync(join(engine.directory, 'archive'), await archiveWith(damage));
      return runWithKey(`volume restore db -i archive ${format.includes('encrypted') ? '--key-file key' : ''}`);
    };
    for (const damage of damages) {
      const { code, err } = await restore(damage);
      assert.notEqual(code, 0);
      assert.match(err.trimEnd(), /^.*is damaged or truncated.*$/);
    }
    assert.equal(engine.received('POST /volume-data/restore'), undefined);
    assert.equal((await restore((data) => data)).code, 0);
    assert.deepEqual(engine.received('POST /volume-data/restore')?.body, content);
  });
}

test('a restore from a missing file or a directory fails in one line', async () => {
  for (const input of ['none.tgz', '.'])
    assert.match((await runWithKey(`volume restore db -i ${input}`)).err.trimEnd(), /^.*cannot read the input.*$/);
});

test('a relative path is refused with the way to find the absolute one', async () => {
  for (const line of ['backup ./data -o out.tar', 'backup app/data -o out.tar', 'restore . -i db.tar'])
    assert.match((await runWithKey(`volume ${line}`)).err, /is a relative path; .*`tsctl volume ls --cluster`/);
  assert.deepEqual(engine.requests, []);
});
