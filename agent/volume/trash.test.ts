import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import type { Clock } from '../../proto/base/index.ts';
import { directoryDriver } from './directory-driver.ts';
import { openVolumeStore, type VolumeRequest, type VolumeStore } from './index.ts';

const hourMs = 3600_000;
const keepFor = { service: 'shop_search', serviceId: 's1', slot: 1, target: '/data' };

let root: string;
let store: VolumeStore;
let timers: Set<() => void>;
let nowMs: number;

async function open(driver = directoryDriver): Promise<void> {
  timers = new Set();
  const after: Clock['after'] = (delayMs, callback) => {
    assert.equal(delayMs, hourMs);
    timers.add(callback);
    return () => void timers.delete(callback);
  };
  store = await openVolumeStore({ root, driver, clock: { now: () => nowMs, after } });
}

/** The date does not advance. */
async function runFor(hours: number): Promise<void> {
  for (let hour = 0; hour < hours; hour += 1) {
    const due = [...timers];
    timers.clear();
    for (const callback of due) callback();
    // This waits for each entry's work, and matches none.
    await store.trash.waive('another');
  }
}

async function filled(request: Partial<VolumeRequest> = {}): Promise<string> {
  const { name, path } = await store.ensure({ name: '', driver: 'local', driverOptions: {}, labels: {}, ...request });
  writeFileSync(join(path, 'row'), 'kept');
  return name;
}

const keptNames = async (): Promise<string[]> => (await store.trash.list()).map(({ name }) => name);

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'trash-test-'));
  nowMs = Date.UTC(2030, 0);
  return open();
});
afterEach(() => rmSync(root, { recursive: true }));

test('hides a kept volume, and brings it back as a named one after a restart', async () => {
  const old = await filled();
  await store.remove(old, { keepFor });
  await open();
  nowMs += 60_000;
  const [{ sizeBytes, ...entry } = assert.fail()] = await store.trash.list();
  const name = `shop_search-${old.slice(0, 12)}`;
  assert.deepEqual(
    [store.list(), entry],
    [[], { ...keepFor, name, deletedAt: '2030-01-01T00:00:00.000Z', expiresAt: '2030-01-08T00:00:00.000Z' }],
  );
  assert.ok(sizeBytes >= 4);
  await filled({ name });
  await assert.rejects(store.undelete(name), { code: 'conflict' });
  await store.remove(name);
  await store.undelete(name);
  const { path, anonymous } = store.inspect(name);
  assert.deepEqual([readFileSync(join(path, 'row'), 'utf8'), anonymous, timers.size], ['kept', false, 0]);
  for (const gone of [name, '/../x']) {
    await assert.rejects(store.undelete(gone), { code: 'notFound' });
    await assert.rejects(store.trash.remove(gone), { code: 'notFound' });
  }
});

test('deletes a kept volume after seven days of running, whatever the date is', async () => {
  await store.remove(await filled(), { keepFor });
  nowMs = Date.UTC(2040, 0);
  await runFor(100);
  await open();
  await runFor(67);
  assert.equal((await keptNames()).length, 1);
  nowMs = 0;
  await runFor(1);
  assert.deepEqual([readdirSync(root), timers.size, store.trash.isEmpty], [[], 0, true]);
});

test('a kept volume expires although its record cannot be written', async () => {
  await store.remove(await filled(), { keepFor });
  mkdirSync(join(root, `.deleted-${(await keptNames())[0]}`, 'deleted.json.tmp'));
  await runFor(167);
  assert.equal((await keptNames()).length, 1);
  await runFor(1);
  assert.deepEqual(readdirSync(root), []);
});

test('keeps no volume that is empty or disposable, or whose service was removed with its volumes', async () => {
  const empty = await store.ensure({ name: '', driver: 'local', driverOptions: {}, labels: {} });
  await store.remove(empty.name, { keepFor });
  await store.remove(await filled({ labels: { 'tallship.disposable': 'true' } }), { keepFor });
  assert.deepEqual(readdirSync(root), []);
  await store.remove(await filled(), { keepFor });
  await store.trash.waive('s1');
  await store.remove(await filled(), { keepFor });
  assert.deepEqual([readdirSync(root), store.list()], [[], []]);
});

test('a volume whose record cannot be written stays, until the user asks to delete it', async () => {
  const name = await filled();
  mkdirSync(join(root, name, 'deleted.json.tmp'));
  await assert.rejects(store.remove(name, { keepFor }));
  assert.equal(store.list().length, 1);
  await store.trash.waive('s1');
  await store.remove(name, { keepFor });
  assert.deepEqual(readdirSync(root), []);
});

test('a volume stays as it is if the rename fails', async () => {
  const name = await filled();
  await open({ ...directoryDriver, rename: () => assert.fail('no rename') });
  await assert.rejects(store.remove(name, { keepFor }), /no rename/);
  assert.equal(store.list().length, 1);
  await open();
  assert.deepEqual([store.inspect(name).anonymous, store.trash.isEmpty], [true, true]);
});
