import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { systemClock as clock } from '../../proto/base/index.ts';
import { getAttribute, setAttribute } from '../host/index.ts';
import { merge, openVolumeStore } from './index.ts';
import { importArchive } from './tar.ts';

test('a merge adds whole files, replaces none, follows no link, and mixes no databases', async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'ts-merge-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  const sh = (script: string): Buffer => execFileSync('sh', ['-ec', script], { cwd });
  const volumes = await openVolumeStore({ clock, root: join(cwd, 'volumes') });
  const add = (archive: Buffer): ReturnType<typeof merge> => {
    const request = { input: Readable.from([archive]), signal: t.signal, clock, requireUnused: () => undefined };
    return merge(volumes, join(cwd, 'ours'), request, false);
  };
  sh(String.raw`mkdir -p outside ours/both ours/type theirs/both theirs/link theirs/new/deep
    echo a | tee ours/same theirs/same ours/both/text theirs/type theirs/link/file theirs/new/deep/file "theirs/both/$(printf '\377')"
    echo b >theirs/both/text; ln -s ../outside ours/link; ln -s nowhere theirs/dangling; chmod 751 theirs/new`);
  const archive = sh('tar -C theirs -c .');
  const list = (): string => sh(String.raw`find . -printf '%p %s\n' | LC_ALL=C sort`).toString();
  const before = list();
  await assert.rejects(add(archive.subarray(0, 4096)), /archive/);
  assert.equal(list(), before);

  const { paths, ...counts } = await add(archive);
  assert.deepEqual([counts, paths.toSorted()], [{ added: 3, differing: 3 }, ['both/text', 'link', 'type']]);
  const seen = sh('ls outside; cat ours/both/* ours/new/deep/file; readlink ours/dangling; stat -c %a ours/new');
  assert.equal(seen.toString(), 'a\na\na\nnowhere\n751\n');
  assert.equal((await add(archive)).added, 0);

  await assert.rejects(add(sh(String.raw`printf 'SQLite format 3\0' >theirs/app.db; tar -C theirs -c .`)), /database/);
});

test(
  "an archive is extracted without another host's SELinux labels",
  { skip: process.getuid?.() !== 0 && 'needs root' },
  async (t) => {
    const cwd = mkdtempSync('/var/tmp/ts-labels-');
    t.after(() => rmSync(cwd, { recursive: true }));
    const sh = (script: string): Buffer => execFileSync('sh', ['-ec', script], { cwd });
    const label = 'security.selinux';
    sh('mkdir from to; touch from/file');
    for (const name of [label, 'user.note']) setAttribute(join(cwd, 'from/file'), name, Buffer.from('x'));
    const input = Readable.from([sh(`tar -C from -c --xattrs --xattrs-include='*' .`)]);
    await importArchive(join(cwd, 'to'), { input, signal: t.signal });
    const [note, own] = ['user.note', label].map((name) => getAttribute(join(cwd, 'to/file'), name)?.toString());
    assert.equal(note, 'x');
    assert.notEqual(own, 'x');
  },
);
