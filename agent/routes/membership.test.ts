import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm } from 'node:fs/promises';
import type { Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { ClusterSpecInput } from '../../proto/gen/tallship/v1/ClusterSpec.ts';
import { createLog, systemClock } from '../../proto/base/index.ts';
import { createSigningRequest, issueCertificate } from '../../proto/rpc/tls/certificates.ts';
import { serve, TlsListener, type RpcServer } from '../../proto/rpc/index.ts';
import { membershipRoutes } from './membership.ts';
import { Keyring, StateEncryption } from '../encryption/index.ts';
import { makeServer } from '../engine-api/http/server.ts';
import { Router } from '../engine-api/http/router.ts';
import { Membership } from '../membership/index.ts';

interface Config {
  readonly mode: string;
  readonly advertiseAddress: string;
  readonly listenAddress: string;
  readonly init?: {
    readonly clusterId: string;
    readonly rootKey: string;
    readonly rootCertificate: string;
    readonly spec: ClusterSpecInput;
  };
}

describe('the recovery of a cluster', () => {
  let folder: string;
  let membership: Membership;
  let server: Server;
  let url: string;

  const init = async (body: object): Promise<{ status: number; text: string }> => {
    const headers = { 'content-type': 'application/json', host: 'tallship' };
    const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
    return { status: response.status, text: await response.text() };
  };
  /** The configuration that tsmanager was started with. */
  const config = async (): Promise<Config> =>
    JSON.parse(await readFile(join(folder, 'manager.json.read'), 'utf8')) as Config;

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ts-membership-'));
    await mkdir(join(folder, 'agent'));
    membership = new Membership({
      stateDirectory: folder,
      runDirectory: folder,
      managerCommand: ['/bin/sh', '-c', 'cp "$1" "$1.read"; echo ready; exec sleep 600'],
      clock: systemClock,
      log: createLog({ component: 'test', level: 'silent' }),
      onChange: async () => undefined,
    });
    const directories = { stateDirectory: folder, runDirectory: folder };
    const encryption = await StateEncryption.open({
      ...directories,
      membership,
      keyring: new Keyring(directories),
      connect: () => assert.fail('autolock is off'),
      clock: systemClock,
      log: createLog({ component: 'test', level: 'silent' }),
    });
    server = makeServer(
      new Router(membershipRoutes({ membership, encryption, clock: systemClock })),
      { warn: () => undefined },
      '1.2.3',
    );
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = server.address();
    assert.ok(typeof address === 'object' && address !== null);
    url = `http://127.0.0.1:${address.port}/swarm/init`;
  });
  after(async () => {
    server.close();
    await membership.close();
    await rm(folder, { recursive: true });
  });

  /** Another manager, which has a quorum. */
  const startOther = async ({ init: seed }: Config): Promise<RpcServer> => {
    assert.ok(seed);
    const root = { key: seed.rootKey, certificate: seed.rootCertificate };
    const { key, signingRequest } = await createSigningRequest();
    const whose = { nodeId: 'other', clusterId: seed.clusterId, role: 'manager' } as const;
    const times = { nowMs: Date.now(), lifetimeMs: 3600_000 };
    const certificate = await issueCertificate({ root, signingRequest, ...whose, ...times });
    const listener = new TlsListener({ key, certificate, root: root.certificate });
    const never = (): never => assert.fail('nothing else was to be asked');
    const others = { List: never, Change: never, Watch: never, Logs: never, Tunnel: never, Snapshot: never };
    const stacks = {
      ListStackRevisions: never,
      RecordStackRevision: never,
      DeleteCheckpoints: never,
      RestoreStackRevision: never,
      SubmitDeployment: never,
      WatchDeployment: never,
    };
    const clients = {
      CreateCredential: never,
      ListCredentials: never,
      RevokeCredential: never,
      UpdateCredential: never,
    };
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
      Sync: never,
    };
    const services = {
      Control: {
        ...others,
        ...stacks,
        ...clients,
        ...volumes,
        Rebalance: never,
        RotateToken: never,
        Metrics: never,
        Get: async () => ({ cluster: {} }),
      },
    };
    return serve({ address: '127.0.0.1:0', listener, services, onError: () => undefined });
  };

  it('accepts addresses but no settings, and splits the cluster only if forced', async () => {
    assert.equal((await init({ AdvertiseAddr: '10.0.0.1', ListenAddr: '0.0.0.0:2999', SubnetSize: 26 })).status, 200);
    const first = await config();
    assert.deepEqual(
      first.init?.spec.addressPools,
      ['10.213.0.0/16', '10.64.0.0/12', '172.16.0.0/16', '198.18.0.0/16'].map((cidr) => ({ cidr, subnetPrefix: 26 })),
    );

    const settings = { Availability: 'drain', DefaultAddrPool: ['10.9.0.0/16'], SubnetSize: 26 };
    const refused = await init({ ForceNewCluster: true, ...settings });
    assert.equal(refused.status, 400);
    assert.match(refused.text, /omit Availability, SubnetSize, DefaultAddrPool or Spec, and change them afterwards/);

    // A single manager can recover, also with the defaults that Docker's client sends.
    const usual = { ForceNewCluster: true, Availability: 'active', SubnetSize: 24 };
    assert.equal((await init({ ...usual, AdvertiseAddr: '10.0.0.2' })).status, 200);
    const { mode, advertiseAddress, listenAddress } = await config();
    assert.deepEqual([mode, advertiseAddress, listenAddress], ['recover', '10.0.0.2:2999', '0.0.0.0:2999']);

    await assert.rejects(membership.leave(false), /the last manager, .*`tsctl cluster snapshot`, then use --force/);

    const other = await startOther(first);
    await membership.learnManagers(['10.0.0.2:2999', `127.0.0.1:${other.port}`]);
    const second = await init(usual);
    assert.equal(second.status, 409);
    assert.match(second.text, /the manager at 127\.0\.0\.1:\d+ is still serving it.*tsctl cluster recover --force/);
    assert.equal((await init({ ...usual, Force: true })).status, 200);
    await other.stop();
    // It is lost now.
    assert.equal((await init(usual)).status, 200);
  });
});
