/** A request that cannot be met is refused, or its tasks wait, with the reason. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { startCliCluster } from './cli-cluster.ts';

const { cluster, directory, tsctl, stop } = await startCliCluster(formatVersion);
after(stop);

const create = 'service create --detach --no-resolve-image --name';

async function run(line: string): Promise<void> {
  const { code, err } = await tsctl(line);
  assert.equal(code, 0, `${line}: ${err}`);
}

async function expectRefusal(line: string, reason: RegExp): Promise<void> {
  const { code, out, err } = await tsctl(line);
  assert.notEqual(code, 0, out);
  assert.match(err, reason);
}

function idOf(service: string): string {
  return cluster.store.view().byName('SERVICE', service)?.id ?? assert.fail(`no service ${service}`);
}

/** Creates a service that cannot run as asked, expects one of its tasks to give the reason, and removes it. */
async function expectReason(name: string, flags: string, reason: RegExp): Promise<void> {
  await run(`${create} ${name} ${flags} app`);
  await cluster.clock.advance(2000);
  const told = cluster.tasks(idOf(name)).map(({ status }) => `${status.state}: ${status.error} ${status.message}`);
  assert.match(told.join('\n'), reason);
  await run(`service rm ${name}`);
}

const malformed: Readonly<Record<string, string>> = {
  'no list where one is due': 'services:\n  web:\n    image: a\n    ports: yes\n',
  'a port that is none': 'services:\n  web:\n    image: a\n    ports: ["80:99999"]\n',
  'no image': 'services:\n  web:\n    command: [a]\n',
  'an undefined network': 'services:\n  web:\n    image: a\n    networks: [nowhere]\n',
  'an undefined secret': 'services:\n  web:\n    image: a\n    secrets: [nothing]\n',
  'a missing variable': 'services:\n  web:\n    image: ${MISSING:?say which}\n',
  'replicas in words': 'services:\n  web:\n    image: a\n    deploy: { replicas: many }\n',
  'a size that is none':
    'services:\n  web:\n    image: a\n    deploy: { resources: { limits: { memory: 5elephants } } }\n',
  'a key twice': 'services:\n  web:\n    image: a\n    image: b\n',
};

for (const [kind, text] of Object.entries(malformed)) {
  test(`a Compose file with ${kind} is refused with its line, and changes nothing`, async () => {
    await writeFile(join(directory, 'compose.yaml'), text);
    await expectRefusal('stack deploy -c compose.yaml bad', /compose\.yaml:\d+:\d+/);
    assert.deepEqual(cluster.store.view().list('SERVICE'), []);
  });
}

test('a service that fits nowhere says what is lacking', async () => {
  await expectReason('nowhere', '--constraint node.labels.zone==moon', /zone|constraint/);
  await expectReason('greedy', '--reserve-memory 100000G', /memory/);
});

test('a published port that another service has is refused by its number', async () => {
  await run(`${create} first -p 8099:80 app`);
  await expectRefusal(`${create} second -p 8099:80 app`, /8099/);
  await cluster.clock.advance(2000);
  assert.deepEqual(
    cluster.tasks(idOf('first')).map(({ status, desiredState }) => [status.state, desiredState]),
    [['RUNNING', 'RUNNING']],
  );
  await run('service rm first');
});

test('subnets that overlap are refused; a subnet that is full leaves the rest waiting with a reason', async () => {
  await run('network create --driver overlay --subnet 10.199.0.0/29 small');
  await expectRefusal('network create --driver overlay --subnet 10.199.0.0/24 large', /10\.199\.0\.0/);
  await expectRefusal(`${create} many --replicas 20 --network small app`, /network small needs 21 addresses/);
  await run(`${create} early --replicas 2 --network small app`);
  await cluster.clock.advance(2000);
  await expectReason('many', '--replicas 3 --network small', /network small has no free address/);
});
