import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { decode, encode } from '../../rpc/index.ts';
import { otherFilesScripts } from './other-files.ts';

interface Volumes {
  readonly image: string;
  readonly old: readonly string[];
  readonly next?: readonly string[];
  /** PostgreSQL's data directory in the old volume. */
  readonly data?: string;
  /** A script that runs first, in the directory that has the volumes `old` and `next`. */
  readonly prepare?: string;
  /** A script that runs there last, and must succeed. */
  readonly check?: string;
}

/** Carries the files over, and returns those of the new volume that come from the old one. Another mount is at `tls/certs`, and a secret at `password`. */
function carry(t: TestContext, tools: string, volumes: Volumes): string[] {
  const { image, old, next = [], data = '', prepare = '', check = '' } = volumes;
  const root = mkdtempSync(join(tmpdir(), 'tallship-files-'));
  t.after(() => rmSync(root, { recursive: true }));
  const [from, to, bin] = [join(root, 'old'), join(root, 'next'), join(root, 'bin')];
  for (const path of [from, to, bin]) mkdirSync(path);
  for (const [volume, paths] of [
    [from, old],
    [to, next],
  ] as const)
    for (const path of paths) {
      mkdirSync(dirname(join(volume, path)), { recursive: true });
      writeFileSync(join(volume, path), volume);
    }
  if (tools === 'BusyBox') execFileSync('busybox', ['--install', '-s', bin]);
  const env = { PATH: `${bin}:${process.env['PATH']}`, PGDATA: join(from, data), LANG: 'C.UTF-8' };
  const sh = (script: string, input?: Buffer): Buffer =>
    execFileSync('sh', ['-c', script], { cwd: root, env, input, stdio: 'pipe' });
  const container = { image, mounts: [{ target: `${from}/tls/certs` }], secrets: [{ target: `${from}/password` }] };
  const spec = decode('ServiceSpec', encode('ServiceSpec', { task: { container } }));
  const scripts = otherFilesScripts(spec, { from, to }) ?? assert.fail();
  sh(prepare);
  if (Number(sh(scripts.count)) > 0) sh(scripts.load, sh(scripts.dump));
  sh(check);
  const isOld = (path: string): boolean =>
    statSync(join(to, path)).isFile() && readFileSync(join(to, path), 'utf8') === from;
  return globSync(['**', '.*'], { cwd: to }).filter(isOld).toSorted();
}

for (const tools of ['GNU', 'BusyBox'])
  describe(`the other files of a database's volume, with the tools of ${tools}`, () => {
    const postgres = ['PG_VERSION', 'base/1/2', 'pg_wal/0001', 'postgresql.conf'];

    it('are carried over, and those of the server and of other mounts are not', (t) => {
      const others = [
        '-x *',
        '.hidden',
        'backup-1',
        'backup/PG_VERSION',
        'backup/base/1',
        'notes',
        'pg_dump.sql',
        'tls/key',
      ];
      const old = [...postgres, ...others, 'tls/certs/ca', 'password', 'lost+found/1'];
      assert.deepEqual(carry(t, tools, { image: 'postgres', old, next: [...postgres, 'notes'] }), others);
      assert.deepEqual(carry(t, tools, { image: 'postgres', old: postgres }), []);
      const nested = [...postgres.map((path) => `18/docker/${path}`), '18/docker/key', '18/notes', 'base/1'];
      assert.deepEqual(carry(t, tools, { image: 'postgres', old: nested, data: '18/docker' }), nested.slice(-3));
    });

    it('are found among the databases of MySQL and MongoDB', (t) => {
      const mysql = [
        'mysql/db.MAI',
        'ibdata1',
        'binlog.000001',
        'shop/db.opt',
        'shop/orders.ibd',
        'dump.sql',
        'shop/export.csv',
      ];
      assert.deepEqual(carry(t, tools, { image: 'mysql', old: mysql }), mysql.slice(-2));
      const mongo = [
        'WiredTiger',
        'index-1.wt',
        'journal/log',
        'shop/collection-2.wt',
        'dump/shop/orders.bson',
        'keyfile',
      ];
      assert.deepEqual(carry(t, tools, { image: 'mongo', old: mongo }), mongo.slice(-2));
    });

    it('include a name that is not UTF-8', (t) => {
      const name = String.raw`"$(printf 'caf\351')"`;
      const scripts = { prepare: `touch old/${name}`, check: `rm next/${name}` };
      assert.deepEqual(carry(t, tools, { image: 'postgres', old: [...postgres, 'notes'], ...scripts }), ['notes']);
    });

    it('are not moved through a link of the new volume', (t) => {
      const volumes = { image: 'postgres', old: [...postgres, 'data/key', 'key'], prepare: 'ln -s . next/data' };
      assert.throws(() => carry(t, tools, volumes), /both versions have .\/data in/);
      const both = { prepare: 'ln -s . old/data; ln -s . next/data', check: 'rm next/data' };
      assert.deepEqual(carry(t, tools, { image: 'postgres', old: [...postgres, 'key'], ...both }), ['key']);
    });

    it('never replace a file of the new server', (t) => {
      const old = ['mysql/db.MAI', 'redo/logs/ib_logfile0'];
      assert.throws(
        () => carry(t, tools, { image: 'mariadb', old, next: old }),
        /both versions have .\/redo\/logs\/ib_logfile0/,
      );
    });
  });
