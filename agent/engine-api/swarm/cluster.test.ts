import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it, type TestContext } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import { AppError, NotLeaderError, serve } from '../../../proto/rpc/index.ts';
import { Cluster } from './cluster.ts';

async function clusterThatThrows(t: TestContext, errorOf: () => AppError): Promise<Cluster> {
  const folder = await mkdtemp(join(tmpdir(), 'ts-swarm-'));
  const managerSocket = join(folder, 'manager.sock');
  const Get = (): never => {
    throw errorOf();
  };
  const never = (): never => assert.fail('nothing else was to be asked');
  const rest = { List: never, Watch: never, Logs: never, Tunnel: never, Snapshot: never };
  const stacks = {
    ListStackRevisions: never,
    RecordStackRevision: never,
    DeleteCheckpoints: never,
    RestoreStackRevision: never,
    SubmitDeployment: never,
    WatchDeployment: never,
  };
  const clients = { CreateCredential: never, ListCredentials: never, RevokeCredential: never, UpdateCredential: never };
  const volumes = {
    ListVolumes: never,
    ListData: never,
    ListShortfalls: never,
    PlanVolumes: never,
    PlanDeployment: never,
    ForgetVolume: never,
    AdoptVolume: never,
    MergeVolume: never,
    PlanRemoval: never,
    FinishImport: never,
    GetStackVariables: never,
    ListPreviews: never,
    UpdateStackVariables: never,
    MoveVolume: never,
    UpdateVolume: never,
  };
  const Control = {
    ...rest,
    ...stacks,
    ...clients,
    ...volumes,
    Rebalance: never,
    RotateToken: never,
    Metrics: never,
    Get: never,
    Sync: Get,
    Change: Get,
  };
  const server = await serve({ address: `unix:${managerSocket}`, services: { Control }, onError: () => undefined });
  const member = { nodeId: 'a', clusterId: 'c', role: 'manager', advertiseAddress: '10.0.0.1', managers: [] } as const;
  const cluster = new Cluster({ member: () => member, managerSocket, clock: systemClock });
  t.after(async () => {
    cluster.close();
    await server.stop(0);
    await rm(folder, { recursive: true });
  });
  return cluster;
}

it('tells a taken port from a taken name by the reason', async (t) => {
  const errors = [new AppError('portTaken', 'in use'), new AppError('nameTaken', 'port is taken')];
  const cluster = await clusterThatThrows(t, () => errors.shift() ?? assert.fail('too many calls'));
  const create = (): Promise<unknown> => cluster.change('SERVICE', 'port', { action: 'CREATE' });
  await assert.rejects(create(), { code: 'invalid', message: /InvalidArgument desc = in use$/ });
  await assert.rejects(create(), { code: 'alreadyExists', message: /service port already exists$/ });
});

it("says in Docker's words that too few managers answer", async (t) => {
  const cluster = await clusterThatThrows(t, () => new NotLeaderError('any text'));
  await assert.rejects(
    cluster.find('CLUSTER', '', { timeoutMs: 1500 }),
    /^AppError: The swarm does not have a leader\./,
  );
});
