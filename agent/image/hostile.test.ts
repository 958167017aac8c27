import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { systemClock } from '../../proto/base/index.ts';
import { digestOf, mount, unmount } from '../host/index.ts';
import { openImageStore } from './index.ts';
import type { ImageStore } from './index.ts';
import { imageOf, tarOf } from './testing/images.ts';
import type { TestFile, TestImage } from './testing/images.ts';
import { sendRange, startScriptedRegistry } from './testing/scripted-registry.ts';
import type { Script, ScriptedRegistry } from './testing/scripted-registry.ts';

const directory = mkdtempSync(join(tmpdir(), 'hostile-test-'));
const root = join(directory, 'store');
let store: ImageStore;
let registry: ScriptedRegistry;
let script: Script = () => false;

before(async () => {
  registry = await startScriptedRegistry((request, response) => script(request, response));
  store = await openImageStore({ clock: systemClock, root, limits: { layerEntriesMax: 1000, layerBytesMax: 1 << 20 } });
});

after(async () => {
  await store.close();
  await registry.stop();
  rmSync(directory, { recursive: true, force: true });
});

function leftovers(): string[] {
  return ['blobs/sha256', 'layers', 'l', 'images', 'incoming'].flatMap((name) => readdirSync(join(root, name)));
}

const good = tarOf([{ path: 'good', content: 'x' }]);

async function refuses(image: TestImage, reason: RegExp, code = 'invalid'): Promise<void> {
  registry.add('bad', image);
  const name = `${registry.host}/some/image:bad`;
  await assert.rejects(store.pull(name), (error: Error & { code: string }) => {
    assert.match(error.message, reason);
    assert.ok(error.message.includes(name), error.message);
    assert.equal(error.code, code);
    return true;
  });
  assert.deepEqual(leftovers(), []);
  assert.equal(store.list().length, 0);
}

test('refuses archives that would write outside of their root', async () => {
  const outside = join(directory, 'outside');
  mkdirSync(outside);
  const up = '../'.repeat(12);
  const cases: [string, TestFile[], RegExp][] = [
    ['dots', [{ path: `${up}${outside.slice(1)}/x`, content: 'x' }], /escapes the root/],
    ['dots inside', [{ path: 'a/../../x', content: 'x' }], /escapes the root/],
    ['absolute', [{ path: `${outside}/x`, content: 'x' }], /absolute name/],
    [
      'absolute link',
      [
        { path: 'l', type: 'symlink', linkPath: outside },
        { path: 'l/x', content: 'x' },
      ],
      /writes through the link "l"/,
    ],
    [
      'relative link',
      [
        { path: 'l', type: 'symlink', linkPath: `${up}${outside.slice(1)}` },
        { path: 'l/x', content: 'x' },
      ],
      /writes through the link "l"/,
    ],
    [
      'link to a link',
      [
        { path: 'd', type: 'directory' },
        { path: 'd/l', type: 'symlink', linkPath: '..' },
        { path: 'm', type: 'symlink', linkPath: `d/l/${up}${outside.slice(1)}` },
        { path: 'm/x', content: 'x' },
      ],
      /writes through the link "m"/,
    ],
    ['hard link', [{ path: 'h', type: 'hardlink', linkPath: `${up}etc/passwd` }], /escapes the root/],
    [
      'hard link to nothing',
      [{ path: 'h', type: 'hardlink', linkPath: 'etc/passwd' }],
      /which is not a file in the archive/,
    ],
    [
      'hard link through a link',
      [
        { path: 'l', type: 'symlink', linkPath: '/etc' },
        { path: 'h', type: 'hardlink', linkPath: 'l/passwd' },
      ],
      /writes through the link "l"/,
    ],
    [
      'circle',
      [
        { path: 'a', type: 'symlink', linkPath: 'a' },
        { path: 'a/x', content: 'x' },
      ],
      /a symlink loop/,
    ],
    ['bad whiteout', [{ path: 'd/.wh...' }], /invalid whiteout/],
  ];
  for (const [name, files, reason] of cases) {
    await refuses(imageOf([good, tarOf(files)]), reason).catch((error: unknown) => {
      throw new Error(`case "${name}"`, { cause: error });
    });
    assert.deepEqual(readdirSync(outside), [], name);
  }
});

test('refuses archives that would fill the host', async () => {
  const many = Array.from({ length: 1001 }, (_, index): TestFile => ({ path: `f${index}` }));
  await refuses(imageOf([tarOf(many)]), /more than 1000 entries/);
  await refuses(
    imageOf([tarOf([{ path: 'zeros', content: Buffer.alloc(3 << 20) }])]),
    /contains more than 1048576 bytes/,
  );
});

test('rejects data that does not match the manifest', async () => {
  const image = imageOf([good]);
  const [layer = ''] = [...image.blobs.keys()].slice(1);
  const data = image.blobs.get(layer) ?? good;
  const changed = Buffer.from(data);
  changed[20] = (changed[20] ?? 0) ^ 0xff;
  await refuses(
    { ...image, blobs: new Map([...image.blobs, [layer, changed]]) },
    /digest is sha256:.*, expected sha256:/,
  );
  await refuses({ ...image, blobs: new Map([...image.blobs, [layer, Buffer.concat([data, data])]]) }, /is longer than/);
  await refuses(
    { ...image, blobs: new Map([...image.blobs, [digestOf(image.config), Buffer.from('{}')]]) },
    /configuration does not match its digest/,
  );
  const truncated = data.subarray(0, data.length - 5);
  await refuses(
    { ...image, blobs: new Map([...image.blobs, [layer, truncated]]) },
    /ended after \d+ of \d+ bytes/,
    'unavailable',
  );

  const other = imageOf([tarOf([{ path: 'other' }])]);
  const [, otherLayer] = [...other.blobs.keys()];
  const swapped = Buffer.from(
    image.manifest
      .toString()
      .replace(layer, otherLayer ?? '')
      .replace(/"size":\d+}\]/, `"size":${other.blobs.get(otherLayer ?? '')?.length}}]`),
  );
  await refuses(
    { ...image, manifest: swapped, blobs: new Map([...image.blobs, ...other.blobs]) },
    /uncompressed digest is/,
  );
});

test('refuses damaged and huge manifests', async () => {
  const image = imageOf([good]);
  const text = image.manifest.toString();
  await refuses({ ...image, manifest: Buffer.from(text.slice(0, 50)) }, /its manifest is not valid JSON/);
  await refuses(
    { ...image, manifest: Buffer.from(text.replace('sha256:', 'sha1:')) },
    /its manifest is damaged: config.digest/,
  );
  await refuses(
    { ...image, manifest: Buffer.from('{"schemaVersion":1,"fsLayers":[]}') },
    /unsupported schema 1/,
    'unsupported',
  );
  await refuses({ ...image, manifest: Buffer.concat([image.manifest, Buffer.alloc(5 << 20, 32)]) }, /longer than/);
  const empty = Buffer.from('{"architecture":"amd64","os":"linux","rootfs":{"type":"layers","diff_ids":[]}}');
  const manifest = Buffer.from(text.replaceAll(digestOf(image.config), digestOf(empty)));
  await refuses(
    { ...image, manifest, blobs: new Map([...image.blobs, [digestOf(empty), empty]]) },
    /lists 1 layers, but its configuration lists 0/,
  );
});

test('reports a missing image, registry or default registry', async () => {
  for (const reference of [`${registry.host}/nothing:1`, `${registry.host}/nothing@sha256:${'0'.repeat(64)}`]) {
    const message = new RegExp(`${reference} not found: manifest unknown`);
    await assert.rejects(store.pull(reference), { code: 'notFound', message });
  }
  await assert.rejects(store.pull('127.0.0.1:1/nothing'), {
    code: 'unavailable',
    message: /cannot reach registry 127.0.0.1:1/,
  });
  await assert.rejects(store.pull('nothing'), {
    code: 'failedPrecondition',
    message: /set defaultRegistry in agent.yaml/,
  });
});

test('resumes an interrupted download', async () => {
  const content = Buffer.from(Array.from({ length: 300_000 }, (_, index) => (index * 7919) % 251));
  const image = imageOf([tarOf([{ path: 'f', content }])], { compress: (layer) => gzipSync(layer, { level: 0 }) });
  registry.add('long', image);
  const [, layer = ''] = [...image.blobs.keys()];
  const data = image.blobs.get(layer) ?? good;
  const ranges: (string | undefined)[] = [];
  script = (request, response) => {
    if (request.url?.endsWith(layer) !== true) return false;
    ranges.push(request.headers.range);
    if (ranges.length > 3) return false;
    const start = Number(/\d+/.exec(request.headers.range ?? '0')?.[0]);
    // The third response ignores the Range header.
    response.writeHead(ranges.length === 3 || start === 0 ? 200 : 206, {
      'content-length': data.length - (ranges.length === 3 ? 0 : start),
    });
    response.write(data.subarray(ranges.length === 3 ? 0 : start, start + 80_000), () => response.destroy());
    return true;
  };
  const pulled = await store.pull(`${registry.host}/x:long`);
  script = () => false;
  assert.equal(pulled.size, content.length);
  assert.equal(ranges.length, 4);
  assert.equal(ranges[0], undefined);
  assert.match(ranges[3] ?? '', /^bytes=[1-9]\d+-$/);
  await store.remove(pulled.id);
  assert.deepEqual(leftovers(), []);
});

test('a cancelled pull ends at once and leaves nothing', async () => {
  const image = imageOf([good, tarOf([{ path: 'slow', content: 'x'.repeat(1000) }])]);
  registry.add('slow', image);
  const [, , layer = ''] = [...image.blobs.keys()];
  const controller = new AbortController();
  script = (request, response) => {
    if (request.url?.endsWith(layer) !== true) return false;
    response.writeHead(200, { 'content-length': 1000 }).write('x', () => controller.abort());
    return true;
  };
  await assert.rejects(store.pull(`${registry.host}/x:slow`, { signal: controller.signal }), { code: 'cancelled' });
  script = () => false;
  assert.deepEqual(leftovers(), []);
});

test('two pulls of the same image fetch each layer once', async () => {
  const image = imageOf([good, tarOf([{ path: 'b', content: 'b' }])]);
  registry.add('twice', image);
  registry.requests.length = 0;
  script = (request, response) => {
    const data = image.blobs.get(request.url?.split('/').at(-1) ?? '');
    if (data === undefined) return false;
    setImmediate(() => sendRange(request, response, data));
    return true;
  };
  const [one, two] = await Promise.all([
    store.pull(`${registry.host}/x:twice`),
    store.pull(`${registry.host}/y:twice`),
  ]);
  script = () => false;
  assert.equal(one.id, two.id);
  for (const layer of [...image.blobs.keys()].slice(1)) {
    assert.equal(registry.requests.filter((line) => line.endsWith(layer)).length, 1);
  }
  await store.remove(one.id, { force: true });
  assert.deepEqual(leftovers(), []);
});

test('a full disk fails with a clear error, leaves nothing, and the next pull works', async () => {
  const small = join(directory, 'small');
  mkdirSync(small);
  mount('tmpfs', small, 'tmpfs', 0, 'size=2m');
  const own = await openImageStore({ clock: systemClock, root: join(small, 'store') });
  try {
    const noise = Buffer.from(Array.from({ length: 3 << 20 }, (_, index) => (index * index * 31) >> 7));
    registry.add('large', imageOf([good, tarOf([{ path: 'f', content: noise }])]));
    registry.add('fits', imageOf([good]));
    const name = `${registry.host}/x`;
    await assert.rejects(own.pull(`${name}:large`), { code: 'exhausted', message: /no space left on device/ });
    assert.deepEqual(readdirSync(join(small, 'store/l')), []);
    assert.equal((await own.pull(`${name}:fits`)).size, 1);
  } finally {
    await own.close();
    unmount(small);
  }
  assert.equal(existsSync(join(small, 'store')), false);
});

test('refuses device nodes where they are forbidden', async () => {
  const own = await openImageStore({
    clock: systemClock,
    root: join(directory, 'strict'),
    limits: { allowDevices: false, allowAbsoluteNames: true },
  });
  registry.add('device', imageOf([tarOf([{ path: 'dev/sda', type: 'block', deviceMajor: 8 }])]));
  registry.add('absolute', imageOf([tarOf([{ path: '/app/run', content: 'x' }])]));
  await assert.rejects(own.pull(`${registry.host}/x:device`), /has a device "dev\/sda"/);
  assert.equal((await own.pull(`${registry.host}/x:absolute`)).size, 1);
  await own.close();
});
