import assert from 'node:assert/strict';
import { it } from 'node:test';
import { eventually, tolerateStalls } from './cluster.ts';
import {
  backUp,
  cluster,
  describeUpgrade,
  expectData,
  expectRaisedVersion,
  expectSameContainers,
  image,
  on,
  replicate,
  shell,
  upgrade,
  writeCompose,
} from './upgrade-scenario.ts';

// The upgrade from the release that introduced limited credentials and stored variables.

const quick = { update_config: { monitor: '100ms' } };
/** The credential is limited to the stack `shop`, and has grants for the secrets `shared` and `spare`. */
const asDeployer = 'export TALLSHIP_CREDENTIAL_FILE=ci;';
const listCredentials = "credential ls --format '{{.Name}} {{.Role}} {{.Stacks}} {{.Grants}}'";

const shop = {
  services: {
    db: {
      image,
      init: true,
      environment: { GREETING: '${GREETING:?}' },
      volumes: ['rows:/rows', 'files:/files'],
      secrets: ['shared', 'shop_key'],
      deploy: { ...quick, placement: { constraints: ['node.hostname!=h1', 'node.hostname!=h3'] } },
    },
  },
  secrets: { shared: { external: true }, shop_key: { external: true } },
  volumes: { rows: { labels: { 'tallship.copies': '2', 'tallship.copies.interval': '5s' } }, files: {} },
};

/** A stack whose objects have names that begin with `shop_`, but which is not the deployer's. */
const neighbour = {
  services: { db: { image, init: true, volumes: ['data:/data'], deploy: { ...on('h3'), ...quick } } },
  volumes: { data: {} },
};

const create = (name: string, flags: string): string =>
  `service create -d --replicas 0 --name ${name} --label com.docker.stack.namespace=shop ${flags} ${image}`;

/** The deployer's commands, in the order in which they run, each with its exit code on the release. */
const rights: Readonly<Record<string, number>> = {
  'task exec shop_db true': 0,
  'stack env ls -p shop': 0,
  'secret inspect shop_key': 0,
  [create('shop_probe', '--mount src=shop_files,dst=/f --secret shop_key --secret shared --network shop_default')]: 0,
  'service rm shop_probe': 0,
  'task exec app_db true': 3,
  'service inspect shop_eu_db': 3,
  'secret inspect app_password': 3,
  'stack env set -p app A=1': 1,
  'secret rm spare': 1,
  [create('shop_thief', '--mount src=app_data,dst=/f')]: 1,
  [create('shop_thief', '--mount src=shop_eu_data,dst=/f')]: 1,
  [create('shop_thief', '--publish 8080:80')]: 1,
  'backup ls': 1,
};

let backupId: string;
let taskIds: string;
let credentials: string;

async function expectRights(cli: '$old' | '$new'): Promise<void> {
  const commands = Object.keys(rights);
  const script = commands.map((command) => `${cli} ${command} >/dev/null && echo 0 || echo $?`).join('\n');
  const codes = (await shell('h1', `${asDeployer} ${script}`)).split('\n');
  assert.deepEqual(Object.fromEntries(commands.map((command, index) => [command, Number(codes[index])])), rights);
  const list = `${asDeployer} for kind in service secret; do ${cli} $kind ls --format '{{.Name}}' | sort; done`;
  assert.equal(await shell('h1', list), 'shop_db\nshared\nshop_key\nspare');
}

async function expectShop(...lines: string[]): Promise<void> {
  const read = `${asDeployer} $new task exec shop_db sh -c 'echo $GREETING; cat /files/file /rows/table'`;
  await eventually('the shop has its data', async () => {
    assert.equal(await shell('h1', read), lines.join('\n'));
    return true;
  });
}

await describeUpgrade('b18d9c5f', ['restic', 'btrfs'], () => {
  it('starts with a replicated volume, stored variables, a limited credential and a backup', async () => {
    await Promise.all([tolerateStalls(cluster), writeCompose('shop.yaml', shop), writeCompose('eu.yaml', neighbour)]);
    await Promise.all([
      shell('h1', '$old stack deploy -c eu.yaml shop_eu'),
      shell('h1', 'mkdir repository; $old backup configure --on h1 "$PWD/repository"'),
      shell(
        'h1',
        `$old secret create shared password
        $old secret create spare password
        $old credential create --role deployer --stack shop --grant secret:shared --grant secret:spare ci >ci
        ${asDeployer}
        $old secret create shop_key password
        $old stack env set -p shop GREETING=hello
        $old stack deploy -c shop.yaml shop
        $old task exec shop_db sh -c 'echo file >/files/file'`,
      ),
    ]);
    await Promise.all([replicate('old'), expectRights('$old')]);
    backupId = await backUp('$old');
    taskIds = await shell('h1', '$old stack ps -q shop');
    credentials = await shell('h1', `$old ${listCredentials}`);
  });

  it("keeps the credential's rights, and replicates, while versions are mixed", async () => {
    for (const host of ['h2', 'h3', 'h1']) await upgrade(host);
    await expectRaisedVersion();
    await Promise.all([replicate('mixed'), expectRights('$old')]);
    await upgrade('h4');
  });

  it('has restarted no container, even after a deploy of the same file', async () => {
    const result = await shell('h1', `${asDeployer} $new stack deploy -o json -c shop.yaml shop`);
    assert.equal(JSON.parse(result).outcome, 'unchanged');
    assert.equal(await shell('h1', '$old stack ps -q shop'), taskIds);
    await expectSameContainers();
  });

  it('keeps all data, and the old CLI still works', async () => {
    await expectData();
    await expectShop('hello', 'file', 'old', 'mixed');
  });

  it('keeps the stored variables and the rights of the credential', async () => {
    const variables = "$new stack env ls -p shop --show-values --format '{{.Name}}={{.Value}}'";
    assert.equal(await shell('h1', variables), 'GREETING=hello');
    assert.equal(await shell('h1', `$new ${listCredentials}`), credentials);
    await Promise.all([replicate('new'), expectRights('$new')]);
  });

  it("restores the release's backup, and leaves the stack to its deployer", async () => {
    await shell('h1', "$new task exec shop_db sh -c 'echo changed >/files/file'");
    await shell('h1', `$new backup restore --force --backup ${backupId} --stack shop`);
    await expectShop('hello', 'file', 'old');
    await shell('h1', `${asDeployer} $new stack env set -p shop GREETING=bye; $new stack deploy -c shop.yaml shop`);
    await expectShop('bye', 'file', 'old');
  });
});
