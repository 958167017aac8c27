/** Faults in which something takes requests and never answers: a DNS server, and an application. */
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { followRemedy, listEntries } from '../remedies/follow-remedy.ts';
import { deploy, eventually, onHost, openOwnCluster, tsctl, type Cluster } from './cluster.ts';
import { onCallAt } from './on-call.ts';

const shop = String.raw`busybox mkdir -p /w/cgi-bin; echo ok >/w/index.html
  printf '#!/bin/sh\n(echo query; busybox sleep 300) | busybox nc db 5432\n' >/w/cgi-bin/order; busybox chmod +x /w/cgi-bin/order; busybox httpd -f -p 8000 -h /w`;
const labels = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '8000', 'tallship.domain.https': 'off' };
let cluster: Cluster;

function shell(script: string): Promise<string> {
  return onHost(cluster, 'h1', ['sh', '-ec', script]);
}

before(async () => {
  cluster = await openOwnCluster('no-answer', { hostCount: 1, managerCount: 1 });
  const image = await pushImage(cluster.lab, { name: 'test/shell:1', programs: [], command: ['sh'] });
  const run = (script: string): object => ({ image, init: true, command: ['sh', '-c', script] });
  await shell('for protocol in udp tcp; do iptables -I OUTPUT -p $protocol --dport 53 -j DROP; done');
  await deploy(cluster, 'shop', {
    services: {
      web: { ...run(shop), deploy: { labels } },
      db: run('busybox nc -ll -p 5432 -e busybox sleep 300'),
      pay: run('while :; do busybox nslookup pay.example.test. & busybox sleep 2; done'),
    },
  });
});
after(() => lab.down(cluster.lab));

suite('without an answer', { concurrency: true }, () => {
  test('a DNS server that never answered is a problem, which can be acknowledged', async () => {
    const onCall = onCallAt(cluster);
    const address = lab.mainAddress('router');
    const shows = new RegExp(`upstream DNS server ${address} does not answer queries from h1`);
    await followRemedy(onCall, 'dns-server-down', 'network check', { shows });
    const entry = (await listEntries(onCall)).find(({ kind }) => kind === 'dns-server-down');
    const { id, nodeIds, serviceIds } = entry ?? assert.fail('the entry has ended');
    assert.deepEqual([nodeIds.length, serviceIds.length], [1, 1]);
    await tsctl(cluster, ['status', 'ack', id]);
    assert.doesNotMatch((await onCall.type('tsctl status')).stdout, new RegExp(`${address} does not answer`));
  });

  test('orders that begin to hang are a problem, and the suggested statistics show them', async () => {
    const onCall = onCallAt(cluster);
    const visit = 'curl -s -o /dev/null -m 5 -H "Host: shop.test" http://127.0.0.1';
    await eventually('the shop is served', () => shell(`${visit} -f`).then(() => true));
    // The shop first needs a past in which every request was answered.
    await shell(`for i in $(seq 80); do ${visit}; sleep 1; done`);
    assert.ok(!(await listEntries(onCall)).some(({ kind }) => kind.startsWith('requests-')));
    await shell(`(for i in $(seq 300); do ${visit}; ${visit}/cgi-bin/order & sleep 1; done) >/dev/null 2>&1 &`);
    await followRemedy(onCall, 'requests-failing', 'service stats', {
      shows: /^\w+ +shop_web .* [1-4]\d\.\d+% +[\d.]+ms/m,
    });
    const { stdout } = await onCall.type('tsctl status');
    assert.match(stdout, /now: shop_web waits for shop_db:5432 \(no reply on \d+\s+connections/);
    assert.match(await tsctl(cluster, ['service', 'stats', 'shop_web']), / [3-6]\d\.\d+% +[\d.]+ms/);
  });
});
