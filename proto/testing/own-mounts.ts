import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';

const mark = 'TALLSHIP_OWN_MOUNTS';

/*
 * crun 1.8 refuses hosts that have controllers in both cgroup trees. In a mount namespace without the second tree it works, so the
 * tests of a file run in one, and in a network of their own; what they make in both vanishes with them, whatever goes wrong.
 */
const script = `mount --make-rprivate / && ip link set lo up && { umount /sys/fs/cgroup/unified 2>/dev/null || true; } && exec "$@"`;

/** True inside such namespaces. Outside, it registers one test that reruns the whole file inside, and returns false. */
export function inOwnMounts(file: string): boolean {
  if (process.env[mark] !== undefined) return true;
  test(`in namespaces of its own: ${file.split('/').at(-1)}`, async (t) => {
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const child = spawn('unshare', ['--mount', '--net', 'sh', '-c', script, 'sh', process.execPath, '--test', file], {
      env: { ...env, [mark]: '1' },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const output: Buffer[] = [];
    child.stdout.on('data', (chunk: Buffer) => output.push(chunk));
    child.stderr.on('data', (chunk: Buffer) => output.push(chunk));
    await once(child, 'close');
    const text = Buffer.concat(output).toString();
    assert.equal(child.exitCode, 0, text);
    // Otherwise the run's summary would not list what was skipped inside.
    for (const [, name, skip] of text.matchAll(/﹣ (.*) \(.*\) # (SKIPPED: .*)/g)) await t.test(name, { skip });
  });
  return false;
}
