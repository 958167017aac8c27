import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { runTsctl } from '../../cli/testing/run-tsctl.ts';
import { createControl, guardServices } from '../../manager/api/index.ts';
import type { RaftStatus } from '../../manager/raft/index.ts';
import { createMemoryStore } from '../../manager/store/index.ts';
import { serve } from '../../proto/rpc/index.ts';

test('a command that changes something says once that nodes refuse the leader, and still succeeds', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'ts-refused-'));
  t.after(() => rm(directory, { recursive: true }));
  const store = createMemoryStore();
  await store.update((tx) => {
    for (const id of ['vm2', 'vm3']) tx.create('NODE', { id, description: { hostname: id } });
  });
  const unused = (): never => assert.fail('no call needs this');
  const counters = { raftId: 1, epoch: 1, term: 1, committed: 1, applied: 1, lastIndex: 1, snapshotIndex: 1 };
  const status = (): RaftStatus => ({
    ...counters,
    role: 'leader',
    leading: true,
    leader: undefined,
    diskFull: false,
    refusal: undefined,
    members: [],
    clusterId: 'c',
  });
  const raft = { status, linearizableRead: async () => undefined };
  const Control = createControl({ store, raft, openTunnel: unused, readLogs: unused, readMetrics: unused });
  let refusing: string[] = [];
  const guards = { store, raft, leader: { isLeading: true, to: unused }, nodesAhead: () => refusing };
  const [socket, file] = [join(directory, 'manager.sock'), join(directory, 'value')];
  const server = await serve({
    address: `unix:${socket}`,
    services: guardServices({ Control }, guards),
    onError: () => undefined,
  });
  t.after(() => server.stop(0));
  await writeFile(file, 'value');
  const stderrOf = async (line: string): Promise<string> => {
    const { code, err } = await runTsctl(line, { env: { TALLSHIP_MANAGER_SOCKET: socket } });
    assert.equal(code, 0, err);
    return err;
  };
  assert.equal(await stderrOf(`secret create first ${file}`), '');
  refusing = ['vm2', 'vm3'];
  const warning = await stderrOf(`secret create second ${file}`);
  assert.match(warning, /^warning: this change may be lost.* vm2, vm3 .*`tsctl status`\n$/);
  assert.equal(await stderrOf('secret rm first second'), warning);
  assert.equal(await stderrOf('secret ls -q'), '');
});
