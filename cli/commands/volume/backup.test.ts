import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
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

test('a backup that does not fit or is cut off leaves the previous one', async () => {
  headers = { 'Tallship-Size': String(2 ** 52) };
  assert.match((await backUp('--force')).err, /not enough space/);
  [headers, isCutOff] = [{}, true];
  assert.match((await backUp()).err, /did not complete/);
  assert.deepEqual([saved(), readdirSync(engine.directory).toSorted()], ['good', ['agent.sock', 'db.tar']]);
});
