import assert from 'node:assert/strict';
import {
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createLog, systemClock } from '../../proto/base/index.ts';
import type { ProjectSourceInput } from '../../proto/gen/tallship/v1/ProjectSource.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import type { Container } from '../runtime/index.ts';
import { ProjectFiles } from './project-files.ts';
import { ContentStore } from './store.ts';
import { entriesOf, storeTree, type Tree } from './testing/trees.ts';

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');

describe('project files on a node (needs root)', () => {
  let root: string;
  let source: string;
  let store: ContentStore;
  let files: ProjectFiles;

  async function resolve(tree: Tree, project: ProjectSourceInput = {}, readOnly = false): Promise<string> {
    const digest = await storeTree(store, tree);
    const mounts = [{ source, readOnly, project: { key: 'shop/site', digest, ...project } }];
    const [mount] = decode('ServiceSpec', encode('ServiceSpec', { task: { container: { mounts } } })).task.container
      .mounts;
    assert.ok(mount);
    return files.resolve(mount, { nodeId: 'here', fetch: async () => undefined });
  }
  const sync = async (tree: Tree, deletions?: string[]): Promise<string> =>
    resolve(tree, { dataRoot: source, digest: await storeTree(store, tree, deletions) });
  const listing = (): string[] => readdirSync(source, { recursive: true, encoding: 'utf8' }).toSorted();

  beforeEach(async () => {
    root = mkdtempSync(join(tmpdir(), 'project-files-'));
    source = join(root, 'checkout/site');
    store = await ContentStore.open(join(root, 'content'));
    files = await ProjectFiles.open({
      stateDirectory: root,
      store,
      projectRootOf: (path) => (path.startsWith(`${root}/other/shop/`) ? `${root}/other/shop` : undefined),
      clock: systemClock,
      log: createLog({ component: 'test', level: 'fatal' }),
    });
  });
  afterEach(() => rmSync(root, { recursive: true }));

  it('mounts a data directory that an admin has moved elsewhere and linked', async () => {
    source = join(files.projectsDirectory, 'shop/site');
    for (const path of [join(root, 'disk'), join(source, '..')]) mkdirSync(path);
    writeFileSync(join(root, 'disk/rows'), 'kept');
    symlinkSync(join(root, 'disk'), source);
    assert.equal(read(await resolve({}, { dataRoot: source, seedOnly: true }), 'rows'), 'kept');
  });

  it("writes through no link of a deployer, in any node's projects directory and by any spelling", async () => {
    mkdirSync(join(root, 'host'));
    for (const stack of [`${root}//projects/shop`, `${root}/other/shop`]) {
      source = `${stack}/link`;
      mkdirSync(stack, { recursive: true });
      symlinkSync(join(root, 'host'), source);
      await sync({ planted: 'text' });
      assert.deepEqual(readdirSync(join(root, 'host')), [], stack);
      source = `${stack}/plain`;
      assert.equal(read(await sync({ own: 'text' }), 'own'), 'text');
    }
  });

  it('unpacks read-only content with modes, owners and symlinks, hidden from other users', async () => {
    const path = await resolve({ bin: '/', 'bin/run': 'text', link: '->bin/run' }, {}, true);
    for (const name of ['', 'bin', 'bin/run']) {
      const { mode, uid, gid } = statSync(join(path, name));
      assert.deepEqual([mode & 0o7777, uid, gid], [0o750, 1000, 1001]);
    }
    assert.equal(readlinkSync(join(path, 'link')), 'bin/run');
    assert.equal(statSync(join(path, '..')).mode & 0o777, 0o700);
  });

  it('unpacks large files and many small ones', async () => {
    const small = Array.from({ length: 100 }, (_, index) => [`f${index}`, String(index)] as const);
    const tree = { large: 'x'.repeat(300_000), ...Object.fromEntries(small) };
    const path = await resolve(tree, {}, true);
    assert.deepEqual(Object.fromEntries(readdirSync(path).map((name) => [name, read(path, name)])), tree);
  });

  it('binds the real path on the deploying node, except after a rollback', async () => {
    mkdirSync(source, { recursive: true });
    await files.recordOrigin('shop/site', await storeTree(store, { a: 'new' }));
    assert.equal(await resolve({ a: 'new' }, { nodeId: 'here' }, true), source);
    assert.equal(read(await resolve({ a: 'old' }, { nodeId: 'here' }, true), 'a'), 'old');
  });

  it('applies edits and keeps everything that a container wrote', async () => {
    await sync({ edited: '1', both: '1', gone: '1', kept: '1', deleted: '1', old: '/', 'old/a': '1' });
    const written = ['both', 'kept', 'added', 'own', 'old/own'];
    for (const name of written) writeFileSync(join(source, name), 'c');
    rmSync(join(source, 'deleted'));
    chownSync(join(source, 'edited'), 33, 33);
    const next = { edited: '2', both: '2', added: '2', deleted: '1' };
    const deletions = ['gone', 'kept', 'old', 'old/a', 'old/own', 'own'];
    assert.deepEqual((await files.preview(source, entriesOf(next), { deletions })).conflicts, [
      'added',
      'both',
      'kept',
    ]);
    assert.equal(read(source, 'edited'), '1');
    await sync(next, deletions);
    assert.deepEqual([read(source, 'edited'), statSync(join(source, 'edited')).uid], ['2', 33]);
    for (const name of written) assert.equal(read(source, name), 'c', name);
    for (const name of ['gone', 'deleted', 'old/a']) assert.equal(existsSync(join(source, name)), false, name);
    rmSync(join(source, 'both'));
    assert.equal(read(await sync(next), 'both'), '2');
  });

  it('tells what tasks have left in a copy from the edits after the last of them', async () => {
    await sync({ page: '1', edited: '1', settings: '1' });
    for (const name of ['job', 'settings']) writeFileSync(join(source, name), 'c');
    const endedAt = (atMs: number): Container =>
      ({
        config: { taskId: 't' },
        mounts: [{ type: 'bind', source }],
        finishedAt: new Date(atMs).toISOString(),
      }) as never;
    files.followTasks({ list: () => [endedAt(Date.now()), endedAt(0)], subscribe: () => () => undefined });
    // File timestamps advance in ticks of up to 10 ms.
    await sleep(30);
    for (const name of ['edited', 'new']) writeFileSync(join(source, name), '2');
    const checkout = { page: '1', edited: '2', new: '2', settings: 'c', job: 'c' };
    const chowned = entriesOf(checkout).map((entry) => ({ ...entry, uid: 5 }));
    assert.deepEqual(await files.leftovers(source, chowned), ['settings', 'job']);
  });

  for (const [kind, before] of Object.entries({ 'moved or restored': { settings: '1' }, forgotten: undefined })) {
    it(`sends edits, but nothing that a stale copy has left, to data that was ${kind}`, async () => {
      if (before !== undefined) await sync(before);
      const checkout = { settings: 'c', queue: '/', 'queue/job': 'c', new: '2' };
      const leftovers = ['settings', 'queue', 'queue/job'];
      const { changes = [] } = await files.preview(source, entriesOf(checkout), { leftovers });
      assert.equal(changes.filter(({ action }) => action === 'stale').length, 3);
      await resolve({}, { dataRoot: source, digest: await storeTree(store, checkout, [], leftovers) });
      assert.deepEqual(listing(), ['new', ...Object.keys(before ?? {})]);
      if (before !== undefined) assert.equal(read(source, 'settings'), '1');
      assert.equal(read(await sync({ ...checkout, settings: 'edited' }), 'settings'), 'edited');
    });
  }

  const site = { page: '1', inner: '/', 'inner/page': '2', link: '->page' };
  const untilChanged = (): Promise<void> =>
    new Promise((done) => {
      // The watchers keep no process alive.
      const alive = setTimeout(() => assert.fail('the change was not noticed'), 20_000);
      files.unchanged.subscribe(() => (clearTimeout(alive), done()));
    });
  const writes: Record<string, () => void> = {
    'a new file': () => writeFileSync(join(source, 'inner/new'), ''),
    'other content of the same size': () => writeFileSync(join(source, 'inner/page'), '3'),
    'a deleted file': () => rmSync(join(source, 'page')),
    'a renamed directory': () => renameSync(join(source, 'inner'), join(source, 'other')),
    'a file in a new directory': () => {
      mkdirSync(join(source, 'a/b'), { recursive: true });
      writeFileSync(join(source, 'a/b/c'), 'c');
    },
    'another link target': () => {
      rmSync(join(source, 'link'));
      symlinkSync('inner', join(source, 'link'));
    },
    'a replaced root': () => {
      renameSync(source, `${source}.old`);
      mkdirSync(source);
    },
  };
  for (const [what, write] of Object.entries(writes)) {
    it(`notices ${what} in a directory that was unchanged`, async () => {
      await sync(site);
      assert.ok(files.unchanged.has(source));
      write();
      await untilChanged();
      await sync(site);
      assert.ok(!files.unchanged.has(source));
    });
  }

  it('takes no owner, time, mount point or deploy for a change, and watches a directory that appears later', async () => {
    await sync(site);
    chownSync(join(source, 'page'), 5, 5);
    utimesSync(join(source, 'inner/page'), 1, 1);
    writeFileSync(join(source, 'page'), '1');
    mkdirSync(join(source, 'mount'));
    await files.unchanged.examine(source);
    await sync({ ...site, page: 'edited', added: 'new' });
    assert.ok(files.unchanged.has(source));
    writeFileSync(join(source, 'mount/row'), 'c');
    await untilChanged();
  });

  it('counts a directory as unchanged again once a write has been taken back', async () => {
    for (const nodeId of ['', 'here']) {
      await resolve({ ...site, page: nodeId }, { dataRoot: source });
      if (nodeId !== '') writeFileSync(join(source, 'page'), '1');
      await resolve(site, { nodeId, dataRoot: source });
      writeFileSync(join(source, 'row'), 'c');
      await files.unchanged.examine(source);
      assert.ok(!files.unchanged.has(source));
      rmSync(join(source, 'row'));
      await resolve(site, { nodeId, dataRoot: source });
      assert.ok(files.unchanged.has(source));
    }
  });

  it("counts the project's own stale directory as unchanged once its edits are deployed, unless it has leftovers", async () => {
    await sync(site);
    await resolve({ ...site, page: 'live' }, { nodeId: 'here', dataRoot: source });
    writeFileSync(join(source, 'page'), 'edited');
    for (const leftovers of [['page'], []]) {
      await files.recordOrigin('shop/site', await storeTree(store, { ...site, page: 'edited' }, [], leftovers));
      assert.equal(files.unchanged.has(source), leftovers.length === 0);
    }
  });

  it('counts a directory as changed if its snapshot holds back one of its files', async () => {
    await sync(site);
    await resolve({}, { dataRoot: source, digest: await storeTree(store, { ...site, page: 'c' }, [], ['page']) });
    assert.ok(!files.unchanged.has(source));
  });

  const keptBack: Record<string, readonly [Tree, Tree]> = {
    'keeps a file that the snapshot lacks': [{ page: '1', photo: '1' }, { page: '2' }],
    'lacks a database that the snapshot has': [{ page: '1' }, { page: '1', store: 'SQLite format 3\0' }],
    'has a directory where the snapshot has a file': [{ page: '/' }, { page: '1' }],
  };
  for (const [what, [first, second]] of Object.entries(keptBack)) {
    it(`counts a directory as changed if it ${what}`, async () => {
      await sync(first);
      await sync(second);
      assert.ok(!files.unchanged.has(source));
    });
  }

  it('counts a directory as changed if it was seeded with another snapshot', async () => {
    for (const page of ['1', '2']) await resolve({ page }, { dataRoot: source, seedOnly: true });
    assert.ok(!files.unchanged.has(source));
  });

  it('judges the record of an earlier release by its snapshot', async () => {
    await sync({ page: '1', photo: '1' });
    for (const deletions of [[], ['photo']]) {
      await sync({ page: '2' }, deletions);
      const { digest, base } = JSON.parse((await files.exportRecords([source]))[source] ?? '');
      await files.importRecords({ [source]: JSON.stringify({ digest, base }) });
      await files.unchanged.examine(source);
      assert.equal(files.unchanged.has(source), deletions.length > 0);
    }
  });

  it('counts a directory as unchanged again once a kept file is deleted, or is back in the project', async () => {
    const whole = { page: '2', photo: '1' };
    await sync({ ...whole, page: '1' });
    await sync({ page: '2' });
    // A deploy sends no snapshot that is equivalent to the current one.
    assert.equal((await files.preview(source, entriesOf(whole))).equivalentDigest, undefined);
    await sync(whole);
    assert.ok(files.unchanged.has(source));
    await sync({ page: '3' });
    await sync({ page: '3' }, ['photo']);
    assert.ok(files.unchanged.has(source));
  });

  it('applies an edit from the stale copy to a live bind that was restored on another node', async () => {
    await sync({ page: '1' });
    await resolve({ page: '1', other: '/' }, { nodeId: 'here', dataRoot: source });
    assert.deepEqual((await files.preview(source, entriesOf({ page: '2' }))).conflicts, ['page']);
    await resolve({}, { dataRoot: source, digest: await storeTree(store, { page: '2' }, [], []) });
    assert.equal(read(source, 'page'), '2');
  });

  it('keeps the files of a live bind when another checkout lacks them', async () => {
    const live = { page: '1', photo: 'c' };
    mkdirSync(source, { recursive: true });
    for (const [name, text] of Object.entries(live)) writeFileSync(join(source, name), text);
    await resolve(live, { nodeId: 'here', dataRoot: source });
    await sync({ ...live, sent: '1' });
    await sync({ page: '2' }, ['sent']);
    assert.deepEqual([readdirSync(source), read(source, 'page')], [['page', 'photo'], '2']);
  });

  it("keeps a container's file that was copied into the project and removed again", async () => {
    await sync({ page: '1' });
    writeFileSync(join(source, 'photo'), 'c');
    await sync({ page: '1', photo: 'c' });
    await sync({ page: '1' });
    assert.deepEqual(readdirSync(source), ['page', 'photo']);
  });

  it('does not overwrite what a container wrote before a live bind was deployed', async () => {
    const live = { page: '1', settings: 'c' };
    mkdirSync(source, { recursive: true });
    for (const [name, text] of Object.entries(live)) writeFileSync(join(source, name), text);
    await resolve(live, { nodeId: 'here', dataRoot: source });
    for (const page of ['1', '2']) {
      const checkout = { page, settings: 'default' };
      assert.deepEqual((await files.preview(source, entriesOf(checkout))).conflicts, ['settings']);
      await sync(checkout);
      assert.deepEqual([read(source, 'page'), read(source, 'settings')], [page, 'c']);
    }
  });

  it('deletes only the files that a snapshot names, also in a later deploy', async () => {
    await sync({ '.gitkeep': '', a: '1', b: '1' });
    const clean = { '.gitkeep': '' };
    const { changes, equivalentDigest } = await files.preview(source, entriesOf(clean));
    assert.deepEqual(
      changes,
      ['a', 'b'].map((path) => ({ path, action: 'keep' })),
    );
    assert.ok(equivalentDigest);
    await sync(clean);
    assert.deepEqual(listing(), ['.gitkeep', 'a', 'b']);
    await sync(clean, ['a']);
    assert.deepEqual(listing(), ['.gitkeep', 'b']);
  });

  const sqlite = 'SQLite format 3\0';
  const directories = { a: '/', 'a/b': '/', 'a/b/c': '/' };
  const databases: Record<string, readonly [Tree, Tree, Tree]> = {
    'the log of an SQLite file of any name': [
      { store: sqlite },
      {},
      { store: sqlite, 'store-wal': 'w', 'store-shm': 's' },
    ],
    'an SQLite file that nothing has written to yet': [{ store: sqlite }, {}, { store: `${sqlite}2` }],
    'a journal for a database that only the node has': [{}, { store: sqlite }, { 'store-journal': 'j' }],
    'a database that only the project has': [{}, {}, { store: sqlite, 'store-wal': 'w' }],
    'the log of an encrypted database': [{ store: 'x' }, {}, { store: 'x', 'store-wal': 'w' }],
    'a deletion of a log': [{ store: sqlite, 'store-wal': 'w' }, {}, {}],
    'a deep data directory on the node': [
      directories,
      { 'a/b/c/PG_VERSION': '16' },
      { ...directories, 'a/b/c/1': 't' },
    ],
    'a deep data directory in the project': [directories, {}, { ...directories, 'a/b/c/ibdata1': '', 'a/b/c/1': 't' }],
    "Redis's log": [{}, {}, { appendonlydir: '/', 'appendonlydir/1.aof': 'x' }],
  };
  for (const [name, [first, written, second]] of Object.entries(databases)) {
    it(`holds back ${name}, and applies other edits`, async () => {
      await sync({ page: '1', ...first });
      for (const [path, text] of Object.entries(written)) writeFileSync(join(source, path), text);
      const before = listing();
      await sync({ page: '2', ...second }, Object.keys(first));
      assert.deepEqual([listing(), read(source, 'page')], [before, '2']);
      if (first['store'] !== undefined) assert.equal(read(source, 'store'), first['store']);
    });
  }

  it('remembers that a directory is for containers to fill, whatever a later mount says', async () => {
    await resolve({ '.keep': '' }, { dataRoot: source, seedOnly: true });
    writeFileSync(join(source, 'segment-1'), 'c');
    assert.equal((await files.preview(source, entriesOf({ 'segment-2': '1' }))).isSeedOnly, true);
    await sync({ 'segment-2': '1' });
    assert.deepEqual(listing(), ['.keep', 'segment-1']);
  });

  it('takes a live file that changed in place for written, even after it was deployed', async () => {
    mkdirSync(join(source, '..'));
    for (const text of ['1', 'c']) {
      writeFileSync(source, text);
      await files.recordOrigin('shop/site', await storeTree(store, { '': text }));
      await resolve({ '': text }, { nodeId: 'here' });
      assert.equal((await files.preview(source, entriesOf({ '': '2' }))).wasWritten ?? false, text === 'c');
    }
    assert.equal(read(await sync({ '': '2' })), 'c');
  });

  it('turns files into directories and back', async () => {
    await sync({ a: '1', b: '/', 'b/c': '1' });
    const next = { a: '/', 'a/c': '2', b: '2' };
    await sync(next);
    assert.deepEqual(listing(), ['a', 'b', 'b/c']);
    const deletions = ['a', 'b', 'b/c'];
    assert.deepEqual((await files.preview(source, entriesOf(next), { deletions })).conflicts, []);
    await sync(next, deletions);
    assert.deepEqual([read(source, 'a/c'), read(source, 'b')], ['2', '2']);
  });

  it('does not follow a symlink that a container made', async () => {
    await sync({ sub: '/' });
    mkdirSync(join(root, 'outside'));
    rmSync(join(source, 'sub'), { recursive: true });
    symlinkSync(join(root, 'outside'), join(source, 'sub'));
    await sync({ sub: '/', 'sub/a': '1' });
    assert.deepEqual(readdirSync(join(root, 'outside')), []);
  });

  it('never merges a seed into existing data', async () => {
    await resolve({ a: '1' }, { dataRoot: source, seedOnly: true });
    await resolve({ a: '2', b: '2' }, { dataRoot: source, seedOnly: true });
    assert.deepEqual([readdirSync(source), read(source, 'a')], [['a'], '1']);
  });

  it('updates a writable file until a container writes to it', async () => {
    const path = await resolve({ '': '1' });
    assert.equal(read(await resolve({ '': '2' })), '2');
    writeFileSync(path, 'c');
    assert.deepEqual(await files.preview(path, entriesOf({ '': '3' })), {
      isEmpty: false,
      isModifiedFile: true,
      conflicts: [''],
      changes: [{ path: '', action: 'conflict' }],
    });
    assert.equal(read(await resolve({ '': '3' })), 'c');
  });

  it('refuses to start without files that were not sent', async () => {
    await assert.rejects(resolve({}, { digest: '', dataRoot: source }), /does not exist on this node/);
  });
});
