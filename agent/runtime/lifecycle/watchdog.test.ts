import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { pollUntil, readTextIfReadable } from '../../host/index.ts';
import { makeTestHost } from '../testing/test-host.ts';
import { uptimeMs, writeDeadline } from './watchdog.ts';

if (inOwnMounts(import.meta.filename)) {
  test("a restart ends the previous run's watchdog, which would kill the new run", async (t) => {
    const host = makeTestHost();
    const runtime = await host.open();
    t.after(() => host.destroy(runtime));
    const leaseFile = join(host.directory, 'lease');
    writeDeadline(leaseFile, uptimeMs() + 600_000);
    const watchedPids = (): Set<string | undefined> => {
      const commands = readdirSync('/proc').map((pid) => readTextIfReadable(`/proc/${pid}/cmdline`)?.split('\0') ?? []);
      return new Set(
        commands.filter((args) => args.includes(leaseFile)).map((args) => args[args.indexOf(leaseFile) + 1]),
      );
    };
    const { id } = await runtime.create({ name: '', image: 'busybox', command: ['sleep', '1000'], leaseFile });
    await runtime.start(id);
    await runtime.restart(id, { signal: 'KILL' });
    // posix_spawn returns before the kernel has set the new process's command line.
    await pollUntil(systemClock, { periodMs: 5, timeoutMs: 10_000 }, () => watchedPids().size > 0);
    assert.deepEqual(watchedPids(), new Set([String(runtime.get(id).pid)]));
  });

  test('killAll ends every process of a container', async (t) => {
    const host = makeTestHost();
    const runtime = await host.open();
    t.after(() => host.destroy(runtime));
    // In the host's PID namespace, the end of the main process would not end its child.
    const command = ['sh', '-c', 'sleep 1000 & exec sleep 1001'];
    const { id } = await runtime.create({ name: '', image: 'busybox', command, namespaces: { pid: 'host' } });
    const { pid } = await runtime.start(id);
    const childOf = (): string => readTextIfReadable(`/proc/${pid}/task/${pid}/children`)?.trim() ?? '';
    await pollUntil(systemClock, { periodMs: 5, timeoutMs: 10_000 }, () => childOf() !== '');
    const child = childOf();
    runtime.killAll(id);
    assert.equal((await runtime.wait(id)).exitCode, 137);
    assert.equal(readTextIfReadable(`/proc/${child}/cmdline`) ?? '', '');
  });
}
