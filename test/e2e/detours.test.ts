/** A dead link between a client and the only task of its server, in a cluster with the default settings. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { down, mainAddress } from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import {
  converged,
  deploy,
  eventually,
  fetchIn,
  onHost,
  openOwnCluster,
  tolerateStalls,
  tryTsctl,
  tsctl,
} from './cluster.ts';
import type { Cluster, Replica } from './cluster.ts';

let cluster: Cluster;
let client: Replica;

const on = (host: string): object => ({ placement: { constraints: [`node.hostname == ${host}`] } });
// The page takes many packets of the full size.
const serve = 'mkdir /www; seq 20000 >/www/index.html; exec httpd -f -p 80 -h /www';
const canDownload = async (): Promise<boolean> =>
  (await fetchIn(cluster, client, 'http://server')).trim().endsWith('20000');

before(async () => {
  cluster = await openOwnCluster('detours', { hostCount: 3, managerCount: 1 });
  await tolerateStalls(cluster);
  const image = await pushImage(cluster.lab, { name: 'test/detours:1', programs: [], command: ['true'] });
  const box = { image, init: true };
  await deploy(cluster, 'd', {
    services: {
      client: { ...box, command: ['sleep', '3600'], deploy: on('h2') },
      server: { ...box, command: ['sh', '-c', serve], deploy: on('h3') },
    },
  });
  await converged(cluster, 'd_server', 1);
  client = (await converged(cluster, 'd_client', 1))[0] ?? assert.fail();
  await eventually('the download works', canDownload);
  await onHost(cluster, 'h3', [
    'iptables',
    '-I',
    'INPUT',
    '-i',
    'eth0',
    '-s',
    mainAddress('h2'),
    '-p',
    'udp',
    '-j',
    'DROP',
  ]);
});
after(() => down(cluster.lab));

test('the client reaches its server through the third node, and the link is still reported', async () => {
  await eventually('the download works again', canDownload);
  const { code, stdout } = await tryTsctl(cluster, ['network', 'topology']);
  assert.equal(code, 1);
  assert.match(stdout, /h2: no reply from h3 over VXLAN; overlay networks take a detour through h1\n/);
  assert.doesNotMatch(stdout, /FDB|unexpected/);
  const trace = await tryTsctl(cluster, ['network', 'trace', 'd_client', 'server:80']);
  assert.match(trace.stdout, /replied in/);
  const link = await tryTsctl(cluster, ['network', 'trace', 'h2', 'h3']);
  assert.equal(link.code, 1);
  assert.match(link.stdout, /the firewall on h3 drops the packets.*take a detour through h1/s);
});

test('--data-path-detours off ends the detour, and on restores it', async () => {
  await tsctl(cluster, ['cluster', 'update', '--data-path-detours', 'off']);
  await eventually('the download fails', async () => !(await canDownload()));
  await tsctl(cluster, ['cluster', 'update', '--data-path-detours', 'on']);
  await eventually('the download works again', canDownload);
});
