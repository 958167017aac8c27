import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError } from '../../../proto/rpc/error.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl } from '../../testing/run-tsctl.ts';

test('a drain that cannot move some data offers to forget it only if its services were removed', async (t) => {
  const copies = [{ source: 'data', nodeId: 'n1', hostname: 'h1', status: 'active', services: ['db'] }];
  const manager = await FakeManager.start({
    methods: {
      ListVolumes: async () => ({ copies }),
      MoveVolume: () => Promise.reject(new AppError('failedPrecondition', 'there is no other node')),
    },
  });
  t.after(() => manager.stop());
  manager.put('NODE', { id: 'n1', description: { hostname: 'h1' } });
  const drain = async (): Promise<string> =>
    (await runTsctl('node update --availability drain --move-volumes h1', { env: manager.env })).err;
  assert.match(await drain(), /services of data were removed.*`tsctl volume forget data h1`.*no other node/s);
  manager.put('SERVICE', { spec: { name: 'db' } });
  assert.match(await drain(), /^the availability of h1 was not changed\n.*no other node\n$/);
});

test('a drain that is interrupted while it moves a replicated volume says that the node is not drained', async (t) => {
  const protection = { labels: { 'tallship.copies': '2' } };
  const copies = [{ source: 'data', nodeId: 'n1', status: 'active', services: ['db'], protection }];
  const interrupt = new AbortController();
  const manager = await FakeManager.start({
    methods: {
      ListVolumes: async () => ({ copies }),
      async MoveVolume() {
        interrupt.abort();
        return { id: 'm1', phase: 'copying' };
      },
    },
  });
  t.after(() => manager.stop());
  manager.put('NODE', { id: 'n1', description: { hostname: 'h1' }, status: { state: 'READY' } });
  const { err } = await runTsctl('node update --availability drain h1', { env: manager.env, signal: interrupt.signal });
  assert.match(err, /the availability of h1 was not changed/);
});
