/** Faults that only a real kernel shows, each followed to its remedy. Most take minutes to be confirmed, so they are planted together. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { followRemedy, type OnCall } from '../remedies/follow-remedy.ts';
import { tryTsctl, tsctl, withFile } from './cluster.ts';
import { cluster, plantRule, shell, start, stop } from './faulty-hosts.ts';
import { onCallAt } from './on-call.ts';

const image = `${lab.registryAddress}/test/faults:1`;
const program = (script: string, more: object = {}): object => ({
  image,
  init: true,
  command: ['sh', '-c', script],
  ...more,
});
const server = (more?: object): object => program('exec busybox httpd -f -p 80 -h /bin', more);
const clientOf = (host: string, more?: object): object =>
  program('while busybox sleep 2; do busybox timeout 2 busybox wget -q -O /dev/null http://$$PEER/sh; done', {
    environment: { PEER: host },
    ...more,
  });
const compose = {
  services: {
    closed: program('echo cannot read app.conf; exec busybox sleep 3600', { ports: ['8201:80'] }),
    hidden: server({ ports: ['8202:80'], networks: ['inner'] }),
    db: server(),
    refused: clientOf('db:81'),
    denied: clientOf('db:80', { deploy: { labels: { 'tallship.allow-to': 'closed' } } }),
    lost: clientOf('hidden:80'),
  },
  networks: { inner: { internal: true } },
};
const floatingIp = lab.mainAddress('h1').replace(/\d+$/, '200');
let onCall: OnCall;

before(async () => {
  await start('network-remedies');
  onCall = onCallAt(cluster);
  await withFile('compose.yaml', JSON.stringify(compose), (path) =>
    tsctl(cluster, ['stack', 'deploy', '--detach', '-c', path, 'n']),
  );
  const directory = '/var/lib/tallship/manager';
  await shell('h2', `mkdir -p ${directory}; mount -t tmpfs -o ro read-only ${directory}`);
  await tsctl(cluster, ['node', 'promote', 'h2']);
  // All hosts share the kernel's limit, so only the file that shows it is replaced. The entries are real.
  await shell('h1', 'echo 2 >/run/limit; mount --bind /run/limit /proc/sys/net/netfilter/nf_conntrack_max');
});
after(stop);

it('a floating IP whose hook fails', async () => {
  const hook = '/etc/tallship/hooks/provider';
  for (const host of cluster.hosts)
    await shell(host, `mkdir -p /etc/tallship/hooks; printf '#!/bin/sh\\nexit 3\\n' >${hook}; chmod 755 ${hook}`);
  await tryTsctl(cluster, ['ingress', 'ip', 'add', '--hook', 'provider', floatingIp]);
  await followRemedy(onCall, 'floating-ip-down', 'ingress ip ls', {
    check: ({ stderr }) => assert.match(stderr, /exited with code 3/),
  });
});

it('a full conntrack table', () =>
  followRemedy(onCall, 'kernel-table-full', 'doctor', { code: 1, shows: /^h1 .*nf_conntrack_max/m }));

it('connections to a port on which nothing listens', () =>
  followRemedy(onCall, 'connections-failing', 'network trace', { object: 'n_refused', code: 1, shows: /listens/ }));

it('connections that a policy denies', () =>
  followRemedy(onCall, 'connections-failing', 'network flows', { object: 'n_denied', shows: /allow-to/ }));

it('lookups of a service on another network', () =>
  followRemedy(onCall, 'lookups-failing', 'network trace', {
    object: 'n_lost',
    code: 3,
    check: ({ stderr }) => assert.match(stderr, /hidden/),
  }));

it('a program that never opens its published port', () =>
  followRemedy(onCall, 'port-closed', 'service logs', { object: 'n_closed', shows: /cannot read app.conf/ }));

it('a published port of a service that has only an internal network', () =>
  followRemedy(onCall, 'port-blocked', 'service inspect', { object: 'n_hidden', shows: /n_inner/ }));

it('a promoted node whose manager cannot start', () =>
  followRemedy(onCall, 'manager-not-voting', 'doctor', { code: 1, shows: /^h2 +node +error/m }));

it('a link that loses packets', async (t) => {
  await plantRule(t, 'router', 'FORWARD -p udp --dport 4789 -m statistic --mode random --probability 0.2 -j DROP');
  await followRemedy(onCall, 'link-degraded', 'network trace', { code: 1, shows: /loss|lost/ });
});
