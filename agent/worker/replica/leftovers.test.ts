import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import { pollUntil } from '../../host/index.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { followLeftovers, showLeftovers } from './leftovers.ts';
import { data, makeHost, skip, type TestNode } from './testing/test-node.ts';

async function leave({ stateDirectory, volumes }: TestNode): Promise<void> {
  const runtime = { list: () => [], remove: async () => undefined };
  const options = { stateDirectory, volumes, runtime, clock: systemClock, log: console };
  followLeftovers(options);
  await showLeftovers(options);
}

if (skip !== false || inOwnMounts(import.meta.filename)) {
  test('after a leave, snapshots go with a volume, unless a leader has taken them over again', { skip }, async (t) => {
    const [owner, standby, rejoined] = [
      await makeHost(t).start(),
      await makeHost(t).start(),
      await makeHost(t).start(),
    ];
    await owner.create();
    owner.sh('echo one >row');
    await owner.snapshot('s1');
    for (const node of [standby, rejoined]) await owner.send(node, 's1');
    for (const node of [owner, standby, rejoined]) await leave(node);
    const kept = 'data-standby-s1';
    assert.deepEqual([standby.sh('cat row', kept), owner.volumes.find(kept)], ['one\n', undefined]);
    assert.deepEqual((await standby.state())?.snapshots, ['s1']);
    await rejoined.run({ type: 'prune', volume: data, keep: ['s1'] });
    await rejoined.volumes.remove(kept);
    for (const [node, name] of [
      [standby, kept],
      [owner, 'data'],
    ] as const) {
      await node.volumes.remove(name);
      const isGone = (): boolean => node.volumes.driver.list(node.volumes.pool?.snapshotRoot ?? '').length === 0;
      assert.ok(await pollUntil(systemClock, { periodMs: 20, timeoutMs: 20_000 }, isGone));
    }
    assert.deepEqual((await rejoined.state())?.snapshots, ['s1']);
  });
}
