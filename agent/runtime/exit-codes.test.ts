import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { inOwnMounts } from './testing/own-mounts.ts';
import { makeTestHost } from './testing/test-host.ts';

/** The docker CLI derives its own exit code from these phrases. */
const failures = [
  ['no-such-program', 127, /executable file not found/],
  ['/no/such/program', 127, /executable file not found|no such file or directory/],
  ['/etc/hosts', 126, /permission denied/],
  ['/etc', 126, /permission denied|is a directory/],
] as const;

if (inOwnMounts(import.meta.filename)) {
  const host = makeTestHost();
  const runtime = await host.open();
  await runtime.create({ name: 'idle', image: 'busybox', command: ['sleep', '1000'] });
  await runtime.start('idle');
  after(() => host.destroy(runtime));

  for (const [program, exitCode, message] of failures) {
    test(`running ${program} fails with exit code ${exitCode}`, async () => {
      const { id } = await runtime.create({ name: '', image: 'busybox', command: [program] });
      await assert.rejects(runtime.start(id), message);
      assert.equal(runtime.get(id).exitCode, exitCode);
    });

    test(`an exec of ${program} fails with exit code ${exitCode}`, async () => {
      const result = await runtime.execCollect('idle', { command: [program] });
      assert.equal(result.exitCode, exitCode, result.output);
    });
  }
}
