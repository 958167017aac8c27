import assert from 'node:assert/strict';
import { it } from 'node:test';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { eventually, tolerateStalls } from './cluster.ts';
import {
  backUp,
  cluster,
  describeUpgrade,
  expectData,
  expectRaisedVersion,
  expectSameContainers,
  replicate,
  shell,
  upgrade,
  writeCompose,
} from './upgrade-scenario.ts';

// The upgrade from the release that introduced checkpoints. It stored no record of the copies that an operation keeps.

let backupId: string;

async function deployShop(cli: '$old' | '$new', release: number, flags = ''): Promise<string> {
  const db = {
    image: `registry:5000/db:${release}`,
    init: true,
    volumes: ['rows:/rows', 'files:/files'],
    deploy: {
      update_config: { monitor: '100ms' },
      placement: { constraints: ['node.hostname!=h1', 'node.hostname!=h3'] },
    },
  };
  const rows = { labels: { 'tallship.copies': '2', 'tallship.copies.interval': '5s' } };
  await writeCompose('shop.yaml', { services: { db }, volumes: { rows, files: {} } });
  return shell('h1', `${cli} stack deploy ${flags} -c shop.yaml shop`);
}

async function expectRows(...rows: string[]): Promise<void> {
  await eventually('the shop has its rows', async () => {
    assert.equal(await shell('h1', '$new task exec shop_db cat /rows/table'), rows.join('\n'));
    return true;
  });
}

await describeUpgrade('0bbc13b6', ['restic', 'btrfs'], () => {
  it('starts with a replicated volume, a checkpoint and a backup', async () => {
    await Promise.all([
      tolerateStalls(cluster),
      shell('h1', 'mkdir repository; $old backup configure --on h1 "$PWD/repository"'),
      ...[1, 2].map((release) =>
        pushImage(cluster.lab, { name: `db:${release}`, programs: [], command: ['sleep', `360${release}`] }),
      ),
    ]);
    await deployShop('$old', 1);
    await replicate('first');
    assert.match(await deployShop('$old', 2, '2>&1'), /\+ checkpoint of .*shop_rows/);
    await replicate('second');
    backupId = await backUp('$old');
  });

  it('replicates while versions are mixed', async () => {
    for (const host of ['h2', 'h3', 'h1']) await upgrade(host);
    await expectRaisedVersion();
    await replicate('mixed');
    await upgrade('h4');
  });

  it('has restarted no container, even after a deploy of the same file', async () => {
    assert.equal(JSON.parse(await deployShop('$new', 2, '-o json')).outcome, 'unchanged');
    await expectSameContainers();
  });

  it('keeps all data, and the old CLI still works', async () => {
    await expectData();
    await expectRows('first', 'second', 'mixed');
  });

  it("rolls back to the release's checkpoint, and back again", async () => {
    await shell('h1', '$new stack rollback --with-data --force shop 1');
    await expectRows('first');
    await shell('h1', '$new stack rollback --with-data --force shop 2');
    await expectRows('first', 'second', 'mixed');
  });

  it("restores the release's backup", async () => {
    await shell('h1', `$new backup restore --force --backup ${backupId} --stack shop`);
    await expectRows('first', 'second');
  });
});
