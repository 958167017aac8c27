import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { systemClock as clock } from '../../../proto/base/index.ts';
import type { Image } from '../../image/index.ts';
import { openVolumeStore } from '../../volume/index.ts';
import { Marker } from '../move/marker.ts';
import { PruneGuard, type PruneGuardOptions } from './prune-guard.ts';

const { signal } = new AbortController();
const noQuorum = (): Promise<never> => Promise.reject(new Error('no quorum'));
const inventory = {
  entries: [],
  anonymousSlots: ['s.1'],
  formerNodeIds: [],
  canMove: true,
  projectsDirectory: '',
  checkpoints: [],
  unguardedCheckpoints: [],
};
const images = [
  { id: 'built', repoTags: ['built'], repoDigests: [] },
  { id: 'pulled', repoTags: ['pulled'], repoDigests: ['pulled@sha256:0'] },
  { id: 'dangling', repoTags: [], repoDigests: [] },
] as unknown as Image[];

async function openHost(t: TestContext) {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'ts-prune-'));
  t.after(() => rmSync(stateDirectory, { recursive: true }));
  const volumes = await openVolumeStore({ clock, root: join(stateDirectory, 'volumes') });
  for (const name of ['anonymous', 'anonymous-task', 'named', 'named-task']) {
    await volumes.ensure({ name, anonymous: name.startsWith('anonymous'), driver: '', driverOptions: {}, labels: {} });
    if (name.endsWith('task')) await volumes.markUsedByTask(name);
  }
  const guard = (options: Partial<PruneGuardOptions>): PruneGuard =>
    new PruneGuard({
      stateDirectory,
      volumes,
      images: { list: () => images, resolve: (reference) => images.find(({ id }) => id === reference) },
      retainedImages: noQuorum,
      retainedVolumes: noQuorum,
      isMember: () => true,
      storage: () => ({ inventory: () => inventory, anonymousOf: () => ({ 's.1': { '/data': 'anonymous-task' } }) }),
      ...options,
    });
  const kept = async (options: Partial<PruneGuardOptions>): Promise<string[]> => [
    ...(await guard(options).keptVolumes(volumes.list(), signal)).keys(),
  ];
  return { stateDirectory, volumes, guard, kept };
}

test('a node that cannot ask keeps whatever a service may need', async (t) => {
  const { kept, guard } = await openHost(t);
  for (const options of [{}, { storage: () => undefined, retainedVolumes: async () => [] }])
    assert.deepEqual(await kept(options), ['anonymous-task', 'named', 'named-task']);
  assert.deepEqual(await kept({ isMember: () => false }), ['anonymous-task', 'named-task']);
  assert.deepEqual([...(await guard({}).keptImages(signal)).keys()], ['built']);
});

test('a node asks by service for anonymous volumes, and keeps only images that no registry has', async (t) => {
  const { kept, guard } = await openHost(t);
  const retainedVolumes: PruneGuardOptions['retainedVolumes'] = async (volumes) =>
    volumes.flatMap(({ name, serviceIds }) =>
      serviceIds.includes('s') ? { name, reason: '', isSuperseded: false } : [],
    );
  assert.deepEqual(await kept({ retainedVolumes }), ['anonymous-task']);
  const retainedImages = async (): Promise<string[]> => ['pulled', 'dangling'];
  assert.deepEqual([...(await guard({ retainedImages }).keptImages(signal)).keys()], ['dangling']);
});

test('a copy that was moved away is released only if the node knows that, and it has not changed', async (t) => {
  const host = await openHost(t);
  const options = { retainedVolumes: async () => [{ name: 'named', reason: '', isSuperseded: true }] };
  assert.deepEqual(await host.kept(options), ['named']);
  const marker = new Marker('named', host);
  mkdirSync(join(host.stateDirectory, 'moves'));
  await marker.write(host.volumes.directoryOf('named'), 'm1', { signal });
  assert.deepEqual(await host.kept(options), []);
  writeFileSync(join(host.volumes.inspect('named').path, 'row'), 'new');
  assert.deepEqual(await host.kept(options), ['named']);
});

test('a volume that was set aside is kept, although no service needs it', async (t) => {
  const { volumes, kept } = await openHost(t);
  await volumes.replace('named', undefined, async () => 'named-diverged');
  assert.deepEqual(await kept({ retainedVolumes: async () => [] }), ['named-diverged']);
});

test('a node with a standby copy also keeps the images from registries that a failover needs', async (t) => {
  const { guard, stateDirectory } = await openHost(t);
  mkdirSync(join(stateDirectory, 'replicas/data'), { recursive: true });
  const retainedImages: PruneGuardOptions['retainedImages'] = async (_stale, _signal, forStandbys) =>
    forStandbys ? ['pulled'] : [];
  assert.deepEqual([...(await guard({ retainedImages }).keptImages(signal)).keys()], ['pulled']);
});
