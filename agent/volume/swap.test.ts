import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { systemClock } from '../../proto/base/index.ts';
import { directoryDriver } from './directory-driver.ts';
import type { StorageDriver } from './driver.ts';
import { openVolumeStore } from './store.ts';
import type { VolumeStore } from './types.ts';

function setUp(t: TestContext) {
  const root = fs.mkdtempSync(join(tmpdir(), 'swap-'));
  t.after(() => fs.rmSync(root, { recursive: true }));
  const paths = { incoming: join(root, 'incoming'), live: join(root, 'live'), kept: join(root, 'kept') };
  fs.writeFileSync(paths.incoming, 'new');
  fs.writeFileSync(paths.live, 'old');
  const open = (driver: Partial<StorageDriver> = {}): Promise<VolumeStore> =>
    openVolumeStore({ clock: systemClock, root: join(root, 'volumes'), driver: { ...directoryDriver, ...driver } });
  const contents = (): string[] =>
    Object.values(paths).map((path) => (fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : ''));
  return { paths, open, contents, journals: () => fs.readdirSync(join(root, 'volumes')) };
}

const [untouched, swapped] = [
  ['new', 'old', ''],
  ['', 'new', 'old'],
];

for (const canExchange of [true, false]) {
  test(`a swap ${canExchange ? 'with' : 'without'} an exchange happens whole or not at all`, async (t) => {
    const changeCount = canExchange ? 2 : 4;
    for (let changesAllowed = 0; changesAllowed <= changeCount; changesAllowed += 1) {
      const { paths, open, contents, journals } = setUp(t);
      let changesLeft = changesAllowed;
      const change = <T>(work: () => T): T => ((changesLeft -= 1) < 0 ? assert.fail('crashed') : work());
      const dying = await open({
        rename: (from, to) => change(() => fs.renameSync(from, to)),
        exchange: (first, second) => canExchange && change(() => directoryDriver.exchange(first, second)),
      });
      await dying.swap(paths, () => undefined).catch(() => undefined);
      await open();
      assert.deepEqual(contents(), changesAllowed === changeCount ? swapped : untouched, `${changesAllowed} changes`);
      assert.deepEqual(journals(), []);
    }
  });
}

test('a swap changes nothing if a container has started meanwhile', async (t) => {
  const { paths, open, contents, journals } = setUp(t);
  await assert.rejects(
    (await open()).swap(paths, () => assert.fail('in use')),
    /in use/,
  );
  assert.deepEqual([contents(), journals()], [untouched, []]);
});

test('the old data stays if a swap cannot be taken back', async (t) => {
  const { paths, open, journals } = setUp(t);
  const kept = (await open()).stagingOf('kept');
  const rename = (from: string, to: string): void =>
    to === paths.live ? assert.fail('crashed') : fs.renameSync(from, to);
  await assert.rejects((await open({ rename, exchange: () => false })).swap({ ...paths, kept }, () => undefined));
  fs.writeFileSync(paths.live, 'other');
  await open();
  assert.equal(fs.readFileSync(kept, 'utf8'), 'old');
  fs.rmSync(paths.live);
  await open();
  assert.deepEqual([fs.readFileSync(paths.live, 'utf8'), journals()], ['old', []]);
});
