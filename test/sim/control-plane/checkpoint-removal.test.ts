import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { app, start } from './checkpoint-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { follow } from './follow-advice.ts';

const restorable = (json: string): number[] =>
  JSON.parse(json).flatMap((one: { revision: number; checkpoint?: object }) => (one.checkpoint ? one.revision : []));

describe('stack checkpoint rm', { concurrency: 4 }, () => {
  it('deletes one checkpoint from its node once confirmed, and names each revision that loses it', async (t) => {
    const shop = await start(t, app('app:1'));
    await shop.deploy(app('app:1', undefined, { environment: ['A=1'] }));
    for (const image of ['app:2', 'app:3']) await shop.deploy(app(image));
    assert.match(await shop.run('stack checkpoint rm shop 1', { code: 1 }), /shop_data\n.*revision 1 or 2 .*\n.*--yes/);
    await shop.run('stack checkpoint rm 1', { code: 130, typed: 'n\n' });
    assert.equal(shop.copies().length, 2);
    await shop.run('stack checkpoint rm 1', { typed: 'y\n' });
    await shop.sim.clock.advance(5000);
    assert.equal(shop.copies().length, 1);
    assert.deepEqual(restorable(await shop.run('stack history -o json')), [3]);
    assert.match(await shop.run('stack rollback --with-data shop 2', { code: 1 }), /a user has deleted it/);
    await shop.run('stack rollback --with-data shop 3');
    assert.equal(shop.read('shop_data'), '2 a');
  });

  it('deletes all checkpoints, but never the data that a rollback has set aside', async (t) => {
    const shop = await start(t, app('app:1'));
    for (const image of ['app:2', 'app:3']) await shop.deploy(app(image));
    shop.write('shop_data', 'b');
    await shop.run('stack rollback --with-data');
    await shop.sim.clock.advance(10_000);
    await shop.run('stack checkpoint rm --all --yes');
    await shop.sim.clock.advance(5000);
    assert.deepEqual([shop.copies(), restorable(await shop.run('stack history -o json'))], [[], [3]]);
    assert.match(await shop.run('stack checkpoint rm --all'), /no checkpoint to delete/);
    const [, removal = ''] = /`tsctl (.*)`/.exec(await shop.run('stack checkpoint rm --yes 3', { code: 1 })) ?? [];
    await follow(new DataCluster(shop.sim), `${removal} --yes`);
    assert.deepEqual([restorable(await shop.run('stack history -o json')), shop.read('shop_data')], [[], '2 a']);
  });

  it('refuses a request that names no checkpoint', async (t) => {
    const shop = await start(t, app('app:1'));
    assert.match(await shop.run('stack checkpoint rm --yes', { code: 2 }), /either a revision or --all/);
    assert.match(await shop.run('stack checkpoint rm --all shop 1', { code: 2 }), /either a revision or --all/);
    assert.match(await shop.run('stack checkpoint rm --yes shop 1', { code: 3 }), /has no checkpoint/);
    await shop.run('stack checkpoint rm --all --yes other', { code: 3 });
  });
});
