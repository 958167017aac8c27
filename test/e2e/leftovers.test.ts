import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { mainAddress } from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { shopImages } from '../../deploy/stacks/shop/images.ts';
import { allReady, closeCluster, eventually, fetchOn, listNodes, onHost, openCluster, tsctl } from './cluster.ts';
import type { Cluster } from './cluster.ts';

let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));

/**
 * What the kernel of a host holds, a line each: links, namespaces, mounts, control groups, rules, containers' processes. It leaves out the
 * mounts in /tmp, which a host inherits from the tests that were running on this machine when it started.
 */
async function kernelState(host: string): Promise<string[]> {
  const script = `
    ip -o link | sed 's/^[0-9]*: \\([^:@]*\\).*/link \\1/'
    for space in $(lsns -n -t net -o NS); do echo "network namespace $space"; done
    awk '$2 !~ /^\\/(proc|tmp)/ { print "mount", $2 }' /proc/self/mounts
    find /sys/fs/cgroup/ -mindepth 2 -type d | sed 's/^/control group /'
    for command in iptables ip6tables; do $command-save 2>/dev/null | grep '^-A' | sed "s/^/$command /"; done
    pgrep -l conmon | sed 's/^[0-9]* /process /'`;
  return (await onHost(cluster, host, ['sh', '-c', script])).trim().split('\n').toSorted();
}

async function kernelStates(): Promise<Record<string, string[]>> {
  const states = await Promise.all(cluster.hosts.map((host) => kernelState(host)));
  return Object.fromEntries(cluster.hosts.map((host, index) => [host, states[index] ?? []]));
}

/** Waits until every host holds nothing that it did not hold before. */
async function expectNothingNew(before: Readonly<Record<string, readonly string[]>>): Promise<void> {
  let added: string[] = [];
  await eventually('the hosts hold nothing new', async () => {
    const now = await kernelStates();
    added = cluster.hosts.flatMap((host) =>
      (now[host] ?? []).filter((line) => !before[host]?.includes(line)).map((line) => `${host}: ${line}`),
    );
    return added.length === 0;
  }).catch((error: unknown) => assert.fail(`${String(error)}\n${added.join('\n')}`));
}

test('the sample shop runs, answers on every host, and leaves nothing behind when it is removed', async () => {
  await Promise.all(shopImages.map((image) => pushImage(cluster.lab, image)));
  // The first stack brings what stays for good: the product's own chains and the network of published ports.
  const warmUp = ['--detach', '--init', '--name', 'warm-up', '--mode', 'global', '-p', '8070:80', cluster.image];
  await tsctl(cluster, ['service', 'create', ...warmUp]);
  for (const host of cluster.hosts) {
    await eventually(
      `${host} answers`,
      async () => (await fetchOn(cluster, host, `http://${mainAddress(host)}:8070/`)) !== '',
    );
  }
  await tsctl(cluster, ['service', 'rm', 'warm-up']);
  await eventually('the first service is gone', async () =>
    (await kernelState('h4')).every((line) => line !== 'process conmon'),
  );
  const before = await kernelStates();

  await tsctl(cluster, ['stack', 'deploy', '-c', `${cluster.lab.project}/deploy/stacks/shop/compose.yaml`, 'shop']);
  for (const host of cluster.hosts) {
    await eventually(`the shop counts visitors on ${host}`, async () =>
      /You are visitor \d+/.test(await fetchOn(cluster, 'h4', `http://${mainAddress(host)}:8080/`)),
    );
  }
  await tsctl(cluster, ['stack', 'rm', 'shop']);
  await expectNothingNew(before);
});

test('a node that is removed keeps no namespace, link, rule, mount or control group', async () => {
  await tsctl(cluster, [
    'service',
    'create',
    '--name',
    'everywhere',
    '--init',
    '--update-monitor=100ms',
    '--mode',
    'global',
    '-p',
    '8071:80',
    cluster.image,
  ]);
  await tsctl(cluster, ['cluster', 'leave'], { on: 'h5' });
  // The agent goes on as that of a single host, which has a bridge, rules and a control group of its own.
  const ofCluster = /ts-ingress|ts_gw|link tsv|overlay|conmon|tallship\/\w/;
  let held: string[] = [];
  await eventually('h5 holds nothing of the cluster', async () => {
    const state = await kernelState('h5');
    const spaces = state.filter((line) => line.startsWith('network namespace'));
    held = [...state.filter((line) => ofCluster.test(line)), ...spaces.slice(1)];
    return held.length === 0;
  }).catch((error: unknown) => assert.fail(`${String(error)}\n${held.join('\n')}`));
  await eventually('h5 counts as gone', async () =>
    (await listNodes(cluster)).every((node) => node.description.hostname !== 'h5' || node.status.state === 'DOWN'),
  );
  await tsctl(cluster, ['node', 'rm', 'h5']);
  const token = (await tsctl(cluster, ['cluster', 'token', 'worker', '--quiet'])).trim();
  const join = ['cluster', 'join', '--token', token, '--advertise-addr', mainAddress('h5'), mainAddress('h1')];
  await tsctl(cluster, join, { on: 'h5' });
  await allReady(cluster);
});
