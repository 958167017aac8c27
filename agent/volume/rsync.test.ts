import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { test, type TestContext } from 'node:test';
import type { CopyPass } from '../../proto/model/volume-move.ts';
import type { ByteStreams } from '../host/index.ts';
import { invalidate, receive, scan, send } from './rsync.ts';

type Work = (streams: ByteStreams) => Promise<void>;

const skip = process.getuid?.() !== 0 && 'needs root';
const { signal } = new AbortController();

/** Returns the number of bytes that the second has sent. */
async function pair(first: Work, second: Work): Promise<number> {
  const [forth, back] = [new PassThrough(), new PassThrough()];
  let bytes = 0;
  back.on('data', ({ length }: Buffer) => (bytes += length)).pause();
  const run = (work: Work, input: PassThrough, output: PassThrough): Promise<void> =>
    work({ input, signal, write: async (data) => void output.write(data) }).finally(() => output.end());
  await Promise.all([run(first, back, forth), run(second, forth, back)]);
  return bytes;
}

async function openCopy(
  t: TestContext,
): Promise<{ sh: (script: string) => string; copy: (pass: CopyPass) => Promise<number> }> {
  // Not in /tmp, which may be a tmpfs: there, every file counts as changed.
  const cwd = mkdtempSync('/var/tmp/tallship-rsync-');
  t.after(() => rmSync(cwd, { recursive: true }));
  const from = { root: join(cwd, 'from'), work: join(cwd, 'from-work') };
  const to = { root: join(cwd, 'to'), work: join(cwd, 'to-work') };
  for (const directory of [from, to].flatMap(Object.values)) mkdirSync(directory);
  const sh = (script: string): string => execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8' });
  const copy = async (pass: CopyPass): Promise<number> => {
    if (pass !== 'verify')
      await pair(
        (own) => scan(from, pass, own),
        (own) => invalidate(to, own),
      );
    return pair(
      (own) => send(from, own),
      (own) => receive(to, pass, own),
    );
  };
  sh('mkdir from/sub; echo one >from/row; echo one >from/sub/row');
  await copy('first');
  return { sh, copy };
}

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
