import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, statfsSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { systemClock } from '../../proto/base/index.ts';
import type { CloneItem } from '../../proto/model/data/clone-steps.ts';
import type { Container } from '../runtime/index.ts';
import { awkwardFiles, describeFiles, makeHost, mebibyte, signal, skip } from '../worker/replica/testing/test-node.ts';
import { CloneSteps } from './clone.ts';

async function start(t: TestContext) {
  const host = makeHost(t);
  const node = await host.start();
  const projectsDirectory = join(host.path, 'projects');
  const containers: Container[] = [];
  const freezes: (readonly string[])[] = [];
  const imported: Record<string, string> = {};
  const steps = new CloneSteps({
    stateDirectory: host.path,
    volumes: node.volumes,
    clock: systemClock,
    disk: { minFree: '10m' },
    storage: { receive: async () => undefined, forget: async () => undefined },
    images: { resolve: () => undefined, remove: async () => [] },
    runtime: {
      list: () => containers,
      whileFrozen: (ids, _options, work) => (freezes.push(ids), work(signal)),
    },
    content: {
      files: {
        projectsDirectory,
        exportRecords: async (paths) => Object.fromEntries(paths.map((path) => [path, `of ${path}`])),
        importRecords: async (records) => void Object.assign(imported, records),
      },
    },
  });
  const itemOf = ([original, source]: [string, string]): CloneItem => {
    const projectPaths = original.startsWith('/') ? [original] : [];
    return { original, source, labels: {}, isAnonymous: false, services: [], projectPaths };
  };
  return {
    node,
    freezes,
    imported,
    projectsDirectory,
    entries: () => readdirSync(join(host.path, 'volumes')).filter((name) => !name.startsWith('.pool')),
    write: (...names: string[]) => {
      const mounts = names.map((name) => ({ type: 'volume', name, source: node.volumes.inspect(name).path }));
      containers.push({ id: 'db', status: 'running', mounts } as object as Container);
    },
    clone: (pairs: Record<string, string>) =>
      steps.run(
        { type: 'clone', stack: 'pr', items: Object.entries(pairs).map(itemOf), freezeTimeoutMs: 20_000 },
        signal,
      ),
    discard: (...sources: string[]) => steps.run({ type: 'discard', stack: 'pr', sources }, signal),
  };
}

describe('a clone', { skip }, () => {
  it('of a replicated volume shares its blocks, is independent, and goes with an ordinary removal', async (t) => {
    const { node, clone, write, freezes, entries } = await start(t);
    await node.create();
    node.sh(`${awkwardFiles}; head -c 40M /dev/urandom >large; sync -f .`);
    write('data');
    const { path } = node.volumes.inspect('data');
    const usedBytes = (): number => (statfsSync(path).blocks - statfsSync(path).bfree) * statfsSync(path).bsize;
    const [files, before] = [node.sh(describeFiles), usedBytes()];
    await clone({ data: 'pr_data' });
    assert.deepEqual([node.sh(describeFiles, 'pr_data'), freezes], [files, []]);
    assert.ok(usedBytes() - before < 5 * mebibyte);
    const labels = { 'com.docker.stack.namespace': 'pr', 'tallship.cloned-from': 'data' };
    assert.deepEqual([node.volumes.inspect('pr_data').labels, node.volumes.users('data')], [labels, []]);
    node.sh('echo migrated >row', 'pr_data');
    await node.volumes.remove('pr_data');
    const subvolumes = execFileSync('btrfs', ['subvolume', 'list', path], { encoding: 'utf8' }).trim().split('\n');
    assert.deepEqual([node.sh(describeFiles), entries(), subvolumes.length], [files, ['data'], 1]);
  });

  it('of the volumes of one container is taken in one freeze, and replaces an earlier attempt', async (t) => {
    const { node, clone, write, freezes } = await start(t);
    await node.create();
    await node.create('plain', {});
    node.sh(awkwardFiles, 'plain');
    await clone({ plain: 'pr_plain' });
    node.sh('echo two >>row', 'plain');
    write('data', 'plain');
    await clone({ data: 'pr_data', plain: 'pr_plain' });
    assert.deepEqual([node.sh(describeFiles, 'pr_plain'), freezes], [node.sh(describeFiles, 'plain'), [['db']]]);
    assert.deepEqual([node.volumes.isPooled('pr_data'), node.volumes.isPooled('pr_plain')], [true, false]);
  });

  it('that does not fit leaves nothing', async (t) => {
    const { node, clone, entries } = await start(t);
    for (const name of ['small', 'large']) await node.create(name, {});
    node.sh('fallocate -l 600M file', 'large');
    await assert.rejects(clone({ small: 'pr_small', large: 'pr_large' }), /not enough space/);
    assert.deepEqual(entries(), ['large', 'small']);
  });

  it('of a directory gets its sync records, and nothing else is replaced or deleted', async (t) => {
    const { node, clone, discard, imported, projectsDirectory } = await start(t);
    const [original, own] = [join(projectsDirectory, 'shop/data'), join(projectsDirectory, 'pr/data')];
    mkdirSync(original, { recursive: true });
    writeFileSync(join(original, 'row'), 'one');
    await clone({ [original]: own });
    assert.deepEqual([readFileSync(join(own, 'row'), 'utf8'), imported], ['one', { [own]: `of ${original}` }]);
    await node.create('pr_own', { 'com.docker.stack.namespace': 'pr' });
    await assert.rejects(clone({ [original]: 'pr_own' }), /volume pr_own already exists/);
    symlinkSync('../shop', `${projectsDirectory}/pr/link`);
    for (const path of [original, `${projectsDirectory}/pr/../shop/data`])
      await assert.rejects(discard(path), /not among the project files of stack pr/);
    await assert.rejects(discard(`${projectsDirectory}/pr/link/data`), /leads out of .*projects\/pr$/);
    await discard(own, 'pr_own');
    assert.deepEqual([existsSync(own), existsSync(original), node.volumes.list().length], [false, true, 1]);
  });
});
