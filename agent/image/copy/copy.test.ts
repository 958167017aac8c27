import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { after, before, test } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import { openImageStore } from '../index.ts';
import type { CopyFilesRequest, ImageStore } from '../index.ts';
import { tarOf } from '../testing/images.ts';
import { globToPattern } from './glob.ts';
import { parseModeChange } from './mode.ts';

const directory = mkdtempSync(join(tmpdir(), 'copy-test-'));
const context = join(directory, 'context');
let store: ImageStore;
let count = 0;

before(async () => {
  store = await openImageStore({ clock: systemClock, root: join(directory, 'store') });
  const files = [
    { path: 'bin', type: 'symlink', linkPath: 'usr/bin' },
    { path: 'usr/bin/sh', content: 'shell' },
    { path: 'out', type: 'symlink', linkPath: '/../../../nowhere' },
  ] as const;
  await store.import(Readable.from([tarOf(files)]), { reference: 'base' });
  for (const path of ['a.txt', 'b.txt', 'c.md', 'dir/x', 'dir/sub/y', 'node_modules/z']) {
    mkdirSync(join(context, dirname(path)), { recursive: true });
    writeFileSync(join(context, path), path);
  }
  chmodSync(join(context, 'dir'), 0o700);
  symlinkSync('a.txt', join(context, 'link'));
  symlinkSync('/etc/hostname', join(context, 'dir/outside'));
  execFileSync('tar', ['-cJf', join(context, 'archive.tar.xz'), '-C', context, 'dir/x']);
  execFileSync('sh', ['-c', `gzip -c ${context}/a.txt > ${context}/plain.gz`]);
});

after(async () => {
  await store.close();
  rmSync(directory, { recursive: true, force: true });
});

/** Copies into a fresh container and gives its files and what they hold. */
async function copied(
  request: Partial<CopyFilesRequest> & { readonly to: string },
  check?: (path: string) => void,
): Promise<Record<string, string>> {
  const id = `copy${count++}`;
  const { path } = await store.prepareRoot(id, 'base');
  try {
    await store.copyFiles(id, { root: context, paths: [], ignore: [], ...request });
    check?.(path);
    const changes = (await store.diff(id)).map((change) => change.path);
    const files = changes.filter((name) => lstatSync(path + name).isFile());
    return Object.fromEntries(files.map((name) => [name, readFileSync(path + name, 'latin1')]));
  } finally {
    await store.removeRoot(id);
  }
}

test('puts files where COPY puts them', async () => {
  assert.deepEqual(await copied({ paths: ['a.txt'], to: '/new/name' }), { '/new/name': 'a.txt' });
  assert.deepEqual(await copied({ paths: ['/a.txt'], to: '/new/' }), { '/new/a.txt': 'a.txt' });
  assert.deepEqual(await copied({ paths: ['*.txt', 'link'], to: '/to/' }), {
    '/to/a.txt': 'a.txt',
    '/to/b.txt': 'b.txt',
    '/to/link': 'a.txt',
  });
  assert.deepEqual(await copied({ paths: ['dir'], to: '/to' }), { '/to/sub/y': 'dir/sub/y', '/to/x': 'dir/x' });
  assert.deepEqual(await copied({ paths: ['dir/sub/y'], to: '/to/', parents: true }), { '/to/dir/sub/y': 'dir/sub/y' });
  assert.deepEqual(await copied({ paths: ['./dir/./sub/y'], to: '/to/', parents: true }), { '/to/sub/y': 'dir/sub/y' });
  // As in BuildKit, the last of several files replaces the others.
  assert.deepEqual(await copied({ paths: ['*.txt'], to: '/to' }), { '/to': 'b.txt' });
});

test('follows links of the container, but never out of it', async () => {
  assert.deepEqual(await copied({ paths: ['a.txt'], to: '/bin' }), { '/usr/bin/a.txt': 'a.txt' });
  assert.deepEqual(await copied({ paths: ['a.txt'], to: '/bin/tool' }), { '/usr/bin/tool': 'a.txt' });
  const merge = join(context, 'merge');
  mkdirSync(join(merge, 'bin'), { recursive: true });
  writeFileSync(join(merge, 'bin/new'), 'n');
  assert.deepEqual(await copied({ paths: ['merge'], to: '/' }), { '/usr/bin/new': 'n' });
  rmSync(merge, { recursive: true });
  assert.deepEqual(await copied({ paths: ['a.txt'], to: '/out/x' }), { '/nowhere/x': 'a.txt' });
});

test('gives files to the ids of a container that has its own', async () => {
  const range = [{ containerId: 0, hostId: 300_000, size: 100 }];
  const { path } = await store.prepareRoot('mapped', 'base', { idMap: { uids: range, gids: range } });
  const request = { root: context, paths: ['a.txt'], ignore: [], to: '/new/', owner: { uid: 7, gid: 0 } };
  await store.copyFiles('mapped', request);
  const owners = ['new', 'new/a.txt'].map((name) => [lstatSync(join(path, name)).uid, lstatSync(join(path, name)).gid]);
  assert.deepEqual(owners, [
    [300_007, 300_000],
    [300_007, 300_000],
  ]);
  await store.removeRoot('mapped');
});

test('changes modes as chmod does', () => {
  const cases: [string, number, boolean, number | undefined][] = [
    ['644', 0o777, false, 0o644],
    ['u+x', 0o640, false, 0o740],
    ['u=rwX,go=rX', 0o600, true, 0o755],
    ['u=rwX,go=rX', 0o600, false, 0o644],
    ['g=u,o-rwx', 0o4751, false, 0o4770],
    ['+t,u+s-w', 0o777, true, 0o5577],
    ['8', 0, false, undefined],
    ['u+x,', 0, false, undefined],
  ];
  for (const [text, mode, isDirectory, expected] of cases)
    assert.equal(parseModeChange(text)?.(mode, isDirectory), expected, text);
});

test('sets owner and mode where asked', async () => {
  const request = { paths: ['dir'], to: '/to/deep', owner: { uid: 7, gid: 8 } };
  await copied(request, (path) => {
    const stats = ['to', 'to/deep', 'to/deep/x'].map((name) => lstatSync(join(path, name)));
    assert.deepEqual(
      stats.map(({ uid, gid }) => [uid, gid]),
      [
        [7, 8],
        [7, 8],
        [7, 8],
      ],
    );
    assert.equal(lstatSync(join(path, 'to/deep')).mode & 0o777, 0o755);
    assert.ok(lstatSync(join(path, 'to/deep/outside')).isSymbolicLink());
  });
  await copied({ ...request, mode: '750' }, (path) =>
    assert.equal(lstatSync(join(path, 'to/deep/x')).mode & 0o777, 0o750),
  );
});

test('leaves out what .dockerignore excludes, and takes exceptions back', async () => {
  const ignore = ['*.txt', 'dir', '!dir/sub/y', 'node_modules', 'link', '**/*.xz', '*.gz'];
  assert.deepEqual(await copied({ paths: ['.'], to: '/', ignore }), { '/c.md': 'c.md', '/dir/sub/y': 'dir/sub/y' });
  await assert.rejects(copied({ paths: ['a.txt'], to: '/', ignore }), {
    code: 'notFound',
    message: /excluded by .dockerignore/,
  });
  await assert.rejects(copied({ paths: ['../../etc/hostname'], to: '/' }), { code: 'notFound' });
});

test('unpacks archives for ADD, and only real ones', async () => {
  assert.deepEqual(await copied({ paths: ['archive.tar.xz'], to: '/to', unpack: true }), { '/to/dir/x': 'dir/x' });
  const plain = await copied({ paths: ['plain.gz', 'a.txt'], to: '/to/', unpack: true });
  assert.deepEqual(Object.keys(plain), ['/to/a.txt', '/to/plain.gz']);
  assert.deepEqual(Object.keys(await copied({ paths: ['archive.tar.xz'], to: '/to/' })), ['/to/archive.tar.xz']);
});

test('a digest of files changes with names, modes and contents, not with times', async () => {
  const digest = (paths: readonly string[], ignore: readonly string[] = []): Promise<string> =>
    store.digestFiles({ root: context, paths, ignore });
  const first = await digest(['dir']);
  writeFileSync(join(context, 'dir/x'), 'dir/x');
  assert.equal(await digest(['dir']), first);
  assert.notEqual(await digest(['dir'], ['dir/x']), first);
  chmodSync(join(context, 'dir/x'), 0o600);
  assert.notEqual(await digest(['dir']), first);
});

test('unpacks a build context', async () => {
  const target = join(directory, 'unpacked');
  mkdirSync(target);
  await store.unpackArchive(
    Readable.from([
      tarOf([
        { path: 'Dockerfile', content: 'FROM x' },
        { path: 'a/b', content: 'c' },
      ]),
    ]),
    target,
  );
  assert.deepEqual(readdirSync(target).toSorted(), ['Dockerfile', 'a']);
  await assert.rejects(
    store.unpackArchive(Readable.from([tarOf([{ path: '../x', content: 'c' }])]), target),
    /escapes the root/,
  );
});

test('reads patterns as COPY does', () => {
  const cases: [string, string, boolean][] = [
    ['*.go', 'a.go', true],
    ['*.go', 'a/b.go', false],
    ['**/*.go', 'b.go', true],
    ['**/*.go', 'a/c/b.go', true],
    ['a?c[0-9]', 'abc7', true],
    ['a[^b]', 'ab', false],
    ['a\\*b', 'a*b', true],
    ['a.b', 'axb', false],
  ];
  for (const [glob, path, matches] of cases) assert.equal(globToPattern(glob).test(path), matches, `${glob} ${path}`);
});
