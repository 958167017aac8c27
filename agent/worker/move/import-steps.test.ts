import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import type { ImportReply } from '../../../proto/model/data/import-steps.ts';
import { openVolumeStore } from '../../volume/index.ts';
import { ImportSteps } from './import-steps.ts';
import { Marker } from './marker.ts';
import { MoveSteps } from './steps.ts';

const streams = { signal: new AbortController().signal };
const unused = (): never => assert.fail('describing a volume changes nothing');

/** A node on which the import `i1` has installed the volume `data`. */
async function openNode(t: TestContext) {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'tallship-import-'));
  t.after(() => rmSync(stateDirectory, { recursive: true }));
  const volumes = await openVolumeStore({ clock: systemClock, root: join(stateDirectory, 'volumes') });
  const options = {
    node: { hostname: 'h1' },
    stateDirectory,
    volumes,
    clock: systemClock,
    runtime: { list: () => [], remove: unused },
    storage: { anonymousOf: unused, inventory: unused, receive: unused, expectImport: unused, markRemoved: unused },
    content: { files: { exportRecords: unused, importRecords: unused } },
    foundPaths: { add: unused },
    prefetch: unused,
  };
  const { path } = await volumes.ensure({ name: 'data', driver: 'local', driverOptions: {}, labels: {} });
  writeFileSync(join(path, 'row'), 'one');
  volumes.driver.create(join(stateDirectory, 'moves'), 0o700);
  await new Marker('data', options).write(volumes.directoryOf('data'), 'i1', streams);
  const steps = new ImportSteps({ ...options, moves: new MoveSteps(options) });
  const describe = async (): Promise<ImportReply> => {
    const { taken = [], copied = [] } = await steps.run({ id: 'i1', type: 'describe', sources: ['data'] }, streams);
    return { taken, copied };
  };
  return { volumes, path, describe };
}

test("a volume is the import's own copy until it changes", async (t) => {
  const { path, describe } = await openNode(t);
  assert.deepEqual(await describe(), { taken: [], copied: ['data'] });
  writeFileSync(join(path, 'newer'), 'two');
  assert.deepEqual(await describe(), { taken: ['data'], copied: [] });
});

test("a volume that a stack's removal deletes while it is read is in no import's way", async (t) => {
  const { volumes, describe } = await openNode(t);
  const fingerprint = volumes.driver.fingerprint.bind(volumes.driver);
  t.mock.method(volumes.driver, 'fingerprint', async (...input: Parameters<typeof fingerprint>) => {
    await volumes.remove('data');
    return fingerprint(...input);
  });
  assert.deepEqual(await describe(), { taken: [], copied: [] });
});

test('a volume that exists but cannot be read fails the step', async (t) => {
  const { volumes, describe } = await openNode(t);
  t.mock.method(volumes.driver, 'fingerprint', () => Promise.reject(new Error('input/output error')));
  await assert.rejects(describe(), /input\/output error/);
});
