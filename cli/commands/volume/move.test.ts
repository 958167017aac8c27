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
  assert.match(await drain(), /services of data were removed.*`tsctl volume forget NAME h1`.*no other node/s);
  manager.put('SERVICE', { spec: { name: 'db' } });
  assert.match(await drain(), /^the availability of h1 was not changed\n.*no other node\n$/);
});
