import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { runOrThrow } from '../../host/index.ts';

/* Needs root. The guard works on the network namespace of its process, so it runs in a child. */

/** Runs `steps` with a guard, and returns what they print. `freeze` stops the guard's nft. */
async function runGuard(steps: string): Promise<string> {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'ts-guard-'));
  const script = `
    import { execFileSync } from 'node:child_process';
    import { readFileSync } from 'node:fs';
    import { MeshGuard } from ${JSON.stringify(import.meta.resolve('./mesh-guard.ts'))};
    import { systemClock } from ${JSON.stringify(import.meta.resolve('../../../proto/base/clock.ts'))};
    const nft = (command) => execFileSync('nft', [command], { stdio: 'inherit' });
    const freeze = () => {
      const children = readFileSync('/proc/self/task/' + process.pid + '/children', 'utf8').match(/\\d+/g);
      for (const pid of children) process.kill(Number(pid), 'SIGSTOP');
    };
    const own = { ingressIpv4: '10.255.0.1', ingressIpv6: '' };
    const openGuard = () => new MeshGuard(${JSON.stringify(join(directory.path, 'fifo'))}, systemClock);
    const guard = openGuard();
    try {
      ${steps}
      nft('list ruleset');
    } finally {
      await guard.remove();
    }`;
  const { stdout } = await runOrThrow('unshare', ['--net', process.execPath, '--input-type=module', '--eval', script]);
  return stdout;
}

test('a table without an owner, as before Linux 5.12, is restored after a flush', async () => {
  const rules = await runGuard(`
    nft('add table inet tallship-mesh');
    await guard.apply(own);
    nft('flush ruleset');
    await guard.apply(own);`);
  assert.match(rules, /ct original ip daddr 10\.255\.0\.1 drop/);
});

test('a frozen nft is replaced, also by a later agent', async () => {
  const rules = await runGuard(`
    await guard.apply(own);
    freeze();
    await openGuard().apply({ ...own, ingressIpv4: '10.255.0.2' });`);
  assert.match(rules, /ct original ip daddr 10\.255\.0\.2 drop/);
});

for (const [name, first] of [
  ['with', ''],
  ['without', `nft('add table inet tallship-mesh');`],
])
  test(`the table of a frozen nft is removed, ${name} an owner`, async () => {
    assert.equal(await runGuard(`${first} await guard.apply(own); freeze(); await guard.remove();`), '');
  });
