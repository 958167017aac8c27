import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { diskAccountType, type DiskAccount } from '../../proto/model/data/disk-account.ts';
import { FakeEngine } from '../testing/fake-engine.ts';
import { runTsctl } from '../testing/run-tsctl.ts';

/** The lines that `system df` prints below Docker's table, if the agent answers the request for its disks with `account`. */
async function diskLines(t: TestContext, account: { Disks?: DiskAccount[] }): Promise<string[]> {
  const engine = await FakeEngine.start({
    'GET /system/df': ({ query }) => (query.get('type') === diskAccountType ? account : {}),
  });
  t.after(() => engine.stop());
  const { code, out, err } = await runTsctl('system df', { env: engine.env });
  assert.deepEqual([code, err], [0, '']);
  const lines = out.trimEnd().split('\n');
  const end = lines.findIndex((line) => line.startsWith('Build Cache '));
  return lines.slice(end + 1).map((line) => line.trimEnd());
}

test('system df prints the volume pool among the parts of its file system, largest first', async (t) => {
  const Parts = [
    { Name: 'Volumes', Path: '/var/lib/tallship/volumes', Bytes: 2e9 },
    { Name: 'Pool of replicated volumes', Path: '/var/lib/tallship/volumes/.pool.img', Bytes: 12e9 },
  ];
  assert.deepEqual(await diskLines(t, { Disks: [{ MountPoint: '/', UsedBytes: 17e9, FreeBytes: 5e9, Parts }] }), [
    '',
    'File system /: 17GB used, 5GB free',
    'USED BY                     SIZE  PATH',
    'Pool of replicated volumes  12GB  /var/lib/tallship/volumes/.pool.img',
    'Volumes                     2GB   /var/lib/tallship/volumes',
    "Not Tallship's              3GB",
  ]);
});

test('system df prints no file system for an agent that is too old to report one', async (t) => {
  assert.deepEqual(await diskLines(t, {}), []);
});
