/** Runs `tsctl` against a real volume store and its routes, on the second of three nodes. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { test, type TestContext } from 'node:test';
import type { ApiContext } from '../../agent/engine-api/context.ts';
import { Router } from '../../agent/engine-api/http/router.ts';
import { bindRoutes } from '../../agent/engine-api/http/bind-routes.ts';
import { makeServer } from '../../agent/engine-api/http/server.ts';
import { volumeRoutes } from '../../agent/engine-api/volumes.ts';
import { openVolumeStore } from '../../agent/volume/index.ts';
import { FakeEngine } from '../../cli/testing/fake-engine.ts';
import { FakeManager } from '../../cli/testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../../cli/testing/run-tsctl.ts';
import { serveTunnel } from '../../cli/testing/serve-tunnel.ts';
import { VirtualClock } from '../../proto/base/index.ts';
import type { VolumeCopyInput } from '../../proto/gen/tallship/v1/VolumeCopy.ts';
import { stackLabel } from '../../proto/model/stacks/stack.ts';

/** The first node's agent is too old to keep volumes, and the third node is down. */
async function openCluster(t: TestContext, copies: VolumeCopyInput[] = []) {
  const old = await FakeEngine.start({});
  const clock = new VirtualClock(0);
  const volumes = await openVolumeStore({ root: join(old.directory, 'volumes'), clock });
  const context = { volumes, events: { emit: () => undefined } } as unknown as ApiContext;
  const diskUsage = bindRoutes(context, { 'GET /system/df': (_, exchange) => exchange.send(200, {}) });
  const server = makeServer(new Router([...volumeRoutes(context), ...diskUsage]), { warn: () => undefined }, '1');
  const agent = { connect: (socket: Duplex) => void server.emit('connection', socket) };
  const manager = await FakeManager.start({
    onTunnel: (stream) => serveTunnel(stream, { n1: old, n2: agent }),
    methods: {
      SubmitDeployment: async () => ({ state: 'DEPLOYMENT_SUCCEEDED' }),
      ListVolumes: async ({ serviceIds }) => ({
        copies,
        anonymous: serviceIds.map((serviceId) => ({ serviceId, nodeId: 'n2', hostname: 'h2' })),
      }),
    },
  });
  t.after(() => Promise.all([manager.stop(), old.stop()]));
  for (const n of [1, 2, 3]) manager.put('NODE', { id: `n${n}`, description: { hostname: `h${n}` } });
  manager.put('SERVICE', { id: 's1', spec: { name: 'shop_search', labels: { [stackLabel]: 'shop' } } });
  const { name, path } = await volumes.ensure({ name: '', driver: 'local', driverOptions: {}, labels: {} });
  writeFileSync(join(path, 'row'), 'kept');
  return {
    clock,
    volumes,
    manager,
    directory: manager.directory,
    kept: `shop_search-${name.slice(0, 12)}`,
    tsctl: (line: string): Promise<Outcome> => runTsctl(line, { env: manager.env, cwd: manager.directory }),
    /** As the agent does once the service's containers are gone. */
    release: () =>
      volumes.remove(name, { keepFor: { service: 'shop_search', serviceId: 's1', slot: 1, target: '/data' } }),
  };
}

function suggestionIn({ err }: Outcome): string {
  return /`tsctl ([^`]+)`/.exec(err)?.[1] ?? assert.fail(err);
}

const prune = 'stack deploy -d --no-resolve-image --prune -p shop';

for (const removal of ['service rm shop_search', 'stack rm shop', 'compose -p shop down', prune]) {
  test(`the command that ${removal} suggests brings the data back, and says how to mount it`, async (t) => {
    const { volumes, directory, kept, tsctl, release } = await openCluster(t);
    writeFileSync(join(directory, 'compose.yaml'), 'services: { renamed: { image: search } }');
    const undelete = suggestionIn(await tsctl(removal));
    const early = await tsctl(undelete);
    assert.notEqual(early.code, 0);
    await release();
    const list = await tsctl(suggestionIn(early));
    assert.match(list.out, new RegExp(`^${kept} +shop_search +/data +h2 +[\\d.]+k?B +1970-01-08`, 'm'));
    assert.match(list.err, /^warning: cannot list the deleted volumes of h3: .*\n$/);
    const { code, out, err } = await tsctl(undelete);
    assert.deepEqual([code, out], [0, `${kept}\n`], err);
    assert.equal(readFileSync(join(volumes.inspect(kept).path, 'row'), 'utf8'), 'kept');
    assert.match(err, /is back on h2, but no service uses it.\nIt holds .*\nTo make this volume the current data/);
    const [mount, volume] = err.match(/volumes: [[{].*/g) ?? [];
    writeFileSync(join(directory, 'compose.yaml'), `services: { search: { image: search, ${mount} } }\n${volume}`);
    const config = await tsctl('stack config -p shop');
    assert.match(config.out, new RegExp(`- ${kept}:/data\\n`), config.err);
  });
}

test('a removal says that it keeps a recorded anonymous volume only if that is a database', async (t) => {
  const copy = { nodeId: 'n2', hostname: 'h2', status: 'active', services: ['shop_search'] };
  const { tsctl } = await openCluster(t, [
    { ...copy, source: 'replicated', anonymousTarget: '/index' },
    { ...copy, source: 'tables', anonymousTarget: '/tables', isDatabase: true },
  ]);
  const { err } = await tsctl('stack rm shop');
  assert.deepEqual(err.match(/^keeping .*/gm), ['keeping volume tables on h2 (the database at /tables)']);
  assert.match(err, /deleting any other anonymous volumes of shop_search on h2; for 7 days/);
});

for (const creation of [
  'stack deploy -d --no-resolve-image -p shop',
  'stack diff --no-resolve-image -p shop',
  'service create -d --no-resolve-image --name shop_search search',
])
  test(`${creation} names the deleted data that the service starts without`, async (t) => {
    const { manager, directory, kept, tsctl, release } = await openCluster(t);
    writeFileSync(join(directory, 'compose.yaml'), 'services: { search: { image: search } }');
    await tsctl('stack rm shop');
    await release();
    manager.put('CLUSTER', { formatVersion: 3 });
    const { code, out, err } = await tsctl(creation);
    assert.equal(code, 0, err);
    const [warning = ''] =
      /^warning: service shop_search starts without .* at \/data on h2 .*/m.exec(err) ?? assert.fail(err);
    assert.equal((await tsctl(suggestionIn({ code, out, err: warning }))).out, `${kept}\n`);
  });

for (const file of ['services: [', 'name: shop\nservices: { search: { image: "${TAG:?}" } }'])
  test(`stack rm --volumes names a Compose file that does not load: ${JSON.stringify(file)}`, async (t) => {
    const { directory, tsctl } = await openCluster(t);
    writeFileSync(join(directory, 'compose.yaml'), file);
    const { code, err } = await tsctl('stack rm --volumes shop');
    assert.equal(code, 0, err);
    assert.match(
      err,
      /^warning: the Compose file does not load, so a volume that has become external[^]*compose\.yaml/,
    );
  });

for (const [mounts, current] of [
  [[], 'another anonymous volume'],
  [[{ type: 'VOLUME', source: 'index', target: '/data/' }], 'volume index'],
] as const)
  test(`undelete says that a new service of the same name goes on with ${current}`, async (t) => {
    const { manager, tsctl, release } = await openCluster(t);
    await tsctl('service rm shop_search');
    await release();
    manager.put('SERVICE', { id: 's2', spec: { name: 'shop_search', task: { container: { mounts: [...mounts] } } } });
    const { err } = await tsctl('volume undelete shop_search');
    assert.match(
      err,
      new RegExp(`The current data of shop_search at /data is in ${current};.*\nTo make this volume the current`),
    );
  });

test('undelete names the other volumes that come back for the same path', async (t) => {
  const { volumes, kept, tsctl, release } = await openCluster(t);
  const { name, path } = await volumes.ensure({ name: '', driver: 'local', driverOptions: {}, labels: {} });
  writeFileSync(join(path, 'row'), 'older');
  await volumes.remove(name, { keepFor: { service: 'shop_search', serviceId: 's0', slot: 1, target: '/data' } });
  await release();
  assert.match(
    (await tsctl('volume undelete shop_search')).err,
    new RegExp(`left ${kept} on h2 for /data; .* mount one`),
  );
});

for (const [serviceId, laterMs, isOrdered] of [
  ['s0', 600_000, true],
  ['s0', 1, false],
  ['s1', 600_000, false],
] as const)
  test(`undelete ${isOrdered ? 'names the' : 'claims no'} last used volume if ${serviceId} left one ${laterMs} ms before s1`, async (t) => {
    const { clock, volumes, kept, tsctl, release } = await openCluster(t);
    const { name, path } = await volumes.ensure({ name: '', driver: 'local', driverOptions: {}, labels: {} });
    writeFileSync(join(path, 'row'), 'older');
    await volumes.remove(name, { keepFor: { service: 'shop_search', serviceId, slot: 1, target: '/data' } });
    await clock.advance(laterMs);
    await release();
    const { err } = await tsctl('volume undelete shop_search');
    assert.equal(err.match(/It holds [\d.]+k?B, and was deleted at 1970-01-01/g)?.length, 2, err);
    assert.equal(new RegExp(`${kept} is back.*\n.*\n.*used this one last`).test(err), isOrdered, err);
    assert.equal(err.match(/To make this volume/g)?.length, 2, err);
  });

test('undelete brings back the current copy of a service, and a stale one only by its name', async (t) => {
  const { volumes, kept, tsctl, release } = await openCluster(t);
  const { name, path } = await volumes.ensure({ name: '', driver: 'local', driverOptions: {}, labels: {} });
  writeFileSync(join(path, 'row'), 'older');
  await volumes.remove(name, {
    keepFor: { service: 'shop_search', serviceId: 's0', slot: 1, target: '/data', isStale: true },
  });
  await release();
  const { out, err } = await tsctl('volume undelete shop_search');
  assert.equal(out, `${kept}\n`);
  const [, stale] = /^(\S+) on h2 is a stale copy and stays deleted/m.exec(err) ?? assert.fail(err);
  assert.match((await tsctl(`volume undelete ${stale}`)).err, /is back on h2.*\n.*\nIt is a stale copy/);
});

test('undelete brings back a stale copy if its replica has no other, whatever other replicas have', async (t) => {
  const { volumes, kept, tsctl, release } = await openCluster(t);
  const { name, path } = await volumes.ensure({ name: '', driver: 'local', driverOptions: {}, labels: {} });
  writeFileSync(join(path, 'row'), 'of the second replica');
  await volumes.remove(name, {
    keepFor: { service: 'shop_search', serviceId: 's1', slot: 2, target: '/data', isStale: true },
  });
  await release();
  const { out } = await tsctl('volume undelete shop_search');
  assert.deepEqual(new Set(out.trim().split('\n')), new Set([kept, `shop_search-${name.slice(0, 12)}-stale`]));
});

test('a kept volume counts in system df until volume rm --deleted frees it', async (t) => {
  const { kept, tsctl, release } = await openCluster(t);
  await release();
  assert.match((await tsctl('--node n2 system df')).out, /^Deleted Volumes +1 +0 +[1-9]/m);
  assert.equal((await tsctl(`volume rm --deleted ${kept}`)).out, `${kept}\n`);
  assert.doesNotMatch((await tsctl('--node n2 system df')).out, /Deleted/);
  assert.notEqual((await tsctl(`volume rm --deleted ${kept}`)).code, 0);
  assert.equal((await tsctl(`volume rm --deleted --force ${kept}`)).code, 0);
});

for (const removal of ['stack rm --volumes shop', 'compose -p shop down -v', 'compose -p shop rm -sfv']) {
  test(`${removal} keeps nothing`, async (t) => {
    const { volumes, tsctl, release } = await openCluster(t);
    const { code, err } = await tsctl(removal);
    await release();
    assert.deepEqual([code, volumes.list(), volumes.trash.isEmpty], [0, [], true], err);
    assert.doesNotMatch(err, /undelete/);
  });
}
