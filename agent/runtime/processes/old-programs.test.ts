import assert from 'node:assert/strict';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { skipUnless } from '../../../proto/testing/requirements.ts';
import { mount, mountFlags, unmount } from '../../host/index.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { makeTestHost, runToEnd } from '../testing/test-host.ts';

/** conmon 2.0.25 and crun 0.17, the versions of Ubuntu 22.04. */
const programs = '/var/cache/tallship-test/old/usr/bin';
const skip = skipUnless(existsSync(programs), 'run test/install-old-programs');

if (!skip && inOwnMounts(import.meta.filename)) {
  process.env['PATH'] = `${programs}:${process.env['PATH']}`;
  const host = makeTestHost();
  const runtime = await host.open();
  after(() => host.destroy(runtime));

  test('a mount that must be recursively read-only is refused', async () => {
    const mounts = [{ type: 'bind', source: programs, target: '/host', readOnly: true, forceRecursive: true }] as const;
    await assert.rejects(runtime.create({ name: '', image: 'busybox', mounts }), /ReadOnlyForceRecursive needs/);
  });

  test('an exec, as health checks use it, reports its exit code', async () => {
    assert.match(host.complaints.join(), /crun 0\.17/);
    const { id } = await runtime.create({ name: '', image: 'busybox', command: ['sleep', '1000'] });
    await runtime.start(id);
    for (const code of [0, 7])
      assert.equal((await runtime.execCollect(id, { command: ['sh', '-c', `exit ${code}`] })).exitCode, code);
  });

  test('a container starts a second time', async () => {
    const { container } = await runToEnd(runtime, { command: ['sh', '-c', 'exit 3'] });
    await runtime.start(container.id);
    await runtime.wait(container.id);
    assert.equal(runtime.get(container.id).exitCode, 3);
  });

  test("a monitoring container starts with the host's system directories read-only", async () => {
    const mounts = Object.entries({ '/': '/rootfs', '/sys': '/sys', '/run': '/run' }).map(
      ([source, target]) => ({ type: 'bind', source, target, readOnly: true }) as const,
    );
    const { output } = await runToEnd(runtime, { command: ['sh', '-c', 'grep " /rootfs/proc " /proc/mounts'], mounts });
    assert.match(output, / proc ro,.*\n$/);
  });

  test('a read-only bind mount covers the file systems below it, but not a writable mount inside', async (t) => {
    const source = join(host.directory, 'source');
    for (const name of ['disk', 'disk/inner', 'scratch', 'scratch/hidden']) {
      mkdirSync(join(source, name), { recursive: true });
      mount('tmpfs', join(source, name), 'tmpfs', mountFlags.noExec);
    }
    t.after(() => ['disk', 'scratch'].forEach((name) => unmount(join(source, name), { lazy: true })));
    const mounts = [
      { type: 'tmpfs', target: '/data/scratch' },
      { type: 'bind', source, target: '/data', readOnly: true },
    ] as const;
    const script = `for name in . disk disk/inner scratch; do { echo >/data/$name/file && echo written; } 2>&1; done
      ls /data/scratch; grep ' /data/disk ' /proc/mounts`;
    const { output } = await runToEnd(runtime, { command: ['sh', '-c', script], mounts });
    assert.match(output, /^(.*Read-only file system\n){3}written\nfile\n(.*\n)*.* ro,noexec.*\n$/);
  });
}
if (skip) test('old conmon and crun', { skip });
