import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { AppError } from '../../proto/rpc/index.ts';
import { FakeEngine } from '../testing/fake-engine.ts';
import { FakeManager } from '../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../testing/run-tsctl.ts';
import { serveTunnel } from '../testing/serve-tunnel.ts';

describe('tsctl on other nodes', () => {
  let manager: FakeManager;
  let engine: FakeEngine;
  const tsctl = (line: string): Promise<Outcome> => runTsctl(line, { env: manager.env });
  const observation = {
    nodeId: 'n1',
    vtep: '10.1.0.11',
    networks: [
      {
        id: 'front',
        name: 'shop_front',
        driver: 'overlay',
        vni: 4097,
        subnets: ['10.0.1.0/24'],
        ports: ['v1'],
        remote: [],
        virtualAddresses: [{ address: '10.0.1.2', backends: ['10.0.1.3'] }],
      },
    ],
    containers: [
      {
        id: 'c1',
        name: `shop_web.1.${'a'.repeat(25)}`,
        devices: [{ name: 'eth0', networkId: 'front', mac: '02:00', up: true, addresses: ['10.0.1.3/24'] }],
      },
    ],
    publishedPorts: [{ protocol: 'tcp', hostIp: '', port: 8080, targets: ['10.0.1.3 port 80'] }],
    poorPaths: [],
    differences: ['network shop_front: 10.0.1.4 should be known at 02:01'],
  };

  before(async () => {
    engine = await FakeEngine.start({ 'GET /containers/json': [], 'GET /tallship/network': observation });
    manager = await FakeManager.start({ onTunnel: (stream) => serveTunnel(stream, { host1: engine, n1: engine }) });
    manager.put('NODE', {
      id: 'n1',
      description: { hostname: 'host1' },
      status: { state: 'READY', address: '10.1.0.11' },
    });
    manager.put('NODE', {
      id: 'n2',
      description: { hostname: 'host2' },
      status: { state: 'DOWN', address: '10.1.0.12' },
    });
    manager.put('SERVICE', {
      spec: { name: 'shop_web' },
      virtualAddresses: [{ networkId: 'front', ipv4: '10.0.1.2' }],
    });
  });
  after(async () => {
    await manager.stop();
    await engine.stop();
  });

  it('reaches the API of a node through the managers', async () => {
    for (const line of ['ps --node host1', '--node host1 ps']) {
      const { code, out, err } = await tsctl(line);
      assert.equal(code, 0, err);
      assert.match(out, /^CONTAINER ID/);
    }
    assert.equal(engine.requests.length, 2);
  });

  it('waits out an election and the reconnection of a ready node, but not for a node that is down', async (t) => {
    const notConnected = 'node is not connected; wait until it is ready';
    const refusals = [notConnected, 'the managers have no leader at the moment', notConnected];
    t.after(() => delete manager.behaviour.beforeCall);
    manager.behaviour.beforeCall = (method) => {
      const refusal = method === 'Tunnel' ? refusals.shift() : undefined;
      if (refusal !== undefined) throw new AppError('unavailable', refusal);
    };
    assert.equal((await tsctl('ps --node n2')).err, `tsctl: ${notConnected}\n`);
    const { code, err } = await tsctl('ps --node n1');
    assert.deepEqual([code, err, refusals], [0, '', []]);
  });

  it('names an unreachable node', async () => {
    const { code, err } = await tsctl('ps --node host2');
    assert.deepEqual([code, err], [4, 'tsctl: node host2 is down\n']);
  });

  it('draws the kernel state and marks drift', async () => {
    const { code, out, err } = await tsctl('network topology');
    assert.equal(code, 1, err);
    assert.match(out, /┌─ ✗ host1 10\.1\.0\.11 ─*┐/);
    assert.match(out, /│ └ shop_web\.1 10\.0\.1\.3 +│/);
    assert.match(out, /│ ports 8080\/tcp +│/);
    assert.match(
      out,
      /shop_front {2}overlay {2}VNI 4097 {2}10\.0\.1\.0\/24 {2}1 container\n {2}shop_web 10\.0\.1\.2 → shop_web\.1\n/,
    );
    assert.match(out, /✗ host1: network shop_front: 10\.0\.1\.4 should be known at 02:01/);
    assert.match(out, /✗ host2: the node is down/);
    assert.match(
      (await tsctl('network topology -o dot')).out,
      />✗ host1<[^]*>shop_front<.*>shop_web<[^]*>✗ host1: network shop_front: 10\.0\.1\.4/,
    );
  });

  it('lists and changes nodes', async () => {
    assert.match((await tsctl('node ls')).out, /n1 {2,}host1 {2,}Ready {2,}Active {2,}10\.1\.0\.11/);
    assert.equal((await tsctl('node update --availability drain --label-add zone=a host1')).code, 0);
    assert.deepEqual(manager.all('NODE')[0]?.spec, { role: 'WORKER', availability: 'DRAIN', labels: { zone: 'a' } });
    assert.equal((await tsctl('node promote host1')).out, 'host1 will become a manager\n');
    // There is nothing to force.
    assert.equal((await tsctl('node promote --force host1')).code, 2);
  });

  it('draws the current entry of a host that rejoined', async () => {
    manager.put('NODE', { id: 'n0', description: { hostname: 'host1' }, status: { state: 'DOWN' } });
    const { out } = await tsctl('network topology');
    manager.objects.delete('n0');
    assert.match(out, /host2: the node is down/);
    assert.doesNotMatch(out, /host1: the node is down/);
  });

  it('truncates the IDs of removed nodes', async () => {
    const { id } = manager.put('TASK', { serviceName: 'old', slot: 1, nodeId: 'x'.repeat(25) });
    assert.match((await tsctl('node ps')).out, /^\w+ {2,}old\.1 {2,}x{12} /m);
    assert.match((await tsctl('node ps --no-trunc')).out, / x{25} /);
    manager.objects.delete(id);
  });

  it('resubmits a demotion with --force', async () => {
    const before = manager.transactions.length;
    assert.equal((await tsctl('node demote host2')).code, 0);
    assert.equal(manager.transactions.length, before);
    assert.equal((await tsctl('node demote --force host2')).code, 0);
    assert.equal(manager.transactions.at(before)?.[0]?.force, true);
  });
});

it('shows in TLSStatus which nodes a root CA rotation has not reached', async (t) => {
  const manager = await FakeManager.start();
  t.after(() => manager.stop());
  for (const digest of ['new', 'old'])
    manager.put('NODE', {
      desiredTrustDigest: 'new',
      description: { hostname: digest, version: '1', trust: { digest } },
    });
  manager.put('NODE', { description: { hostname: 'silent' } });
  const { out } = await runTsctl('node ls --format {{.TLSStatus}}', { env: manager.env });
  assert.equal(out, 'Ready\nNeeds Rotation\nUnknown\n');
});
