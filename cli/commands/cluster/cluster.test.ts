import assert from 'node:assert/strict';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { AppError } from '../../../proto/rpc/index.ts';
import { FakeEngine } from '../../testing/fake-engine.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../../testing/run-tsctl.ts';

describe('tsctl cluster', () => {
  let engine: FakeEngine;
  let manager: FakeManager;
  const tsctl = (line: string): Promise<Outcome> =>
    runTsctl(line, { env: { ...manager.env, ...engine.env, TALLSHIP_MANAGER_SOCKET: manager.socket } });
  const bodyOf = (request: string): unknown => JSON.parse(engine.received(request)?.body.toString() ?? '{}');

  before(async () => {
    const id: unknown = 'node-1';
    engine = await FakeEngine.start({
      'POST /swarm/init': () => id,
      'POST /swarm/join': undefined,
      'POST /swarm/leave': { Warnings: ['fewer copies'] },
      'POST /tallship/address': { AdvertiseAddr: '10.0.0.9' },
    });
    manager = await FakeManager.start();
    manager.put('CLUSTER', { workerToken: 'worker-token', managerToken: 'manager-token', rootKey: 'secret' });
    manager.put('NODE', { id: 'node-1', manager: { address: '10.0.0.1:2377', leader: true } });
  });
  after(async () => {
    await engine.stop();
    await manager.stop();
  });

  it('makes a cluster, answers with the node and says how others join', async () => {
    const { code, out, err } = await tsctl('cluster init --advertise-addr 10.0.0.1');
    assert.equal(code, 0, err);
    assert.equal(out, 'node-1\n');
    assert.match(err, /tsctl cluster join --token worker-token 10\.0\.0\.1:2377/);
    assert.equal((bodyOf('POST /swarm/init') as { AdvertiseAddr: string }).AdvertiseAddr, '10.0.0.1');
  });

  it('has made the cluster also when the manager does not say how others join', async () => {
    const env = { ...engine.env, TALLSHIP_MANAGER_SOCKET: '/nowhere' };
    const { code, out, err } = await runTsctl('cluster init', { env });
    assert.deepEqual([code, out], [0, 'node-1\n']);
    assert.match(err, /tsctl cluster token /);
  });

  it('says what protection the cluster loses when this host leaves', async () => {
    assert.deepEqual(await tsctl('cluster leave'), {
      code: 0,
      out: 'This host has left the cluster.\n',
      err: 'warning: fewer copies\n',
    });
  });

  it('recovers the cluster with this host as its only manager', async () => {
    assert.equal((await tsctl('cluster recover')).out, 'node-1\n');
    assert.deepEqual(bodyOf('POST /swarm/init'), { ForceNewCluster: true, Force: false });
    await tsctl('cluster recover --force');
    assert.deepEqual(bodyOf('POST /swarm/init'), { ForceNewCluster: true, Force: true });
  });

  it('takes addresses for such a cluster, and nothing that would be ignored', async () => {
    assert.equal((await tsctl('cluster init --force-new-cluster --advertise-addr 10.0.0.7')).code, 0);
    const { AdvertiseAddr: advertised, ListenAddr: listening } = bodyOf('POST /swarm/init') as Record<string, string>;
    // Where it listened before is not for a default to change.
    assert.deepEqual([advertised, listening], ['10.0.0.7', '']);
    for (const flag of [
      '--availability active',
      '--default-addr-pool 10.9.0.0/16',
      '--default-addr-pool-mask-length 24',
    ]) {
      const { code, err } = await tsctl(`cluster init --force-new-cluster ${flag}`);
      assert.equal(code, 2);
      assert.match(err, /'--force-new-cluster' cannot be used with option '--/);
    }
  });

  it('waits for a leader before it saves a snapshot', async () => {
    manager.behaviour.beforeCall = () => {
      delete manager.behaviour.beforeCall;
      throw new AppError('unavailable', 'the managers have no leader at the moment');
    };
    const file = join(manager.directory, 'late');
    assert.equal((await tsctl(`cluster snapshot ${file}`)).out, `${file}: 8 bytes\n`);
  });

  it('saves the state, and leaves no part of its keys when that fails', async () => {
    const file = join(manager.directory, 'saved');
    assert.equal((await tsctl(`cluster snapshot ${file}`)).out, `${file}: 8 bytes\n`);
    manager.behaviour.beforeCall = (method) => {
      if (method === 'Snapshot ended') throw new AppError('internal', 'the disk is broken');
    };
    assert.equal((await tsctl(`cluster snapshot ${file}.2`)).code, 1);
    delete manager.behaviour.beforeCall;
    const saved = await readdir(manager.directory);
    assert.deepEqual(
      saved.filter((name) => name.startsWith('saved')),
      ['saved'],
    );
  });

  it('joins by token, with the port that managers have', async () => {
    assert.equal((await tsctl('cluster join --token t 10.0.0.1')).code, 0);
    const { RemoteAddrs: addresses, JoinToken: token } = bodyOf('POST /swarm/join') as {
      RemoteAddrs: string[];
      JoinToken: string;
    };
    assert.deepEqual([addresses, token], [['10.0.0.1:2377'], 't']);
  });

  it('tells the host its new address', async () => {
    assert.equal((await tsctl('cluster move eth0')).out, "This host's address is now 10.0.0.9.\n");
    assert.deepEqual(bodyOf('POST /tallship/address'), { AdvertiseAddr: 'eth0', DataPathAddr: '' });
  });

  it('shows tokens only when asked for them', async () => {
    assert.equal((await tsctl('cluster token manager -q')).out, 'manager-token\n');
    assert.doesNotMatch((await tsctl('cluster info')).out, /token|secret/i);
  });
});
