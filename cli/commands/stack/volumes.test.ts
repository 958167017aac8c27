import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keptLabel } from '../../../proto/model/replication-steps.ts';
import { stackLabel } from '../../../proto/model/stack.ts';
import { FakeEngine } from '../../testing/fake-engine.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl } from '../../testing/run-tsctl.ts';
import { serveTunnel } from '../../testing/serve-tunnel.ts';

test('stack rm --volumes leaves the volumes that a failover or a restore has set aside', async (t) => {
  const labels = { [stackLabel]: 'shop' };
  const volumes = new Map<string, object>([
    ['shop_db', labels],
    ['shop_db-diverged', { ...labels, [keptLabel]: 'shop_db' }],
  ]);
  const deletions = [...volumes.keys()].map((name) => [
    `DELETE /volumes/${name}`,
    () => ({ ok: volumes.delete(name) }),
  ]);
  const engine = await FakeEngine.start({
    'GET /volumes': { Volumes: [...volumes].map(([name, own]) => ({ Name: name, Labels: own })) },
    ...Object.fromEntries(deletions),
  });
  const manager = await FakeManager.start({
    onTunnel: (stream) => serveTunnel(stream, { n1: engine }),
    methods: {
      ListVolumes: async () => ({
        copies: [...volumes.keys()].map((source) => ({ source, nodeId: 'n1', hostname: 'h1' })),
      }),
    },
  });
  t.after(() => Promise.all([manager.stop(), engine.stop()]));
  manager.put('NODE', { id: 'n1', description: { hostname: 'h1' }, status: { state: 'READY' } });
  const { code, err } = await runTsctl('stack rm --volumes shop', { env: manager.env, cwd: manager.directory });
  assert.deepEqual([code, [...volumes.keys()]], [0, ['shop_db-diverged']], err);
  assert.match(err, /not deleting volume shop_db-diverged on h1: .*`tsctl --node h1 volume rm shop_db-diverged`/);
});

test('stack rm --volumes removes the service of a volume that a deploy creates at the same time', async (t) => {
  const labels = { [stackLabel]: 'shop' };
  const engine = await FakeEngine.start({ 'GET /volumes': { Volumes: [{ Name: 'shop_db', Labels: labels }] } });
  let isDeployed = false;
  const manager: FakeManager = await FakeManager.start({
    onTunnel: (stream) => serveTunnel(stream, { n1: engine }),
    methods: {
      async ListVolumes() {
        if (isDeployed) return { copies: [] };
        isDeployed = true;
        manager.put('SERVICE', { id: 's', spec: { name: 'shop_db', labels } });
        return { copies: [{ source: 'shop_db', nodeId: 'n1', hostname: 'h1' }] };
      },
    },
  });
  t.after(() => Promise.all([manager.stop(), engine.stop()]));
  manager.put('NODE', { id: 'n1', description: { hostname: 'h1' }, status: { state: 'READY' } });
  const { out } = await runTsctl('stack rm --volumes shop', { env: manager.env, cwd: manager.directory });
  assert.match(out, /^removed service shop_db\n/);
});

test('stack rm --volumes names standbys and nodes that are down before it asks', async (t) => {
  const engine = await FakeEngine.start({
    'GET /volumes': { Volumes: [{ Name: 'shop_db', Labels: { [stackLabel]: 'shop' } }] },
  });
  const copies = [
    { source: 'shop_db', nodeId: 'n1', hostname: 'h1', protection: { standbys: [{ hostname: 'h2' }] } },
    { source: 'shop_files', nodeId: 'n2', hostname: 'h2' },
  ];
  const manager = await FakeManager.start({
    onTunnel: (stream) => serveTunnel(stream, { n1: engine }),
    methods: { ListVolumes: async () => ({ copies }) },
  });
  t.after(() => Promise.all([manager.stop(), engine.stop()]));
  manager.put('NODE', { id: 'n1', description: { hostname: 'h1' }, status: { state: 'READY' } });
  manager.put('NODE', { id: 'n2', description: { hostname: 'h2' }, status: { state: 'DOWN' } });
  const options = { env: manager.env, cwd: manager.directory, interactive: true, stdin: 'n\n' };
  const { err } = await runTsctl('stack rm --volumes shop', options);
  assert.match(err, /deleting volume shop_db on h1 and its standby on h2\n/);
  assert.match(err, /h2 is down; .* shop_files on h2 will not be deleted\n.*Continue\?[^]*nothing was removed/);
});
