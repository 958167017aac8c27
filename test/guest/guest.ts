import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { addAbortListener, once } from 'node:events';
import { copyFileSync, existsSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { skipUnless } from '../../proto/testing/requirements.ts';

const kernel = '/var/cache/tallship-test/guest';
const libraries = join(kernel, 'usr/lib/x86_64-linux-gnu');

export const skip = skipUnless(existsSync(kernel), 'the guest kernel is missing: run test/guest/install-kernel');

const limitMs = 400_000;

const quote = (word: string): string => `'${word.replaceAll("'", String.raw`'\''`)}'`;

/** Runs Node with these arguments in a fresh User-Mode Linux guest, with cgroup v2 and default sysctls. Returns its output. */
export async function runInGuest(args: readonly string[], signal: AbortSignal): Promise<string> {
  using work = mkdtempDisposableSync(join(tmpdir(), 'ts-guest-'));
  const file = (name: string): string => join(work.path, name);
  const read = (name: string): string => (existsSync(file(name)) ? readFileSync(file(name), 'utf8') : '');
  const command = [process.execPath, ...args].map(quote).join(' ');
  const root = quote(resolve(import.meta.dirname, '../..'));
  // conmon needs a writable /tmp, which may hide the checkout until that is mounted again.
  const prepare = `cd ${root} && mount -t tmpfs tmpfs /tmp && mkdir -p ${root} && mount -c --bind . ${root} && cd ${root}`;
  // Stripping the types of each test file again would take several seconds here.
  const cache = quote(process.env['NODE_COMPILE_CACHE'] || work.path);
  const shareCache = `mkdir /run/cache && mount -t hostfs -o ${cache} hostfs /run/cache`;
  writeFileSync(file('script'), `${shareCache} && ${prepare} && NODE_COMPILE_CACHE=/run/cache ${command}\n`);
  // The kernel's command line cannot hold every path that a checkout may have.
  copyFileSync(join(import.meta.dirname, 'init'), file('init'));
  const guest = spawn(
    join(kernel, 'usr/bin/linux.uml'),
    [
      ...'mem=1536M seccomp=auto rootfstype=hostfs ro quiet con=null con0=null,fd:1'.split(' '),
      `uml_dir=${work.path}`,
      `init=${file('init')}`,
      `WORK=${work.path}`,
      `KERNEL=${kernel}`,
    ],
    // The kernel signals its whole process group when it halts.
    { cwd: libraries, env: { LD_LIBRARY_PATH: libraries }, detached: true, stdio: ['ignore', 'pipe', 'pipe'] },
  );
  const limit = AbortSignal.timeout(limitMs);
  // A stalled kernel ignores SIGTERM, and each process of the guest is also one of the host.
  using _kill = addAbortListener(AbortSignal.any([signal, limit]), () => process.kill(-Number(guest.pid), 'SIGKILL'));
  const [stdout, stderr] = await Promise.all([text(guest.stdout), text(guest.stderr), once(guest, 'close')]);
  const report = `${read('output')}\nconsole:\n${stdout}${stderr}`;
  if (limit.aborted)
    throw new DOMException(`the guest did not halt within ${limitMs / 1000} s:\n${report}`, 'TimeoutError');
  assert.equal(read('status'), '0\n', report);
  return read('output');
}
