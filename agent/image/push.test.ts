import assert from 'node:assert/strict';
import { createWriteStream, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { after, before, test } from 'node:test';
import { zstdCompressSync } from 'node:zlib';
import { systemClock } from '../../proto/base/index.ts';
import { openImageStore } from './index.ts';
import type { ImageStore, Progress } from './index.ts';
import { busyboxLayer, imageOf, publish, skopeo, tarOf } from './testing/images.ts';
import { startRegistry } from './testing/registry.ts';
import type { TestRegistry } from './testing/registry.ts';
import { startScriptedRegistry } from './testing/scripted-registry.ts';

const directory = mkdtempSync(join(tmpdir(), 'push-test-'));
let registry: TestRegistry;
let store: ImageStore;
let other: ImageStore;

before(async () => {
  registry = await startRegistry(join(directory, 'registry'));
  store = await openImageStore({ clock: systemClock, root: join(directory, 'store') });
  other = await openImageStore({ clock: systemClock, root: join(directory, 'other') });
});

after(async () => {
  await store.close();
  await other.close();
  await registry.stop();
  rmSync(directory, { recursive: true, force: true });
});

test('a pushed local image can be pulled unchanged', async () => {
  const image = await store.import(Readable.from([busyboxLayer()]), { reference: 'web', config: { Cmd: ['sh'] } });
  const name = `${registry.host}/shop/web:1`;
  await store.tag('web', name);
  const { digest } = await store.push(name);
  assert.ok(store.inspect('web').repoDigests.includes(`${registry.host}/shop/web@${digest}`));
  assert.equal((await other.pull(name)).id, image.id);
  assert.equal((await other.pull(`${registry.host}/shop/web@${digest}`)).id, image.id);
  const config: unknown = JSON.parse(await skopeo('inspect', '--config', '--tls-verify=false', `docker://${name}`));
  assert.deepEqual(Object(config).config.Cmd, ['sh']);
});

test('uploads only missing blobs and mounts layers from other repositories', async () => {
  const name = `${registry.host}/shop/web:1`;
  const lines: Progress[] = [];
  const onProgress = (line: Progress): void => void lines.push(line);
  await store.push(name, { onProgress });
  assert.equal(lines.filter(({ status }) => status === 'Layer already exists').length, 2);
  await store.tag(name, `${registry.host}/second`);
  lines.length = 0;
  await store.push(`${registry.host}/second`, { onProgress });
  assert.ok(
    lines.some(({ status }) => status === 'Mounted from shop/web'),
    JSON.stringify(lines),
  );
  assert.ok(!lines.some(({ status, total = 0 }) => status === 'Pushing' && total > 10_000));
});

test('an image that was pulled is pushed with the same digest', async () => {
  const image = imageOf([tarOf([{ path: 'x', content: 'zstd' }])], {
    compress: (layer) => zstdCompressSync(layer),
  });
  await publish(directory, image, `${registry.host}/zstd:1`);
  const pulled = await store.pull(`${registry.host}/zstd:1`);
  await store.tag(pulled.id, `${registry.host}/copy:1`);
  const { digest } = await store.push(`${registry.host}/copy:1`);
  assert.deepEqual(pulled.repoDigests, [`${registry.host}/zstd@${digest}`]);
});

test('skopeo reads saved archives in both formats, and its archives load', async () => {
  const archive = join(directory, 'saved.tar');
  const output = new PassThrough();
  await Promise.all([pipeline(output, createWriteStream(archive)), store.save(['web'], output)]);
  const { id } = store.inspect('web');
  const again = join(directory, 'again.tar');
  await skopeo('copy', `docker-archive:${archive}`, `docker-archive:${again}:hub.example/docker:1`);
  assert.deepEqual(await other.load(Readable.from([readFileSync(again)])), ['hub.example/docker:1']);
  assert.equal(other.inspect('hub.example/docker:1').id, id);
  const third = join(directory, 'third.tar');
  await skopeo('copy', `oci-archive:${archive}`, `oci-archive:${third}:hub.example/oci:1`);
  assert.deepEqual(await other.load(Readable.from([readFileSync(third)])), ['hub.example/oci:1']);
  assert.equal(other.inspect('hub.example/oci:1').id, id);
});

test('authenticates to a registry that requires a password', async () => {
  const htpasswd = 'user:$2b$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a';
  const closed = await startRegistry(join(directory, 'closed'), { htpasswd });
  try {
    const name = `${closed.host}/web:1`;
    await store.tag('web', name);
    await assert.rejects(store.push(name), { code: 'unauthenticated' });
    await assert.rejects(store.push(name, { auth: { username: 'user', password: 'wrong' } }), {
      code: 'unauthenticated',
    });
    const auth = { username: 'user', password: 'secret' };
    await store.push(name, { auth });
    await assert.rejects(other.pull(name), { code: 'unauthenticated', message: /docker login/ });
    assert.equal((await other.pull(name, { auth })).id, store.inspect('web').id);
    await store.checkLogin(closed.host, auth);
    await assert.rejects(store.checkLogin(closed.host, { ...auth, password: 'x' }), { code: 'unauthenticated' });
    await checkStoredCredentials(closed.host);
  } finally {
    await closed.stop();
  }
});

/** Credentials may be written in a file like Docker's, or come from a helper program that it names. */
async function checkStoredCredentials(host: string): Promise<void> {
  const credentialsFile = join(directory, 'config.json');
  const auth = Buffer.from('user:secret').toString('base64');
  writeFileSync(credentialsFile, JSON.stringify({ auths: { [`https://${host}/v1/`]: { auth } } }));
  const own = await openImageStore({
    clock: systemClock,
    root: join(directory, 'credentials'),
    registries: { credentialsFile },
  });
  const path = process.env['PATH'];
  try {
    await own.pull(`${host}/web:1`);
    const helper = `#!/bin/sh\nread host; echo '{"Username":"user","Secret":"secret"}'`;
    writeFileSync(join(directory, 'docker-credential-test'), helper, { mode: 0o755 });
    process.env['PATH'] = `${directory}:${path}`;
    writeFileSync(credentialsFile, JSON.stringify({ credHelpers: { [host]: 'test' } }));
    assert.equal((await own.describeRemote(`${host}/web:1`)).platforms[0]?.os, 'linux');
    const { config } = await own.describeRemote(`${host}/web:1`, { withConfig: true });
    assert.deepEqual(config, own.inspect(`${host}/web:1`).config.config);
    writeFileSync(credentialsFile, '{}');
    await assert.rejects(own.pull(`${host}/web:1`), { code: 'unauthenticated' });
  } finally {
    process.env['PATH'] = path;
    await own.close();
  }
}

test('finds repositories of a registry', async () => {
  assert.deepEqual(await store.search(`${registry.host}/hop/we`), [`${registry.host}/shop/web`]);
  await assert.rejects(store.search('web'), /set defaultRegistry/);
});

test('gets a token where the registry wants one', async () => {
  const scopes: string[] = [];
  const guarded = await startScriptedRegistry((request, response) => {
    const url = new URL(request.url ?? '', `http://${guarded.host}`);
    if (url.pathname === '/token') {
      scopes.push(...url.searchParams.getAll('scope'));
      const known = request.headers.authorization === `Basic ${Buffer.from('me:pw').toString('base64')}`;
      response.writeHead(known ? 200 : 401).end('{"token":"t0k3n"}');
      return true;
    }
    if (request.headers.authorization === 'Bearer t0k3n') return false;
    const challenge = `Bearer realm="http://${guarded.host}/token",service="reg",scope="repository:x/y:pull"`;
    response.writeHead(401, { 'www-authenticate': challenge }).end('{}');
    return true;
  });
  try {
    guarded.add('1', imageOf([tarOf([{ path: 'a', content: 'x' }])]));
    const name = `${guarded.host}/x/y:1`;
    await assert.rejects(store.pull(name), { code: 'unauthenticated', message: /check the username and password/ });
    assert.equal((await store.pull(name, { auth: { username: 'me', password: 'pw' } })).size, 1);
    assert.deepEqual(new Set(scopes), new Set(['repository:x/y:pull']));
  } finally {
    await guarded.stop();
  }
});

test('tries mirrors first and falls back to the registry', async () => {
  const mirror = await startScriptedRegistry();
  const image = imageOf([tarOf([{ path: 'm', content: 'mirrored' }])]);
  mirror.add('2', image);
  const settings = {
    defaultRegistry: registry.host,
    registries: { [registry.host]: { mirrors: [`http://${mirror.host}`] } },
  };
  const own = await openImageStore({ clock: systemClock, root: join(directory, 'mirrored'), registries: settings });
  try {
    assert.equal((await own.pull('only/there:2')).size, 8);
    assert.deepEqual(own.list()[0]?.repoTags, ['only/there:2']);
    assert.equal((await own.pull('shop/web:1')).id, store.inspect('web').id);
  } finally {
    await own.close();
    await mirror.stop();
  }
});
