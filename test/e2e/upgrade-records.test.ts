import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { converged, eventually, managers, tolerateStalls } from './cluster.ts';
import {
  cluster,
  describeUpgrade,
  expectData,
  expectRaisedVersion,
  expectSameContainers,
  expectTraffic,
  healthy,
  image,
  makeLeader,
  on,
  readBackup,
  restore,
  shell,
  upgrade,
  writeCompose,
} from './upgrade-scenario.ts';

// Format version 2 stores seven types of record inside configs. Version 3 stores them as kinds, once every manager is upgraded.

const recordTypes = [
  'credential',
  'key-settings',
  'move.v1',
  'roots.v1',
  'stack-revision.v1',
  'upcoming.v1',
  'volume.v1',
];

type Cli = '$old' | '$new';
type Shown = Readonly<Record<'credentials' | 'root' | 'unlockKey' | 'history' | 'volumes' | 'configs', string>>;

let expected: Shown;
let backedUp: Shown;

async function recordTypesIn(file: string): Promise<string[]> {
  const { objects } = await readBackup(file);
  return [...new Set(objects.flatMap(({ config }) => /^~([^:]+)/.exec(config?.id ?? '')?.[1] ?? []))].sort();
}

/** What users see of the records. The credential predates a root rotation, so it works only with the history of roots. */
async function show(cli: Cli, host = 'h1', credential = 'ci'): Promise<Shown> {
  const commands = [
    `TALLSHIP_CREDENTIAL_FILE=${credential} ${cli} credential ls -o json`,
    `${cli} cluster ca`,
    `${cli} cluster unlock-key -q`,
    `${cli} stack history -o json store`,
    `${cli} volume ls --cluster | grep -E '^(app_data|store_rows) ' | tr -s ' '`,
    `${cli} config ls -q`,
  ];
  const [credentials = '', root = '', unlockKey = '', history = '', volumes = '', configs = ''] = await Promise.all(
    commands.map((command) => shell(host, command)),
  );
  return { credentials, root, unlockKey, history, volumes, configs };
}

async function expectRecords(cli: Cli): Promise<void> {
  await eventually('the records are unchanged', async () => {
    assert.deepEqual(await show(cli), expected);
    return true;
  });
}

async function expectStore(host: string, release: string): Promise<void> {
  await eventually(`release ${release} has its data on ${host}`, async () => {
    const hosts = (await converged(cluster, 'store_db', 1)).map((replica) => replica.host);
    const output = await shell('h1', "$old task exec store_db sh -c 'cat /rows/row; echo $RELEASE'");
    assert.deepEqual([hosts, output], [[host], `kept\n${release}`]);
    return true;
  });
}

async function deployStore(cli: Cli, release: string, deploy = {}): Promise<void> {
  const quick = { monitor: '100ms' };
  const db = {
    image,
    init: true,
    environment: { RELEASE: release },
    volumes: ['rows:/rows'],
    deploy: { ...deploy, update_config: quick, rollback_config: quick },
  };
  await writeCompose('store.yaml', { services: { db }, volumes: { rows: {} } });
  await shell('h1', `${cli} stack deploy -c store.yaml store`);
}

/** Leaves `second` announced but not created. It shares a volume with `first`, and so decides where that will run. */
async function interruptDeploy(): Promise<void> {
  const service = { image, init: true, volumes: ['shared:/shared'] };
  const services = {
    first: { ...service, deploy: on('none') },
    second: { ...service, depends_on: ['first'], deploy: on('h3') },
  };
  await writeCompose('late.yaml', { services, volumes: { shared: {} } });
  await assert.rejects(shell('h1', '$old stack deploy --timeout 1s -c late.yaml late'));
}

/** Writes each record that has a command, and expects all of them to show a change. */
async function changeRecords(cli: Cli, name: string, revision: number, target: string): Promise<void> {
  await shell(
    'h1',
    `${cli} credential create --role read-only ${name} >${name}
    ${cli} cluster unlock-key --rotate
    ${cli} cluster ca --rotate
    ${cli} stack rollback store ${revision}
    ${cli} volume move store_rows ${target}`,
  );
  await expectStore(target, `${revision}`);
  const before = expected;
  expected = await show(cli);
  for (const key of ['credentials', 'root', 'unlockKey', 'history'] as const)
    assert.notEqual(expected[key], before[key]);
  assert.match(expected.volumes, new RegExp(`store_rows ${target} active`));
}

await describeUpgrade('dd273dc', [], () => {
  it('starts with every type of record', async () => {
    await tolerateStalls(cluster);
    await shell(
      'h1',
      `$old cluster update --autolock
      $old credential create --role admin ci >ci
      $old credential create --role admin --endpoint ${lab.mainAddress('h4')}:2377 spare >spare
      $old credential create --role admin revoked >revoked; $old credential revoke revoked`,
    );
    await deployStore('$old', '1', on('h3'));
    await shell('h1', "$old task exec store_db sh -c 'echo kept >/rows/row'");
    await deployStore('$old', '2');
    await deployStore('$old', '3');
    await interruptDeploy();
    expected = await show('$old');
    await changeRecords('$old', 'first', 2, 'h2');
    assert.match(expected.volumes, /store_rows h3 stale/);
    await shell('h1', '$old cluster snapshot old.snapshot');
    assert.deepEqual(await recordTypesIn('old.snapshot'), recordTypes);
    backedUp = expected;
  });

  it('lets a new leader read and write them while versions are mixed', async () => {
    await upgrade('h2');
    await makeLeader('h2');
    await expectRecords('$new');
    await changeRecords('$new', 'second', 3, 'h4');
    await shell('h1', '$new cluster snapshot mixed.snapshot');
    assert.equal((await readBackup('mixed.snapshot')).version, 2);
    assert.deepEqual(await recordTypesIn('mixed.snapshot'), recordTypes);
  });

  it('lets an old leader read what the new one wrote', async () => {
    await makeLeader('h1');
    await expectRecords('$old');
    await shell('h1', '$old stack rollback store 2');
    await expectStore('h4', '2');
    expected = await show('$old');
    await expectTraffic();
  });

  it('stores them as kinds once all managers are upgraded', async () => {
    await upgrade('h3');
    await upgrade('h1');
    await expectRaisedVersion();
    assert.deepEqual(await recordTypesIn('new.snapshot'), []);
    await expectRecords('$old');
    await shell('h1', '$new stack rollback store 3; TALLSHIP_CREDENTIAL_FILE=second $new node ls');
    await assert.rejects(shell('h1', 'TALLSHIP_CREDENTIAL_FILE=revoked $new node ls'), /revoked/);
    await expectStore('h4', '3');
    expected = await show('$new');
  });

  it("still gives a version 2 worker that version's settings", async () => {
    const modern = { image, init: true, domainname: 'example.test', deploy: on('h4') };
    await writeCompose('modern.yaml', { services: { modern } });
    await shell('h1', '$new stack deploy --detach -c modern.yaml next');
    await converged(cluster, 'next_modern', 1);
    await upgrade('h4');
  });

  it('places data for the service that the interrupted deploy announced', async () => {
    await shell('h1', '$new service update --detach --constraint-rm node.hostname==none late_first');
    assert.equal((await converged(cluster, 'late_first', 1))[0]?.host, 'h3');
  });

  it("lets containers join an old stack's network, which an unchanged deploy leaves as it is", async () => {
    const ask = "sh -c 'echo hello | busybox nc -w 2 echo 7000'";
    assert.equal(await shell('h4', `$new run --rm --network app_default ${image} ${ask}`), 'hello');
    const network = "$new network inspect --format '{{.Id}} {{.Attachable}} {{.Labels}} {{.IPAM}}' app_default";
    const before = await shell('h1', network);
    const plan = await shell('h1', '$new stack deploy app');
    assert.match(plan, /network app_default: unchanged/);
    assert.equal(await shell('h1', network), before);
  });

  it('has restarted no container', expectSameContainers);

  it('keeps all data, and the old CLI still works', expectData);

  it('keeps the records when all hosts reboot', async () => {
    await Promise.all(cluster.hosts.map((host) => lab.powerOff(cluster.lab, host)));
    await Promise.all(cluster.hosts.map((host) => lab.powerOn(cluster.lab, host, 'agent')));
    await Promise.all(cluster.hosts.map((host) => lab.waitForAgent(cluster.lab, host)));
    await Promise.all(managers.map((host) => shell(host, `echo ${expected.unlockKey} | $new cluster unlock`)));
    await healthy();
    await expectRecords('$new');
    await expectStore('h4', '3');
  });

  it('restores the old backup into a new cluster', async () => {
    for (const host of managers) await lab.powerOff(cluster.lab, host);
    await restore('old.snapshot');
    const restored = await show('$new', 'h4', 'spare');
    assert.deepEqual({ ...restored, volumes: '' }, { ...backedUp, volumes: '' });
    await eventually('the copy that was moved after the backup is found', async () => {
      const { volumes } = await show('$new', 'h4', 'spare');
      assert.match(
        volumes,
        /store_rows h2 stale .*\nstore_rows h3 stale .*\nstore_rows h4 active .*no report from h1, h2/,
      );
      return true;
    });
    await eventually('the records are stored as kinds', async () => {
      await shell('h4', 'rm -f restored.snapshot; $new cluster snapshot restored.snapshot');
      return (await recordTypesIn('restored.snapshot')).length === 0;
    });
  });
});
