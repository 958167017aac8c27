import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import type { Mount } from '../../proto/gen/tallship/v1/Mount.ts';
import { treeBytesMax, type SyncPreview } from '../../proto/model/images/content.ts';
import { attributesOf } from '../../proto/rpc/tree-attributes.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { checkoutOf } from './checkout.ts';
import { FilePlanner, type FileFlags } from './file-planner.ts';
import type { History } from './history.ts';
import type { Snapshot } from './snapshot.ts';
import { findSources } from './sources.ts';

const nodes = ['n1', 'n2'].flatMap(
  (id) => decode('Object', encode('Object', { node: { id, description: { hostname: id } } })).node ?? [],
);
const laptop = '';

describe('planning project files', () => {
  let root: string;
  let directory: string;
  let history: History;
  let warnings: string[];
  let uploads: ReadonlyMap<string, Snapshot>;
  let lines: readonly string[];
  let flags: FileFlags;
  let onNode: SyncPreview;
  const stored = new Map<string, Snapshot>();

  function write(name: string, text = 'text', size = text.length): void {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    truncateSync(path, size);
  }

  /** Deploys one service, whose task runs on n1. */
  async function deploy(originId: string, ...volumes: string[]): Promise<Mount[]> {
    const mounts = volumes.map((text) => {
      const [source = '', target, mode] = text.split(':');
      if (target === undefined) return { target: source };
      return {
        type: 'BIND',
        source: join(directory, source),
        target,
        readOnly: mode === 'ro',
        createHostPath: true,
        project: {},
      } as const;
    });
    const spec = decode('ServiceSpec', encode('ServiceSpec', { name: 'shop_web', task: { container: { mounts } } }));
    warnings = [];
    ({ uploads, lines } = await new FilePlanner({
      flags,
      directory,
      checkout: checkoutOf(directory, join(directory, 'compose.yaml')),
      history,
      nodes,
      originId,
      sources: findSources('shop', directory, [spec]),
      projectsDirectory: '/projects',
      client: {
        preview: async () => onNode,
        compare: async () => [{ path: 'index', action: 'change' }],
        leftovers: async () => ['job'],
        attributes: async (_, digest) => attributesOf(stored.get(digest)?.manifest.entries ?? []),
      },
      warn: (message) => warnings.push(message),
    }).plan());
    for (const snapshot of uploads.values()) stored.set(snapshot.digest, snapshot);
    history = { ...history, services: [{ spec, nodeIds: ['n1'] }] };
    return spec.task.container.mounts;
  }

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'file-planner-'));
    directory = root;
    history = { services: [], copies: [] };
    onNode = { isEmpty: false, isModifiedFile: false, conflicts: [], changes: [] };
    flags = {};
  });
  afterEach(() => rmSync(root, { recursive: true }));

  it('changes a mount when its files change, and not when the deploying machine does', async () => {
    write('html/index');
    const first = await deploy('n1', 'html:/html:ro');
    assert.equal(first[0]?.project?.dataRoot, '');
    write('html/index');
    for (const from of ['n1', 'n2', laptop]) assert.deepEqual(await deploy(from, 'html:/html:ro'), first);
    write('html/index', 'edited');
    assert.notDeepEqual(await deploy('n1', 'html:/html:ro'), first);
  });

  it("sends the edits of a node's own directory only if a failover may need them", async () => {
    write('conf/app.conf');
    const digest = async (): Promise<string | undefined> =>
      (await deploy('n1', 'conf:/conf', 'data'))[0]?.project?.digest;
    const first = await digest();
    write('conf/app.conf', 'edited');
    assert.equal(await digest(), first);
    history = { ...history, failingOver: [''] };
    assert.notEqual(await digest(), first);
  });

  function clone(name: string, umask: number, text = 'text'): void {
    directory = join(root, name);
    const modes = { 'compose.yaml': 0o666, 'conf/app.conf': 0o666, 'conf/run.sh': 0o777, 'db.conf': 0o666 };
    for (const path of Object.keys(modes)) write(path, text);
    for (const [path, mode] of Object.entries({ ...modes, conf: 0o777 }))
      chmodSync(join(directory, path), mode & ~umask);
  }

  for (const from of ['n1', laptop]) {
    for (const mode of ['ro', 'rw']) {
      it(`takes another checkout with another umask as unchanged (${mode}, from ${from || 'a laptop'})`, async () => {
        const volumes = [`conf:/conf:${mode}`, `db.conf:/db.conf:${mode}`];
        clone('first', 0o022);
        const first = await deploy(from, ...volumes);
        for (const umask of [0o002, 0o000, 0o027, 0o077]) {
          clone(`umask-${umask}`, umask);
          assert.deepEqual(await deploy(from, ...volumes), first, umask.toString(8));
        }
      });
    }
  }

  it('sends a mode that the user has set, and keeps an edited file readable', async () => {
    const sentMode = async (): Promise<number | undefined> => {
      await deploy(laptop, 'db.conf:/db.conf:ro');
      return uploads.get('shop/db.conf')?.manifest.entries[0]?.mode;
    };
    clone('first', 0o022);
    for (const mode of [0o755, 0o600, 0o666, 0o400, 0o664]) {
      chmodSync(join(directory, 'db.conf'), mode);
      assert.equal(await sentMode(), mode);
    }
    clone('private', 0o077, 'edited');
    assert.equal(await sentMode(), 0o664);
    clone('first', 0o022);
    flags = { forceRecreate: true };
    assert.equal(await sentMode(), 0o644);
  });

  it('moves to another checkout on the node when the mounted one is gone or was edited', async () => {
    for (const spoil of [() => write('conf/app.conf', 'edited'), () => rmSync(directory, { recursive: true })]) {
      clone('first', 0o022);
      history = { services: [], copies: [] };
      await deploy('n1', 'conf:/conf:ro');
      spoil();
      clone('second', 0o022);
      assert.equal((await deploy('n1', 'conf:/conf:ro'))[0]?.source, join(directory, 'conf'));
    }
  });

  for (const from of ['n1', laptop]) {
    for (const seed of [undefined, '.gitkeep', 'PG_VERSION']) {
      it(`leaves a growing database alone (from ${from || 'a laptop'}, starting with ${seed ?? 'nothing'})`, async () => {
        if (seed !== undefined) write(`pgdata/${seed}`);
        const first = await deploy(from, 'pgdata:/data');
        assert.equal(first[0]?.project?.dataRoot, first[0]?.source);
        for (const size of [100, treeBytesMax + 1]) {
          write('pgdata/table', '', size);
          assert.deepEqual([await deploy(from, 'pgdata:/data'), uploads.size], [first, 0]);
        }
      });
    }
  }

  it('sends files that are added to a directory while it is still empty on the node', async () => {
    await deploy(laptop, 'plugins:/plugins');
    write('plugins/a');
    onNode = { ...onNode, isEmpty: true };
    await deploy(laptop, 'plugins:/plugins');
    assert.deepEqual([...uploads.keys()], ['shop/plugins']);
  });

  it('sends edits to the existing copy and names conflicts', async () => {
    write('site/a');
    await deploy('n1', 'site:/site');
    write('site/a', 'edited');
    onNode = { ...onNode, conflicts: ['a'] };
    const [mount] = await deploy(laptop, 'site:/site');
    assert.deepEqual([mount?.source, mount?.project?.nodeId, uploads.size], [join(directory, 'site'), '', 1]);
    assert.match(
      warnings.join('\n'),
      /conflict: site\/a changed both here and on node n1.*to use yours, copy it there/,
    );
  });

  it("marks what a stale copy has left in the project's own path, and in no other checkout", async () => {
    write('data/settings');
    await deploy('n1', 'data:/data');
    write('data/job');
    const source = join(directory, 'data');
    history = {
      ...history,
      copies: [{ source, nodeId: 'n2', projectKey: 'shop/data' }],
      stale: [{ source, nodeId: 'n1' }],
    };
    await deploy('n1', 'data:/data');
    assert.deepEqual(uploads.get('shop/data')?.manifest.leftovers, ['job']);
    await deploy(laptop, 'data:/data');
    assert.equal((uploads.get('shop/data') ?? assert.fail()).manifest.leftovers, undefined);
  });

  it('finds the data of a removed stack from another checkout', async () => {
    history = { services: [], copies: [{ source: '/srv/shop/pgdata', nodeId: 'n2', projectKey: 'shop/pgdata' }] };
    assert.equal((await deploy(laptop, 'pgdata:/data'))[0]?.source, '/srv/shop/pgdata');
  });

  it('keeps the path of data that an earlier release deployed, and sends nothing', async () => {
    const [before] = await deploy('n1', 'data:/data');
    delete before?.project;
    write('data/rows');
    const [after] = await deploy('n1', 'data:/data');
    assert.deepEqual([{ ...after, project: after?.project?.digest }, uploads.size], [{ ...before, project: '' }, 0]);
  });

  it('keeps nested directories together, and leaves out hidden files, data and .git', async () => {
    for (const name of ['app.js', 'node_modules/a', '.git/index', 'db/PG_VERSION', 'static/a']) write(name);
    const mounts = await deploy(laptop, '.:/app', 'db:/db', 'static:/static:ro', '/app/node_modules');
    assert.deepEqual(
      uploads.get('shop')?.manifest.entries.map(({ path }) => path),
      ['', 'app.js', 'node_modules', 'static', 'static/a'],
    );
    for (const { project } of mounts.slice(0, 3)) assert.equal(project?.dataRoot, '/projects/shop');
  });

  /** Continues in a second checkout on the same machine. */
  function checkOut(): void {
    directory = join(directory, 'second');
    mkdirSync(directory);
  }

  function removeStack(source: string, key: string): void {
    history = { services: [], copies: [{ source, nodeId: 'n1', projectKey: `shop/${key}` }] };
  }

  for (const from of ['n1', 'n2', laptop]) {
    for (const [name, file] of [
      ['data', 'data/README'],
      ['state.json', 'state.json'],
    ] as const) {
      it(`keeps the path of ./${name} from another checkout on ${from || 'a laptop'}, with :ro and after stack rm`, async () => {
        write(file);
        const path = (await deploy('n1', `${name}:/data`))[0]?.source ?? '';
        history = { ...history, copies: [{ source: path, nodeId: 'n1', projectKey: `shop/${name}` }] };
        checkOut();
        write(file, 'other');
        for (const isRemoved of [false, true]) {
          for (const mode of ['rw', 'ro']) {
            if (isRemoved) removeStack(path, name);
            const [mount] = await deploy(from, `${name}:/data:${mode}`);
            assert.deepEqual([mount?.source, mount?.project?.nodeId], [path, '']);
            if (mode === 'ro') assert.equal(mount?.project?.dataRoot, path);
          }
        }
      });
    }
  }

  it('reports a conflict in the written file of a removed stack', async () => {
    write('state.json');
    removeStack('/srv/state.json', 'state.json');
    onNode = { ...onNode, isModifiedFile: true, conflicts: [''] };
    assert.equal((await deploy(laptop, 'state.json:/state.json'))[0]?.source, '/srv/state.json');
    assert.match(warnings.join(), /the node keeps its version, \/srv\/state\.json/);
  });

  it('finds recorded data when the mount becomes wider or narrower', async () => {
    write('data/db/README');
    write('data/db/state.json');
    for (const path of ['data', 'data/db/sub', 'data/db/state.json']) {
      removeStack('/srv/data/db', 'data/db');
      assert.equal((await deploy(laptop, `${path}:/data`))[0]?.source, `/srv/${path}`);
    }
  });

  it('relocates only to a copy that has files, on a node', async () => {
    write('data/rows');
    const old = (await deploy('n1', 'data:/data'))[0]?.source ?? '';
    history = { ...history, copies: [{ source: old, nodeId: 'n1', projectKey: 'shop/data' }] };
    checkOut();
    flags = { relocate: ['./data'] };
    await assert.rejects(deploy('n1', 'data:/data'), /is missing or empty/);
    write('data/rows');
    await assert.rejects(deploy(laptop, 'data:/data'), /deploy on the node/);
    flags = {};
    onNode = { ...onNode, isEmpty: true, isMissing: true };
    await assert.rejects(deploy('n1', 'data:/data'), /--relocate \.\/data/);
    flags = { relocate: ['./data'] };
    const [mount] = await deploy('n1', 'data:/data');
    assert.deepEqual([mount?.source, mount?.project?.replaces], [join(directory, 'data'), [old]]);
  });

  for (const from of ['n1', laptop]) {
    it(`makes data into content again when it is relocated with :ro (from ${from || 'a laptop'})`, async () => {
      write('html/index');
      const [before] = await deploy(from, 'html:/html');
      flags = { relocate: ['html'] };
      const [mount] = await deploy(from, 'html:/html:ro');
      assert.deepEqual([mount?.project?.dataRoot, mount?.project?.replaces], ['', [before?.source]]);
    });
  }

  it('asks for the deletion of exactly the files below the named path', async () => {
    write('site/page');
    await deploy(laptop, 'site:/site');
    onNode = { ...onNode, changes: ['old/a', 'older', 'photo'].map((path) => ({ path, action: 'keep' })) };
    flags = { deleteFiles: ['./site/old'] };
    await deploy(laptop, 'site:/site');
    assert.deepEqual(uploads.get('shop/site')?.manifest.deletions, ['old/a']);
    flags = { deleteFiles: ['./sites'] };
    await assert.rejects(deploy(laptop, 'site:/site'), /no service mounts this path/);
  });

  it('lists files in the plan, five of each kind', async () => {
    for (const name of 'abcdefg') write(`html/sub/${name}`);
    await deploy(laptop, 'html:/html:ro');
    assert.deepEqual(lines, ['  * files ./html', '      add: sub/a, sub/b, sub/c, sub/d, sub/e and 2 more']);
    write('html/index');
    await deploy(laptop, 'html:/html:ro');
    assert.deepEqual(lines, ['  * files ./html', '      change: index']);
  });

  it('restarts nothing for changes that are all held back, or that an old agent would merge into a database', async () => {
    write('data/store', 'SQLite format 3\0');
    const first = await deploy(laptop, 'data:/data');
    write('data/store-wal');
    const changes = [{ path: 'store-wal', action: 'database' } as const];
    onNode = { ...onNode, changes, equivalentDigest: first[0]?.project?.digest ?? '' };
    assert.deepEqual(await deploy(laptop, 'data:/data'), first);
    assert.deepEqual(lines, ['  * files ./data on node n1', '      held back (database): store-wal']);
    onNode = { isEmpty: false, isModifiedFile: false, conflicts: [] };
    assert.deepEqual(await deploy(laptop, 'data:/data'), first);
  });

  it('keeps a live file that a container has written to when another machine deploys', async () => {
    write('state');
    await deploy('n1', 'state:/state');
    write('state', 'edited');
    onNode = { ...onNode, isModifiedFile: true };
    assert.equal((await deploy(laptop, 'state:/state'))[0]?.project?.dataRoot, join(directory, 'state'));
  });

  for (const from of ['n1', laptop]) {
    for (const exists of [true, false]) {
      it(`shares ${exists ? 'a' : 'a missing'} file in a writable directory (from ${from || 'a laptop'})`, async () => {
        if (exists) write('certs/cert.pem');
        const volumes = ['certs:/certs', 'certs/cert.pem:/cert.pem:ro'];
        const [outer, file] = await deploy(from, ...volumes);
        assert.deepEqual(
          [file?.source, file?.project?.dataRoot, file?.createHostPath],
          [`${outer?.source}/cert.pem`, outer?.source, false],
        );
        assert.equal(/cannot start until a container creates it/.test(warnings.join()), !exists);
        write('certs/cert.pem');
        assert.deepEqual(await deploy(from, ...volumes), [outer, file]);
      });
    }
  }

  it('sends a read-only file as content although the whole project is writable', async () => {
    write('nginx.conf');
    assert.equal((await deploy('n1', '.:/app', 'nginx.conf:/nginx.conf:ro'))[1]?.project?.dataRoot, '');
  });

  it('does not guess between the old and the new path of a moved project', async () => {
    const copyAt = (source: string): History['copies'][number] => ({ source, nodeId: 'n1', projectKey: 'shop/db' });
    history = { services: [], copies: [copyAt('/a/db'), copyAt('/b/db')] };
    for (const volume of ['db:/db', 'db/inner:/db'])
      await assert.rejects(deploy(laptop, volume), /\/a\/db, \/b\/db.*volume forget/);
    history = { services: [], copies: [copyAt('/a/db'), copyAt(join(directory, 'db'))] };
    await assert.rejects(
      deploy('n1', 'db:/db'),
      /several paths.* with `tsctl volume forget \/\S+ n\d` or `tsctl volume forget /,
    );
  });

  it('refuses a missing file, and announces a new directory', async () => {
    await assert.rejects(
      deploy('n1', 'nginx.conf:/etc/nginx/nginx.conf'),
      /\.\/nginx\.conf of shop_web does not exist/,
    );
    await deploy('n1', 'conf.d:/conf.d');
    assert.match(warnings.join('\n'), /\.\/conf\.d does not exist; it is created as an empty directory/);
    flags = { dataFrom: 'live' };
    await deploy('n1', 'uploads:/uploads');
    assert.match(warnings.join('\n'), /empty directory for shop_web, unless it is cloned from stack live/);
  });

  it('pins oversized content to the deploying node, and refuses it from elsewhere', async () => {
    write('media/film', '', treeBytesMax + 1);
    await assert.rejects(deploy(laptop, 'media:/media:ro'), /cannot send \.\/media: it exceeds the limit of 256 MiB/);
    const [mount] = await deploy('n1', 'media:/media:ro');
    assert.deepEqual(
      [mount?.project?.nodeId, mount?.project?.dataRoot, mount?.createHostPath],
      ['n1', mount?.source, false],
    );
  });

  it('keeps the path of a written file whose node cannot confirm the write', async () => {
    write('state.json');
    await deploy('n1', 'state.json:/state.json');
    const source = join(directory, 'state.json');
    history = { ...history, copies: [{ source, nodeId: 'n2', projectKey: 'shop/state.json' }] };
    write('state.json', 'edited');
    const [mount] = await deploy(laptop, 'state.json:/state.json');
    assert.deepEqual([mount?.source, mount?.project?.nodeId], [source, '']);
  });

  it('returns to recorded data when a read-only directory becomes writable again', async () => {
    write('uploads/index.html');
    history = { ...history, copies: [{ source: '/srv/uploads', nodeId: 'n1', projectKey: 'shop/uploads' }] };
    await deploy(laptop, 'uploads:/uploads:ro');
    const [mount] = await deploy(laptop, 'uploads:/uploads');
    assert.deepEqual([mount?.source, mount?.project?.dataRoot], ['/srv/uploads', '/srv/uploads']);
  });
});
