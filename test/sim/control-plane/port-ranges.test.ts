/** A range of published ports is one entry for the managers, and a list of single ports for whatever a release has seen. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { encodeView } from '../../../manager/store/snapshot.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { startCliCluster } from './cli-cluster.ts';

const create = 'service create --detach --no-resolve-image --name';
const deploy = 'stack deploy --detach --resolve-image never -c - media';

async function start(t: TestContext, version = formatVersion) {
  const { cluster, tsctl, stop } = await startCliCluster(version);
  t.after(stop);
  const run = async (line: string, file?: object): Promise<string> => {
    const { code, out, err } = await tsctl(line, file);
    assert.equal(code, 0, `${line}: ${err}`);
    await cluster.clock.advance(5000);
    return out;
  };
  const service = (name: string) => cluster.store.view().byName('SERVICE', name) ?? assert.fail(`no service ${name}`);
  const rangesOf = (name: string): string[] =>
    service(name).ports.map(({ publishedPort, targetPort, count = 1 }) => `${publishedPort}:${targetPort}*${count}`);
  return { cluster, tsctl, run, service, rangesOf };
}

test('a range deploys during an upgrade, and finishing the upgrade shrinks the store and restarts nothing', async (t) => {
  const { cluster, run, service, rangesOf } = await start(t, 5);
  const ports = ['5000-5999:5000-5999/udp', { target: '7000-7099', published: '7000-7099', mode: 'host' }];
  const file = { services: { relay: { image: 'relay', ports } } };
  const storedBytes = async (): Promise<number> =>
    Buffer.concat(await Array.fromAsync(encodeView(cluster.store.view()))).length;
  const identity = (): unknown => [
    service('media_relay').specVersion,
    cluster.tasks(service('media_relay').id).map(({ id }) => id),
  ];
  await run(deploy, file);
  assert.deepEqual(rangesOf('media_relay'), ['5000:5000*1000', '7000:7000*100']);
  const [before, bytesBefore] = [identity(), await storedBytes()];
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  assert.ok(
    bytesBefore - (await storedBytes()) > 2 * 1100 * 8,
    'version 5 must store each port of the spec and of the service',
  );
  await run(deploy, file);
  assert.deepEqual(identity(), before);
});

test('JSON and templates list single ports, and the table shows the range', async (t) => {
  const { run } = await start(t);
  await run(`${create} web -p 8080-8081:80-81 app`);
  assert.match(await run('service ls'), /\*:8080-8081->80-81\/tcp/);
  assert.equal(await run('service ls --format {{.Ports}}'), '*:8080->80/tcp, *:8081->81/tcp\n');
  for (const line of ['service ls -o json', 'service ls -o yaml', 'service inspect web']) {
    const out = await run(line);
    assert.match(out, /publishedPort"?: 8081/i);
    assert.doesNotMatch(out, /\bcount"?:/);
  }
});

test("a stack's tables show a media relay's ports as one range, and its JSON and templates list each", async (t) => {
  const { run } = await start(t);
  const file = { services: { relay: { image: 'relay', ports: ['49152-65535:49152-65535/udp'] } } };
  await run(deploy, file);
  for (const line of ['stack status media', 'stack status -o wide --no-trunc media'])
    assert.match(await run(line), /[\d.]+:49152-65535\/udp\b(?!,)/);
  const [{ addresses }] = JSON.parse(await run('stack status -o json media')) as [{ addresses: string[] }];
  assert.deepEqual([addresses.length, addresses.at(-1)?.split(':')[1]], [16_384, '65535/udp']);
  assert.match(await run('stack status --format {{.Address}} media'), /:49152\/udp, [\d.]+:49153\/udp/);
  assert.match(await run('compose -p media ps --all'), / 0\.0\.0\.0:49152-65535->49152-65535\/udp /);
  const row = JSON.parse(await run('compose -p media ps --all --format json')) as {
    Ports: string;
    Publishers: object[];
  };
  assert.deepEqual([row.Ports.split(', ').length, row.Publishers.length], [16_384, 16_384]);
  assert.equal(await run('compose -p media port --protocol udp relay 50000'), '0.0.0.0:50000\n');
});

test("the JSON of a rollback, which has the leader's plan, lists single ports", async (t) => {
  const { run } = await start(t);
  for (const range of ['5000-5003', '5000-5001'])
    await run(deploy.replace(' --detach', ''), {
      services: { relay: { image: 'relay', ports: [`${range}:${range}`] } },
    });
  const { changes } = JSON.parse(await run('stack rollback -o json media')) as { changes: { differences: string[] }[] };
  assert.deepEqual(
    changes.flatMap(({ differences }) => differences),
    [5002, 5003].map((port) => `ports: + protocol=TCP targetPort=${port} publishedPort=${port} mode=INGRESS`),
  );
});

test('a policy that admits a part of a range is warned of the rest, as ranges', async (t) => {
  const { tsctl } = await start(t);
  const labels = { 'tallship.allow-from': 'external:6100-6199/udp, external:6500/udp, external:6000-6999/tcp' };
  const relay = { image: 'relay', ports: ['5000-5999:6000-6999/udp'], deploy: { labels } };
  const { out, err } = await tsctl(deploy.replace('--detach', '--dry-run'), { services: { relay } });
  assert.deepEqual(`${out}${err}`.match(/(?<=admits no client to the published container port )[^;]+/g), [
    '6000-6099/udp',
    '6200-6499/udp',
    '6501-6999/udp',
  ]);
});

test('overlapping ranges conflict, and dynamic ports avoid a range and keep their numbers', async (t) => {
  const { tsctl, run, rangesOf } = await start(t);
  await run(`${create} first -p 29000-30999:29000-30999 app`);
  for (const port of ['30990-31100:30990-31100', 'published=30990-31100,target=1-111,mode=host']) {
    const { code, err } = await tsctl(`${create} second -p ${port} app`);
    assert.notEqual(code, 0);
    assert.match(err, /port 30990-30999\/tcp is already published by service first/);
  }
  await run(`${create} second -p 80-82 -p 29000-30999:29000-30999/udp app`);
  assert.deepEqual(rangesOf('second'), ['31000:80*3', '29000:29000*2000']);
  await run('service update --detach --publish-rm 81 --publish-rm 29500/udp second');
  assert.deepEqual(rangesOf('second'), ['31000:80*1', '31002:82*1', '29000:29000*500', '29501:29501*1499']);
});

test('tasks whose host ranges overlap never share a node', async (t) => {
  const { cluster, run, service } = await start(t);
  await run(`${create} first --replicas 2 -p published=7000-7999,target=7000-7999,mode=host app`);
  await run(`${create} second -p published=7990-8100,target=7990-8100,mode=host app`);
  const [task] = cluster.tasks(service('second').id);
  assert.match(`${task?.status.error} ${task?.status.message}`, /port 7990-7999\/tcp in use/);
});

test('a task stays if its neighbouring host ports are listed apart, and only a label changes', async (t) => {
  const { cluster, run, service } = await start(t);
  await run(`${create} web -p published=80,target=80,mode=host -p 9000:90 -p published=81,target=81,mode=host app`);
  const taskIds = (): string[] => cluster.tasks(service('web').id).map(({ id }) => id);
  const before = taskIds();
  assert.equal(before.length, 1);
  await run('service update --detach --label-add tier=front web');
  assert.deepEqual(taskIds(), before);
});

test('one deploy moves a part of a range to another service', async (t) => {
  const { cluster, run, rangesOf } = await start(t);
  const withPorts = (range: string): object => ({ image: 'relay', ports: [`${range}:${range}/udp`] });
  await run(deploy, { services: { old: withPorts('5000-5999') } });
  await run(deploy, { services: { new: withPorts('5500-6499'), old: withPorts('5000-5499') } });
  await cluster.clock.advance(60_000);
  assert.deepEqual([rangesOf('media_old'), rangesOf('media_new')], [['5000:5000*500'], ['5500:5500*1000']]);
});
