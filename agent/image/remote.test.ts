import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test, type TestContext } from 'node:test';
import { systemClock, type Clock } from '../../proto/base/index.ts';
import { outageAttempts } from '../../proto/http/retry.ts';
import { digestOf } from '../host/index.ts';
import { openImageStore, type ImageStore } from './index.ts';
import { imageOf, tarOf } from './testing/images.ts';
import { startScriptedRegistry, type Script, type ScriptedRegistry } from './testing/scripted-registry.ts';

const root = mkdtempSync(join(tmpdir(), 'remote-test-'));
const [first, second] = [imageOf([tarOf([{ path: 'a' }])]), imageOf([tarOf([{ path: 'b' }])])];
/** The delays that the store has asked its clock for. The clock does not wait for them. */
const delaysMs: number[] = [];
let store: ImageStore;

before(async () => {
  const clock: Clock = {
    ...systemClock,
    after: (delayMs, callback) => (delaysMs.push(delayMs), systemClock.after(0, callback)),
  };
  store = await openImageStore({ clock, root });
});
after(async () => {
  await store.close();
  rmSync(root, { recursive: true, force: true });
});

interface Served {
  readonly host: string;
  readonly add: ScriptedRegistry['add'];
  /** The methods of the requests for manifests since the last call. */
  readonly methods: () => string[];
}

async function serve(t: TestContext, script: Script): Promise<Served> {
  const registry = await startScriptedRegistry(
    (request, response) => request.url !== '/v2/' && script(request, response),
  );
  registry.add('1', first);
  t.after(() => registry.stop());
  const methods = (): string[] =>
    registry.requests.splice(0).flatMap((line) => /^(\w+) .*\/manifests\//.exec(line)?.[1] ?? []);
  return { host: registry.host, add: (tag, image) => registry.add(tag, image), methods };
}

test('a lookup downloads a manifest only for a digest that it has not seen', async (t) => {
  let current = first;
  const { host, add, methods } = await serve(t, (_request, response) => {
    response.setHeader('docker-content-digest', digestOf(current.manifest));
    return false;
  });
  const described = await store.describeRemote(`${host}/web:1`);
  assert.deepEqual([described.digest, methods()], [digestOf(first.manifest), ['HEAD', 'GET']]);
  assert.deepEqual([await store.describeRemote(`${host}/web:1`), methods()], [described, ['HEAD']]);
  const withConfig = await store.describeRemote(`${host}/web:1`, { withConfig: true });
  assert.deepEqual(methods(), ['HEAD', 'GET']);
  assert.deepEqual(
    [await store.describeRemote(`${host}/web:1`, { withConfig: true }), methods()],
    [withConfig, ['HEAD']],
  );
  add('1', (current = second));
  assert.equal((await store.describeRemote(`${host}/web:1`)).digest, digestOf(second.manifest));
});

test('a lookup falls back to GET if the registry gives no digest or does not implement HEAD', async (t) => {
  for (const status of [200, 404, 405, 501]) {
    const { host, add } = await serve(t, ({ method }, response) => {
      if (method === 'HEAD') response.writeHead(status).end();
      return method === 'HEAD';
    });
    assert.equal((await store.describeRemote(`${host}/web:1`)).digest, digestOf(first.manifest));
    add('1', second);
    assert.equal((await store.describeRemote(`${host}/web:1`)).digest, digestOf(second.manifest));
  }
});

test('a known image is not described once the registry refuses it', async (t) => {
  let status = 200;
  const { host, methods } = await serve(t, (_request, response) => {
    response.setHeader('docker-content-digest', digestOf(first.manifest));
    if (status !== 200) response.writeHead(status).end();
    return status !== 200;
  });
  await store.describeRemote(`${host}/web:1`);
  for (const [given, code] of [
    [401, 'unauthenticated'],
    [403, 'forbidden'],
    [404, 'notFound'],
  ] as const) {
    status = given;
    await assert.rejects(store.describeRemote(`${host}/web:1`), { code });
  }
  methods();
  for (status of [429, 503]) {
    await assert.rejects(store.describeRemote(`${host}/web:1`), new RegExp(`HTTP ${status}`));
    assert.deepEqual(methods(), Array(outageAttempts).fill('HEAD'));
  }
  await assert.rejects(store.describeRemote(`${host}/web:1`, { isOptional: true }), /HTTP 503/);
  assert.equal(methods().length, 3);
});

test('a lookup outlasts a rate limit, and waits as long as the registry asks', async (t) => {
  let refusals = 4;
  const { host } = await serve(t, (_request, response) => {
    if (refusals-- > 0) response.writeHead(429, { 'retry-after': '17' }).end();
    return response.headersSent;
  });
  assert.equal((await store.describeRemote(`${host}/web:1`)).digest, digestOf(first.manifest));
  assert.equal(delaysMs.filter((delayMs) => delayMs === 17_000).length, 4);
});
