import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { describe, it, type TestContext } from 'node:test';
import { labelsOfVolume } from '../../../manager/volumes/settings/index.ts';
import type { StorageEntryInput } from '../../../proto/gen/tallship/v1/StorageEntry.ts';
import { startCliCluster, suggestion, type CliCluster } from './cli-cluster.ts';

class Shop {
  readonly cli: CliCluster;

  constructor(cli: CliCluster) {
    this.cli = cli;
  }

  static async start(t: TestContext, formatVersion = 3): Promise<Shop> {
    const shop = new Shop(await startCliCluster(formatVersion));
    t.after(() => shop.cli.stop());
    return shop;
  }

  async run(line: string, expected = 0): Promise<string> {
    const { code, out, err } = await this.cli.tsctl(line);
    assert.equal(code, expected, out + err);
    return out + err;
  }

  async deploy(volume: object, { db = {}, flags = '', code = 0, more = {} } = {}): Promise<string> {
    const services = { db: { image: 'db', volumes: ['data:/data'], ...db }, ...more };
    const file = { name: 'shop', services, volumes: { data: volume, logs: {} } };
    await writeFile(`${this.cli.directory}/compose.yaml`, JSON.stringify(file));
    return this.run(`stack deploy --no-resolve-image --detach ${flags}`.trim(), code);
  }

  labels(name = 'shop_data'): object {
    return { ...labelsOfVolume(this.cli.cluster.store.view(), name) };
  }
}

const two = { 'tallship.copies': '2' };
const auto = { ...two, 'tallship.failover': 'auto' };

describe('volume labels', { concurrency: true }, () => {
  it('a label change alone shows in the plan and takes effect, on and off', async (t) => {
    const shop = await Shop.start(t);
    await shop.deploy({});
    const change = /~ volume shop_data: tallship.copies: unset -> 2/;
    assert.match(await shop.deploy({ labels: two }, { flags: '--dry-run' }), change);
    assert.deepEqual(shop.labels(), {});
    const output = await shop.deploy({ labels: two });
    assert.match(output, change);
    assert.doesNotMatch(output, /mounts/);
    assert.deepEqual(shop.labels(), two);
    assert.doesNotMatch(await shop.deploy({ labels: two }), /tallship.copies:/);
    assert.match(
      await shop.deploy({}),
      /: update\n +volumes: the settings of shop_data change \(tallship.copies\)\n[^]*tallship.copies: 2 -> unset/,
    );
    assert.deepEqual(shop.labels(), {});
  });

  it('volume update lasts until the file changes the same label', async (t) => {
    const shop = await Shop.start(t);
    await shop.deploy({ labels: two });
    await shop.run('volume update --label-add tallship.copies=1 --label-add tallship.backup=false shop_data');
    await shop.run('service update --detach --force shop_db');
    const overridden = await shop.deploy({ labels: two });
    assert.match(overridden, /warning: .*tallship.copies was changed to 1 later, and stays so/);
    await shop.run(suggestion(overridden, 'volume update'));
    assert.deepEqual(shop.labels(), { ...two, 'tallship.backup': 'false' });
    assert.doesNotMatch(await shop.deploy({ labels: two }), /was changed to/);
    await shop.run('volume update --label-add tallship.copies=1 shop_data');
    await shop.deploy({ labels: { 'tallship.copies': '3' } });
    assert.deepEqual(shop.labels(), { 'tallship.copies': '3', 'tallship.backup': 'false' });
    await shop.run('volume update --label-rm tallship.backup shop_data');
    assert.deepEqual(shop.labels(), { 'tallship.copies': '3' });
    assert.match(await shop.run('volume update --label-add team=a shop_data', 2), /cannot change the label "team"/);
    assert.match(await shop.run('volume update --label-add tallship.copies=0 shop_data', 2), /from 1 to 9/);
    assert.match(await shop.run('volume update shop_data', 2), /nothing to change/);
    assert.match(
      (await shop.cli.tsctl('volume update --label-add tallship.copies=2 other')).err,
      /no such named volume/,
    );
  });

  it('a mount sets labels for each slot, and one without labels leaves them alone', async (t) => {
    const shop = await Shop.start(t);
    const create = 'service create --detach --no-resolve-image';
    await shop.run(`${create} --name a --mount src=data-{{.Task.Slot}},dst=/data,volume-label=tallship.copies=2 app`);
    await shop.run('service scale --detach a=2');
    await shop.run(`${create} --name b --mount src=data-1,dst=/data app`);
    assert.deepEqual([shop.labels('data-1'), shop.labels('data-2')], [two, two]);
    const anonymous = await shop.run(`${create} --name c --mount dst=/data,volume-label=tallship.copies=2 app`, 2);
    assert.match(anonymous, /needs a named volume/);
  });

  it('an update outlasts the removal of the stack, as the volume does', async (t) => {
    const shop = await Shop.start(t);
    await shop.deploy({ labels: two });
    await shop.run('stack wait shop');
    await shop.run('volume update --label-add tallship.copies=3 shop_data');
    await shop.run('stack rm shop');
    await shop.deploy({ labels: two });
    assert.deepEqual(shop.labels(), { 'tallship.copies': '3' });
  });

  it('labels that a node reports count until they are updated, and end with the volume', async (t) => {
    const shop = await Shop.start(t);
    const { store, clock } = shop.cli.cluster;
    const report = async (...entries: StorageEntryInput[]): Promise<void> => {
      await store.update((tx) => tx.put('NODE_STORAGE', { id: 'node1', entries }));
      await clock.advance(10);
    };
    const entry = { source: 'made', state: 'STORAGE_EMPTY', labels: { byKey: two } } as const;
    await report(entry);
    assert.deepEqual(shop.labels('made'), two);
    assert.match(await shop.run('volume ls --cluster'), /^made .* not replicated until a service uses it$/m);
    await shop.run('volume update --label-rm tallship.copies made');
    await report({ ...entry, state: 'STORAGE_USED' });
    assert.deepEqual(shop.labels('made'), {});
    await report({ source: 'made', state: 'STORAGE_REMOVED' });
    assert.equal(store.view().get('VOLUME_SETTINGS', 'made'), undefined);
  });

  it('what cannot work is refused, and nothing is stored', async (t) => {
    const shop = await Shop.start(t);
    const cases: [volume: object, db: object, error: RegExp][] = [
      [{ labels: { 'tallship.copys': '2' } }, {}, /compose.yaml:1:\d+.*unknown label "tallship.copys"/],
      [{ labels: { 'tallship.copies': 'two' } }, {}, /tallship.copies must be .*, not "two"/],
      [{ labels: { ...two, 'tallship.copies.interval': '30' } }, {}, /a duration from 1s to 168h/],
      [{ labels: { 'tallship.backup': 'never' } }, {}, /must be "true" or "false"/],
      [{ labels: { 'tallship.failover': 'auto' } }, {}, /needs tallship.copies of 2 or more/],
      [{ labels: { ...auto, 'tallship.copies.interval': '10m' } }, {}, /max-age \(300s\) must be longer than/],
      [{ labels: { ...two, 'tallship.disposable': 'true' } }, {}, /on a disposable volume/],
      [{ labels: two, driver_opts: { type: 'tmpfs', device: 'tmpfs' } }, {}, /on a tmpfs volume/],
      [{ labels: two, driver_opts: { type: 'none', o: 'bind', device: '/srv' } }, {}, /with a device/],
      [{ labels: two, driver_opts: { size: '1g' } }, {}, /with a size/],
      [{}, { deploy: { labels: two } }, /no effect on a service; put it on the volume/],
      [{ labels: two }, { deploy: { labels: { 'tallship.disposable': '/data' } } }, /shop_db labels disposable/],
      [{ labels: two }, { deploy: { mode: 'global' } }, /global service shop_db/],
      [
        { labels: two },
        { deploy: { replicas: 2, placement: { max_replicas_per_node: 1 } } },
        /2 replicas of service shop_db get a separate copy/,
      ],
      [{ labels: auto }, { deploy: { update_config: { order: 'start-first' } } }, /start-first order of service/],
      [{ labels: auto }, { deploy: { labels: { 'tallship.outage-policy': 'wait' } } }, /outage-policy=wait/],
    ];
    for (const [volume, db, error] of cases) assert.match(await shop.deploy(volume, { db, code: 2 }), error);
    assert.equal(shop.cli.cluster.store.view().count('SERVICE'), 0);
    assert.deepEqual(shop.labels(), {});
    await shop.deploy({ labels: two }, { db: { deploy: { placement: { max_replicas_per_node: 1 } } } });
    assert.match(await shop.run('service scale --detach shop_db=2', 2), /get a separate copy/);
  });

  it('what a larger cluster or another label can put right only warns', async (t) => {
    const shop = await Shop.start(t);
    const db = { volumes: ['data:/data', 'logs:/logs'] };
    const plan = await shop.deploy({ labels: { ...auto, 'tallship.copies': '3' } }, { db });
    assert.match(plan, /warning: volume shop_data: tallship.copies=3 needs 3 nodes, but the cluster has 2/);
    assert.match(plan, /warning: .*auto needs 3 managers/);
    assert.match(plan, /warning: .*cannot fail over while it also keeps data in shop_logs/);
    const pinned = { deploy: { placement: { constraints: ['node.hostname==node1'] } } };
    assert.match(
      await shop.deploy({ labels: auto }, { db: pinned, flags: '--dry-run' }),
      /needs 2 nodes, but 1 can keep a copy: the placement of service shop_db excludes node2/,
    );
  });

  it('managers that would ignore the labels refuse them', async (t) => {
    const shop = await Shop.start(t, 2);
    assert.match(await shop.deploy({ labels: two }, { code: 2 }), /too old for replication/);
  });
});
