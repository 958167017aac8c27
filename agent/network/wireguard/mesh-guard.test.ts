import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { runOrThrow } from '../../host/index.ts';

/* Needs root. The guard works on the network namespace of its process, so it runs in a child. */

test('a table without an owner, as before Linux 5.12, is restored after a flush', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'ts-guard-'));
  const script = `
    import { execFileSync } from 'node:child_process';
    import { MeshGuard } from ${JSON.stringify(import.meta.resolve('./mesh-guard.ts'))};
    import { systemClock } from ${JSON.stringify(import.meta.resolve('../../../proto/base/clock.ts'))};
    const nft = (command) => execFileSync('nft', [command], { stdio: 'inherit' });
    const own = { ingressIpv4: '10.255.0.1', ingressIpv6: '' };
    const guard = new MeshGuard(${JSON.stringify(join(directory.path, 'fifo'))}, systemClock);
    try {
      nft('add table inet tallship-mesh');
      await guard.apply(own);
      nft('flush ruleset');
      await guard.apply(own);
      nft('list ruleset');
    } finally {
      guard.remove();
    }`;
  const { stdout } = await runOrThrow('unshare', ['--net', process.execPath, '--input-type=module', '--eval', script]);
  assert.match(stdout, /ct original ip daddr 10\.255\.0\.1 drop/);
});
