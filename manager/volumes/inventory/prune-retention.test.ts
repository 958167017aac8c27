import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMemoryStore } from '../../store/index.ts';
import { retainedVolumes } from './prune-retention.ts';

function specOf(name: string, ...sources: string[]) {
  const mounts = sources.map((source) => ({ type: 'VOLUME' as const, source, target: '/data' }));
  return { name, labels: { tier: 'a.b' }, replicas: 0, task: { container: { mounts } } };
}

test('retains the volumes of services without tasks, of their rollbacks and of moves, and no others', async () => {
  const store = createMemoryStore({ now: () => 1 });
  await store.update((tx) => {
    const templates = [
      '{{.Service.Name}}-{{ .Task.Slot }}',
      'log-{{index .Service.Labels "tier"}}',
      'tmp-{{.Task.ID}}',
    ];
    tx.create('NODE', { id: 'n1' });
    tx.create('SERVICE', {
      id: 's',
      spec: specOf('db', 'data', 'left', ...templates),
      previousSpec: specOf('db', 'old'),
    });
    tx.create('REVISION', {
      id: 'shop/2',
      stack: 'shop',
      summary: { revision: 2 },
      services: [specOf('gone', 'older')],
    });
    tx.create('VOLUME_MOVE', {
      id: 'm',
      sources: ['moving'],
      anonymous: { 'x.1': { namesByTarget: { '/a': 'along' } } },
    });
    tx.create('VOLUME_MOVE', { id: 'n', sources: ['moved'], phase: 'MOVE_DONE' });
    tx.create('DEPLOYMENT', { id: 'shop/3', steps: [{ services: [specOf('new', 'next')] }] });
    tx.create('VOLUME', { id: 'rows', anonymous: { service: 'removed' } });
    const claims = [{ service: 'removed' }];
    tx.create('VOLUME', { id: 'named', database: 'DATABASE_SERVER', claims });
    tx.create('VOLUME', { id: 'other', claims });
    tx.create('VOLUME', { id: 'left', copies: [{ nodeId: 'n1', state: 'COPY_STALE', isSuperseded: true }] });
  });
  const names = 'data db-7 db-x log-a.b log-axb tmp-1 old older moving along moved left next rows named other'.split(
    ' ',
  );
  const volumes = [
    ...names.map((name) => ({ name, serviceIds: [] })),
    { name: 'anonymous', serviceIds: ['s'] },
    { name: 'orphan', serviceIds: ['removed'] },
  ];
  const retained = retainedVolumes(store.view(), 'n1', volumes);
  assert.deepEqual(Object.fromEntries(retained.map(({ name, reason }) => [name, reason])), {
    data: 'service db uses it',
    'db-7': 'service db uses it',
    'log-a.b': 'service db uses it',
    old: 'a rollback of service db needs it',
    older: 'revision 2 of stack shop needs it',
    moving: 'it is being moved',
    along: 'it is being moved',
    left: 'service db uses it',
    next: 'service new is being deployed with it',
    rows: 'it holds the database of service removed',
    named: 'it holds the database of service removed',
    anonymous: 'service db uses it',
  });
  assert.deepEqual(
    retained.flatMap(({ name, isSuperseded }) => (isSuperseded ? name : [])),
    ['left'],
  );
});
