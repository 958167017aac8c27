import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { test, type TestContext } from 'node:test';
import type { CopyPass } from '../../proto/model/data/volume-move.ts';
import { getAttribute, listAttributes, setAttribute, type ByteStreams } from '../host/index.ts';
import { libc } from '../host/libc.ts';
import { copyLocally, invalidate, measureChanges, receive, scan, send } from './rsync.ts';

type Work = (streams: ByteStreams) => Promise<void>;

const skip = process.getuid?.() !== 0 && 'needs root';
const { signal } = new AbortController();

interface Traffic {
  /** What the first has sent, or 0 if the second has asked for nothing. */
  readonly bytes: number;
  /** How often the second has written after the first. */
  readonly roundTrips: number;
}

async function pair(first: Work, second: Work): Promise<Traffic> {
  const [forth, back] = [new PassThrough(), new PassThrough()];
  let bytes = 0;
  let answeredBytes = -1;
  let roundTrips = 0;
  const onAnswer = (): void => {
    if (bytes > answeredBytes) roundTrips += 1;
    answeredBytes = bytes;
  };
  forth.on('data', ({ length }: Buffer) => (bytes += length)).pause();
  back.on('data', onAnswer).pause();
  const run = (work: Work, input: PassThrough, output: PassThrough): Promise<void> =>
    work({ input, signal, write: async (data) => void output.write(data) }).finally(() => output.end());
  await Promise.all([run(first, back, forth), run(second, forth, back)]);
  return { bytes: roundTrips > 0 ? bytes : 0, roundTrips };
}

interface Copy {
  readonly cwd: string;
  sh(this: void, script: string): string;
  /** `scanning` replaces the source's scan. */
  copy(this: void, pass: CopyPass, scanning?: Work): Promise<number>;
  transfer(this: void, pass: CopyPass): Promise<Traffic>;
}

async function openCopy(t: TestContext, fill = '', isLocal = false): Promise<Copy> {
  // Not in /tmp, which may be a tmpfs: there, every file counts as changed.
  const cwd = mkdtempSync('/var/tmp/tallship-rsync-');
  t.after(() => rmSync(cwd, { recursive: true }));
  const from = { root: join(cwd, 'from'), work: join(cwd, 'from-work') };
  const to = { root: join(cwd, 'to'), work: isLocal ? from.work : join(cwd, 'to-work'), isPrivate: isLocal };
  for (const directory of [from.root, from.work, to.root, to.work]) mkdirSync(directory, { recursive: true });
  const sh = (script: string): string => execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8' });
  const transfer = (pass: CopyPass): Promise<Traffic> =>
    pair(
      (own) => send(from, own),
      (own) => receive(to, pass, own),
    );
  const copy = async (pass: CopyPass, scanning: Work = (own) => scan(from, pass, own)): Promise<number> => {
    if (pass !== 'verify') await pair(scanning, (own) => invalidate(to, own));
    if (isLocal) return Number(await copyLocally(from.root, to, pass, { signal }));
    return (await transfer(pass)).bytes;
  };
  sh('mkdir from/sub; echo one >from/row; echo one >from/sub/row');
  sh(`cd from; ${fill}`);
  await copy('first');
  return { cwd, sh, copy, transfer };
}

/** As if the files had been written long before the first scan. */
const age = ': >from-work/recent';

test('a pass after no change is skipped, but the checks are not', { skip }, async (t) => {
  const { sh, copy } = await openCopy(t);
  sh('echo bad >to/row; touch -r from/row to/row');
  await copy('checksum');
  assert.equal(sh('cat to/row'), 'one\n');
  assert.deepEqual([await copy('catchUp'), await copy('final')], [0, 0]);
  sh('rm to/sub/row');
  await assert.rejects(copy('verify'), /the copy differs/);
});

test('the last pass brings over any kind of change', { skip }, async (t) => {
  const { sh, copy } = await openCopy(t);
  for (const change of ['rm sub/row', 'chmod 700 .', 'touch -r row ../t; echo two >row; touch -r ../t row', 'rm row']) {
    sh(`cd from; ${change}`);
    assert.notEqual(await copy('final'), 0, change);
    sh('diff -r from to; test "$(stat -c%a from)" = "$(stat -c%a to)"');
  }
});

test(
  'the checksum pass reads the files that were written just before the first scan, and no others',
  { skip },
  async (t) => {
    const { sh, copy } = await openCopy(t);
    // The copy differs, and no timestamp on either side shows it.
    sh('echo bad >to/row; touch -r from/row to/row; touch -d tomorrow to-work/current');
    await copy('checksum');
    assert.equal(sh('cat to/row'), 'one\n');
    sh(age);
    assert.equal(await copy('checksum'), 0);
  },
);

test('a file that has changed on the target is copied again', { skip }, async (t) => {
  const { sh, copy } = await openCopy(t);
  sh('until touch now; [ now -nt to-work/current ]; do :; done; echo bad >to/row; touch -r from/row to/row');
  await copy('final');
  assert.equal(sh('cat to/row'), 'one\n');
});

test('the checksum pass reads everything after an incomplete pass, or an older source', { skip }, async (t) => {
  const { sh, copy } = await openCopy(t);
  const damage = `${age}; echo bad >to/row; touch -r from/row to/row`;
  sh(`${damage}; rm to-work/current`);
  await copy('checksum');
  assert.equal(sh(`cat to/row; ${damage}; touch -d tomorrow to-work/current`), 'one\n');
  await copy('checksum', async () => undefined);
  assert.equal(sh('cat to/row'), 'one\n');
});

test(
  'writes through a memory mapping are copied, also to a page that was dirty at the last scan',
  { skip },
  async (t) => {
    const { cwd, sh, copy } = await openCopy(t);
    const [readAndWrite, shared] = [3, 1];
    const file = openSync(join(cwd, 'from/row'), 'r+');
    const page = libc.func('void *mmap(void *, size_t, int, int, int, long)')(null, 4, readAndWrite, shared, file, 0);
    closeSync(file);
    t.after(() => libc.func('int munmap(void *, size_t)')(page, 4));
    const fill = libc.func('void *memset(void *, int, size_t)');
    sh(age);
    for (const [pass, letter] of [
      ['checksum', 'a'],
      ['catchUp', 'b'],
      ['final', 'c'],
    ] as const) {
      fill(page, letter.charCodeAt(0), 3);
      await copy(pass);
      assert.equal(sh('cat to/row'), `${letter.repeat(3)}\n`);
    }
  },
);

test('a later pass leaves unchanged directories out, and still makes an exact copy', { skip }, async (t) => {
  const fill = `mkdir -p many sub/a/deep sub/b other; (cd many; touch $(seq 1000)); echo a >sub/a/deep/f; echo b >sub/b/f
    echo x >linked; ln linked sub/a/link; echo y >pair; ln pair other/pair; touch '#hash' "$(printf 'odd\\n\\377')" 'sub/[x]*'`;
  const { sh, copy } = await openCopy(t, fill);
  const inPart = [
    'echo more >>row',
    'for f in ?hash odd*; do echo more >>"$f"; done',
    'mkdir -p sub/b/new/er; echo new >sub/b/new/er/f; ln -s /etc sub/b/outside',
    'mv sub/b/new sub/b/old; rm sub/b/f; mkdir sub/b/f',
    'rm -r sub/b/old; echo file >sub/b/old; chmod 700 sub/b',
  ];
  const inFull = ['mv sub/a sub/c', 'rm other/pair', 'ln row other/row', 'echo more >>"sub/[x]*"'];
  for (const change of [...inPart, ...inFull]) {
    sh(`cd from; ${change}`);
    const bytes = await copy('final');
    assert.equal(bytes < 3000, inPart.includes(change), `${change}: ${bytes} bytes`);
    assert.equal(sh('rsync -aHAXnci --delete from/ to/'), '', change);
  }
  await copy('verify');
});

test('the verification needs no round trip for each piece of the file list', { skip }, async (t) => {
  const { sh, transfer } = await openCopy(t, 'for d in $(seq 8); do mkdir $d; (cd $d; touch $(seq 1000)); done');
  const whole = await transfer('verify');
  // As for a tree whose list would take too much memory.
  sh('rm to-work/whole-list');
  const inPieces = await transfer('verify');
  assert.ok(whole.roundTrips + 3 <= inPieces.roundTrips, `${whole.roundTrips} and ${inPieces.roundTrips}`);
});

test('a local copy keeps every attribute, and follows every kind of change', { skip }, async (t) => {
  const fill = `mkdir -p sub/a sub/b; echo x >linked; ln linked sub/a/link; truncate -s 1G sparse; mkfifo pipe; ln -s /etc outside
    chown 7:8 row; chmod 4750 row; python3 -c 'import os; os.setxattr("row", "user.note", b"kept")'; touch "$(printf 'odd\\n\\377')"`;
  const { sh, copy } = await openCopy(t, fill, true);
  const differences = 'rsync -aHAXnci --exclude sparse --delete from/ to/';
  assert.equal(sh(`${differences}; stat -c '%s %b' to/sparse`), `${2 ** 30} 0\n`);
  for (const change of [
    'rm sparse',
    'touch -r sub/row ../t; echo two >sub/row; touch -r ../t sub/row',
    'for f in odd*; do echo more >>"$f"; done',
    'mkdir -p sub/b/new/er; echo new >sub/b/new/er/f',
    'rm -r sub/b/new; echo file >sub/b/new; chmod 700 sub/b',
    'mv sub/a sub/c',
    'rm sub/c/link; cp -p linked sub/c/link',
  ]) {
    sh(`cd from; ${change}`);
    await copy('final');
    assert.equal(sh(differences), '', change);
  }
  assert.equal(sh('stat -c%h to/linked'), '1\n');
});

/** Enough for several processes to share the first copy, at a depth of 2. */
const manyFiles = `mkdir -p $(seq -f 'sub/%g/deep' 32) empty; (cd sub/1; touch $(seq 1000)); echo a >sub/2/deep/f; ln -s /etc outside
  mkdir "$(printf 'odd\\n\\377')" ./-dash '#hash' '[x]*'; touch ./-dash/-f; chown 7:8 sub; chmod 2750 sub .
  python3 -c 'import os; [os.setxattr(path, "user.note", b"kept") for path in (".", "sub", "sub/3")]'
  find . -type d -exec touch -d 2001-01-01 {} +`;

test('a local copy that several processes share is exact after its first pass', { skip }, async (t) => {
  const { sh } = await openCopy(t, manyFiles, true);
  assert.equal(sh('rsync -aHAXnci --delete from/ to/; test -s from-work/parts; test -e from-work/current'), '');
});

test('a local copy of many files keeps hard links between their directories', { skip }, async (t) => {
  const { sh } = await openCopy(t, `${manyFiles}; for d in $(seq 32); do ln row sub/$d/link; done`, true);
  assert.equal(sh('stat -c%h to/row'), '33\n');
});

test('rsync completes a shared local copy at which one cp has failed', { skip }, async (t) => {
  const { cwd, sh, copy } = await openCopy(t, manyFiles, true);
  sh('rm -r to/sub/2; touch to/sub/2');
  const tree = { root: join(cwd, 'to'), work: join(cwd, 'from-work') };
  assert.equal(await copyLocally(join(cwd, 'from'), tree, 'first', { signal }), false);
  await copy('final');
  assert.equal(sh('rsync -aHAXnci --delete from/ to/'), '');
});

test('rsync completes a local copy at which cp has failed', { skip }, async (t) => {
  const { cwd, sh, copy } = await openCopy(t, '', true);
  sh('rm -r to/sub; touch to/sub');
  const tree = { root: join(cwd, 'to'), work: join(cwd, 'from-work') };
  assert.equal(await copyLocally(join(cwd, 'from'), tree, 'first', { signal }), false);
  await copy('final');
  assert.equal(sh('cat to/sub/row'), 'one\n');
});

test('the measured changes include the files of a renamed directory', { skip }, async (t) => {
  const { cwd, sh } = await openCopy(t, 'head -c 1M /dev/zero >sub/large');
  const tree = { root: join(cwd, 'from'), work: join(cwd, 'from-work') };
  assert.deepEqual(await measureChanges(tree, { signal }), { bytes: 0, inodes: 0 });
  sh('mv from/sub from/other');
  const { bytes, inodes } = await measureChanges(tree, { signal });
  assert.deepEqual([bytes > 2 ** 20, inodes], [true, 4]);
});

test('a local pass writes only the changed blocks of a large file, and copies its attributes', { skip }, async (t) => {
  const fill = 'head -c 6M /dev/urandom >sub/big; cp sub/big "#b [1]"; cp sub/big "./- b"; truncate -s 64M sparse';
  const { sh, copy } = await openCopy(t, fill, true);
  const write = (name: string, at: number): string =>
    `date +%N | dd of='${name}' bs=1 seek=${at} conv=notrunc status=none`;
  const describe = (root: string): string => sh(`cd ${root}; find . -type f -printf '%P %y %s %m %U %T@\\n' | sort`);
  for (const [change, patched] of [
    [`touch -r sub/big ../t; ${write('sub/big', 32_765)}; touch -r ../t sub/big`, '/sub/big\0'],
    [`${write('sub/big', 9e6)}; chown 7 sub/big; chmod 4710 sub/big; echo two >row`, '/sub/big\0'],
    ['truncate -s 5000001 sub/big', '/sub/big\0'],
    [['#b [1]', '- b', 'sparse'].map((name) => write(name, 5e6)).join(';'), '/- b\0/sparse\0'],
    [`ln sub/big other; ${write('other', 1)}`, ''],
    ['rm other; mv sub moved; ln -s moved sub', ''],
    [`rm sub; mkdir sub; head -c 5M /dev/urandom >sub/big`, ''],
  ] as const) {
    sh(`: >from-work/patched; cd from; ${change}`);
    assert.equal(await copy('final'), 1, change);
    sh('diff -r --no-dereference from to');
    assert.deepEqual([describe('to'), sh('sort -z from-work/patched')], [describe('from'), patched], change);
  }
  assert.ok(Number(sh('stat -c%b to/sparse')) < 1000);
});

const sparse = 'truncate -s 100M sparse; echo end >>sparse';

function kibOf({ sh }: Copy, name: string): number {
  return Number.parseInt(sh(`cmp from/${name} to/${name}; du -k to/${name}`), 10);
}

/**
 * Puts an rsync on the PATH that reports this version. The installed one does the work, but refuses the options with which an old version
 * corrupts files: a delta that is applied in place, with holes.
 */
function reportVersion(t: TestContext, version: string): void {
  const { PATH = '' } = process.env;
  const directory = mkdtempSync('/var/tmp/tallship-rsync-');
  const script = `#!/bin/sh
    case "$*" in
      --version) echo 'rsync  version ${version}  protocol version 31'; exit ;;
      *--whole-file*) ;;
      *'--inplace --sparse'*) [ ! -s "$WORK/files" ] || { echo 'these options corrupt files' >&2; exit 1; } ;;
    esac
    PATH='${PATH}' exec rsync "$@"`;
  writeFileSync(join(directory, 'rsync'), script, { mode: 0o755 });
  process.env['PATH'] = `${directory}:${PATH}`;
  t.after(() => {
    process.env['PATH'] = PATH;
    rmSync(directory, { recursive: true });
  });
}

test('the first pass keeps holes, also those of a file that becomes sparse after the scan', { skip }, async (t) => {
  assert.ok(kibOf(await openCopy(t, sparse), 'sparse') < 100);
  const { cwd, sh, copy } = await openCopy(t);
  sh('rm -r to/* to-work/*');
  await copy('first', async (streams) => {
    await scan({ root: join(cwd, 'from'), work: join(cwd, 'from-work') }, 'first', streams);
    sh('truncate -s 20M from/row from/new; echo end >>from/row');
  });
  assert.ok(Number.parseInt(sh('diff -r from to; du -sk to'), 10) < 100, sh('du -ak to'));
});

for (const version of [undefined, '3.2.7']) {
  const rsync = version === undefined ? 'the installed rsync' : `the options for rsync ${version}`;
  const open = (t: TestContext, fill?: string): Promise<Copy> => {
    if (version !== undefined) reportVersion(t, version);
    return openCopy(t, fill);
  };

  test(
    `a file that becomes sparse after a scan has its holes after the next pass, with ${rsync}`,
    { skip },
    async (t) => {
      for (const [pass, next] of [
        ['first', 'checksum'],
        ['catchUp', 'final'],
      ] as const) {
        const { cwd, sh, copy } = await (pass === 'first' ? open(t) : openCopy(t));
        sh(`${age}; touch from/new`);
        await copy(pass, async (streams) => {
          await scan({ root: join(cwd, 'from'), work: join(cwd, 'from-work') }, pass, streams);
          sh('truncate -s 20M from/row from/new; echo end >>from/row');
        });
        await copy(next);
        assert.ok(Number.parseInt(sh('diff -r from to; du -sk to'), 10) < 100, sh('du -ak to'));
      }
    },
  );

  test(`a later pass copies zeros and holes over the end of a file, with ${rsync}`, { skip }, async (t) => {
    const opened = await open(t, 'head -c 1M /dev/urandom >sub/table; echo end >>sub/table; touch -d 2001-01-01 . sub');
    const { sh, copy } = opened;
    const inode = sh('stat -c%i to/sub/table');
    sh('truncate -s -4 from/sub/table; head -c 4 /dev/zero >>from/sub/table');
    assert.ok((await copy('final')) < 20_000, 'only the change is sent');
    assert.equal(
      sh('cmp from/sub/table to/sub/table; stat -c%i to/sub/table'),
      inode,
      'a dense file is written in place',
    );
    sh('truncate -s 8K from/sub/table; truncate -s 1M from/sub/table');
    await copy('final');
    assert.ok(kibOf(opened, 'sub/table') < 100);
    if (version !== undefined) assert.notEqual(sh('stat -c%i to/sub/table'), inode, 'a sparse file is replaced');
    await copy('verify');
    sh(`cd from; ${sparse}`);
    await copy('final');
    assert.ok(kibOf(opened, 'sparse') < 100);
  });
}

test('a local pass copies zeros over the end of a file', { skip }, async (t) => {
  const { sh, copy } = await openCopy(t, '', true);
  sh('truncate -s 1 from/row; truncate -s 4 from/row');
  await copy('final');
  assert.equal(sh('cat to/row'), 'o\0\0\0');
});

/** Without SELinux, a label is an ordinary attribute. One that has kept its value shows that rsync attempted nothing that SELinux refuses. */
const label = 'security.selinux';
/** An ACL in the kernel's format, which lets user 1000 read. */
const acl = Buffer.from(
  '0200000001000600ffffffff02000400e803000004000400ffffffff10000400ffffffff20000400ffffffff',
  'hex',
);

for (const isLocal of [false, true])
  test(`a ${isLocal ? 'local' : 'remote'} copy brings every attribute except SELinux labels`, { skip }, async (t) => {
    const { cwd, sh, copy } = await openCopy(t, '', isLocal);
    const attributesOf = (path: string): Record<string, string | undefined> => {
      const file = join(cwd, path);
      return Object.fromEntries(listAttributes(file).map((name) => [name, getAttribute(file, name)?.toString('hex')]));
    };
    const set = (path: string, name: string, value: string | Buffer): void =>
      setAttribute(join(cwd, path), name, Buffer.from(value));
    for (const path of ['to', 'to/row', 'to/sub', 'to/sub/row']) set(path, label, 'target');
    set('to/row', 'user.stale', 'x');
    set('from/sub/row', label, 'source');
    for (const name of ['user.short', `user.a/${label}`, 'user.a/system.b']) set('from/row', name, 'x');
    set('from/row', 'user.long', 'x'.repeat(100));
    set('from/row', 'system.posix_acl_access', acl);
    set('from/sub', 'system.posix_acl_default', acl);
    sh('echo more >>from/row; setcap cap_net_bind_service=ep from/row');
    assert.equal(Object.keys(attributesOf('from/row')).length, 6);

    await copy('final');
    for (const path of ['', 'row', 'sub', 'sub/row']) {
      const expected = { ...attributesOf(`from/${path}`), [label]: Buffer.from('target').toString('hex') };
      assert.deepEqual(attributesOf(`to/${path}`), expected, path);
    }
    if (isLocal) return;
    await copy('verify');
    set('to/row', 'user.short', 'y');
    await assert.rejects(copy('verify'), /the copy differs/);
  });
