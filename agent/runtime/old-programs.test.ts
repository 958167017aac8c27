import assert from 'node:assert/strict';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { skipUnless } from '../../proto/testing/requirements.ts';
import { inOwnMounts } from './testing/own-mounts.ts';
import { makeTestHost, runToEnd } from './testing/test-host.ts';

/** conmon 2.0.25 and crun 0.17, the versions of Ubuntu 22.04. */
const programs = '/var/cache/tallship-test/old/usr/bin';
const skip = skipUnless(existsSync(programs), 'run test/install-old-programs');

if (skip) test('old conmon and crun', { skip });
else if (inOwnMounts(import.meta.filename)) {
  process.env['PATH'] = `${programs}:${process.env['PATH']}`;
  const host = makeTestHost();
  const runtime = await host.open();
  after(() => host.destroy(runtime));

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

  test('a read-only bind mount cannot be written', async () => {
    const source = join(host.directory, 'source');
    mkdirSync(source);
    const mounts = [{ type: 'bind', source, target: '/data', readOnly: true }] as const;
    const { output } = await runToEnd(runtime, { command: ['sh', '-c', 'echo >/data/file'], mounts });
    assert.match(output, /Read-only file system/);
  });
}
