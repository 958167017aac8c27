import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { NotLeaderError, serve } from '../../../proto/rpc/index.ts';
import { Cluster } from './cluster.ts';

it("says in Docker's words that too few managers answer", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'ts-swarm-'));
  const managerSocket = join(folder, 'manager.sock');
  const Get = (): never => {
    throw new NotLeaderError('the managers have no leader at the moment; try again');
  };
  const never = (): never => assert.fail('nothing else was to be asked');
  const rest = { List: never, Change: never, Watch: never, Logs: never, Tunnel: never, Snapshot: never };
  const stacks = { ListStackRevisions: never, RecordStackRevision: never, RestoreStackRevision: never };
  const clients = { CreateCredential: never, ListCredentials: never, RevokeCredential: never };
  const volumes = {
    ListVolumes: never,
    PlanVolumes: never,
    ForgetVolume: never,
    AdoptVolume: never,
    MoveVolume: never,
  };
  const Control = {
    ...rest,
    ...stacks,
    ...clients,
    ...volumes,
    Rebalance: never,
    RotateToken: never,
    Metrics: never,
    Get,
  };
  const server = await serve({ address: `unix:${managerSocket}`, services: { Control }, onError: () => undefined });
  const member = { nodeId: 'a', clusterId: 'c', role: 'manager', advertiseAddress: '10.0.0.1', managers: [] } as const;
  const cluster = new Cluster({ member: () => member, managerSocket });
  t.after(async () => {
    cluster.close();
    await server.stop(0);
    await rm(folder, { recursive: true });
  });
  await assert.rejects(
    cluster.find('CLUSTER', '', { timeoutMs: 1500 }),
    /^AppError: The swarm does not have a leader\./,
  );
});
