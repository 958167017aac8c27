import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { systemClock } from '../../proto/base/index.ts';
import { mountInfo } from '../host/index.ts';
import { openImageStore } from './index.ts';
import type { Image, ImageStore } from './index.ts';
import { imageOf, tarOf } from './testing/images.ts';
import { startScriptedRegistry } from './testing/scripted-registry.ts';
import type { ScriptedRegistry } from './testing/scripted-registry.ts';

const directory = mkdtempSync(join(tmpdir(), 'crash-test-'));
const root = join(directory, 'store');
const kills = 8;
let registry: ScriptedRegistry;

before(async () => {
  registry = await startScriptedRegistry();
  const shared = tarOf([{ path: 'shared', content: 'shared' }]);
  for (const name of ['a', 'b']) {
    const files = Array.from({ length: 200 }, (_, index) => ({ path: `files/${index}`, content: `${name}${index}` }));
    registry.add(name, imageOf([shared, tarOf(files), tarOf([{ path: 'name', content: name }])]));
  }
});

after(async () => {
  await registry.stop();
  rmSync(directory, { recursive: true, force: true });
});

/** Starts a process that works on the store, and kills it at some moment. */
async function killAtWork(): Promise<void> {
  const names = ['a', 'b'].map((tag) => `${registry.host}/image:${tag}`);
  const program = join(import.meta.dirname, 'testing/busy-store.ts');
  const child = spawn(process.execPath, [program, root, ...names], { stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  await Promise.race([once(child.stdout, 'data'), exited]);
  await delay(Math.random() * 400);
  assert.equal(child.exitCode, null, 'the process ended by itself');
  child.kill('SIGKILL');
  await exited;
}

/** Every image in the store must be complete. */
async function checkImage(store: ImageStore, image: Image): Promise<void> {
  const { path } = await store.prepareRoot('check', image.id);
  const name = readFileSync(join(path, 'name'), 'utf8');
  assert.equal(readdirSync(join(path, 'files')).length, 200);
  for (const index of [0, 99, 199]) assert.equal(readFileSync(join(path, `files/${index}`), 'utf8'), `${name}${index}`);
  await store.removeRoot('check');
}

test('a kill at any moment leaves whole images and no rubbish', async () => {
  for (let round = 0; round < kills; round++) {
    await killAtWork();
    const store = await openImageStore({ clock: systemClock, root });
    for (const image of store.list({ all: true })) await checkImage(store, image);
    for (const { containerId } of (await store.diskUsage()).roots) await store.removeRoot(containerId);
    await store.prune({ all: true });
    for (const name of ['blobs/sha256', 'layers', 'l', 'images', 'incoming', 'containers']) {
      assert.deepEqual(readdirSync(join(root, name)), [], name);
    }
    await store.close();
  }
  assert.deepEqual(
    mountInfo().filter(({ mountPoint }) => mountPoint.startsWith(directory)),
    [],
  );
});
