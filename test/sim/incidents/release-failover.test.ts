import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Installation } from './installation.ts';

for (const restart of ['always', 'no', 'on-failure:2'])
  test(`a release that crashes after a failover leaves its data to no earlier version (restart: ${restart})`, async (t) => {
    const cluster = await Installation.start(t, 3);
    const file = (image: string): object => ({
      services: { db: { image, restart, volumes: ['data:/data'] } },
      volumes: { data: { labels: { 'tallship.copies': '2', 'tallship.copies.interval': '5s' } } },
    });
    const writers: string[] = [];
    cluster.programs.set('db:1', { step: () => void writers.push('db:1') });
    cluster.programs.set('db:2', {
      step(run) {
        writers.push('db:2');
        run.exit(1);
      },
    });
    for (const node of [1, 3]) await cluster.tsctl(`node update --availability pause node${node}`);
    await cluster.deploy(file('db:1'));
    await cluster.tsctl('node update --availability active node3');
    await cluster.wait(15_000);
    cluster.host(2).powerOff();
    await cluster.wait(40_000);
    await cluster.type('tsctl stack deploy --no-resolve-image --detach -c - shop', JSON.stringify(file('db:2')));
    await cluster.type('tsctl volume promote --force --host-is-off shop_data');
    await cluster.wait(20_000);
    cluster.host(2).powerOn();
    await cluster.wait(40_000);
    assert.deepEqual([...new Set(writers.slice(writers.indexOf('db:2')))], ['db:2']);
  });
