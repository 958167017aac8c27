import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { down, execResult } from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { eventually, openOwnCluster, tolerateStalls, tsctl, waitLimitMs } from './cluster.ts';

it('a command of `stack run` runs to its end after its client is killed, and an idle shell then exits', async (t) => {
  const cluster = await openOwnCluster('lost', { hostCount: 1, managerCount: 1 });
  const directory = mkdtempSync(join(tmpdir(), 'tallship-lost-client-'));
  t.after(async () => {
    await down(cluster.lab);
    rmSync(directory, { recursive: true, force: true });
  });
  await Promise.all([
    tolerateStalls(cluster),
    pushImage(cluster.lab, { name: 'test/box:1', programs: [], command: ['sh'] }),
  ]);
  const tool = { image: cluster.image, init: true };
  writeFileSync(
    join(directory, 'compose.yaml'),
    JSON.stringify({ name: 'lost', services: { piped: tool, typed: tool } }),
  );
  // Both commands last longer than the agent waits for a client. On the terminal, the command runs in a shell that outlives it.
  const script = `
    tsctl stack run piped sh -c 'echo begun; sleep 40; echo finished' >piped </dev/null &
    until grep -q begun piped; do kill -0 $!; sleep 0.1; done; kill -KILL $!
    mkfifo keys; script -qfec 'echo $$ >pid; exec tsctl stack run typed sh' typed <keys >/dev/null &
    exec 3>keys; until grep -qs '# ' typed; do kill -0 $!; sleep 0.1; done
    echo 'echo be""gun; sleep 40; echo fini""shed' >&3
    until grep -q begun typed; do kill -0 $!; sleep 0.1; done; kill -KILL $(cat pid)`;
  const { code, stderr } = await execResult(cluster.lab, 'h1', ['sh', '-ec', `cd "$0"; ${script}`, directory], {
    timeoutMs: waitLimitMs,
  });
  assert.equal(code, 0, stderr);
  for (const name of ['lost_piped-run-1', 'lost_typed-run-1']) {
    await eventually(`${name} has completed`, async () =>
      /complete/i.test(await tsctl(cluster, ['service', 'ps', name])),
    );
    assert.match(await tsctl(cluster, ['service', 'logs', name]), /finished/);
  }
});
