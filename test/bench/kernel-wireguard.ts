import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { runOrThrow } from '../../agent/host/index.ts';
import { TestLab, ask, eventually, type TestHost } from '../../agent/network/testing/lab.ts';
import { testNetwork, testNode, testRequest, testState, testTask } from '../../agent/network/testing/policies.ts';
import { FlowTable } from '../../agent/telemetry/flow-table.ts';
import { countOption, interleaved, Results } from './comparison.ts';
import { measureLatency } from './network-latency.ts';
import { trafficPort as port } from './network-service.ts';
import { measureThroughput } from './network-throughput.ts';
import { installPrograms } from './peer-programs.ts';

/**
 * An encrypted overlay network beside a plain WireGuard tunnel between the same two hosts, both on the WireGuard of Debian's kernel. The
 * benchmark runs itself in a guest with that kernel; the part `here` uses this machine's instead.
 */

export const parts: readonly string[] = ['here'];
export const options: readonly string[] = ['rounds'];

interface Side {
  readonly name: string;
  readonly clientNamespace: string;
  readonly serverNamespace: string;
  readonly address: string;
}

const shell = async (networkNamespace: string, script: string): Promise<string> =>
  (await runOrThrow('sh', ['-ec', script], { networkNamespace })).stdout.trim();

/** Set up as wg-quick would, with the default MTU of 1420. */
async function plainTunnel({ hosts }: TestLab): Promise<Side> {
  const [client = assert.fail(), server = assert.fail()] = hosts;
  for (const { namespace, number } of hosts)
    await shell(
      namespace,
      `ip link add plain type wireguard
      wg genkey | wg set plain listen-port 51820 private-key /dev/stdin
      ip address add 192.0.2.${number}/24 dev plain && ip link set plain up`,
    );
  for (const peer of hosts) {
    const key = await shell(peer.namespace, 'wg show plain public-key');
    const { namespace } = peer === client ? server : client;
    await shell(
      namespace,
      `wg set plain peer ${key} allowed-ips 192.0.2.${peer.number} endpoint ${peer.address}:51820`,
    );
  }
  return {
    name: 'WireGuard',
    clientNamespace: client.namespace,
    serverNamespace: server.namespace,
    address: '192.0.2.2',
  };
}

/** As by default, the whole cluster is encrypted, and flows are counted. */
async function encryptedOverlay({ hosts }: TestLab): Promise<Side> {
  const nodes = await Promise.all(
    hosts.map(async (host) => {
      const encryption = { publicKey: await host.call('publicKey'), all: true, keyGeneration: 0 };
      return { ...testNode(host.number), encryption };
    }),
  );
  const tasks = hosts.map(({ number }) => testTask('bench', { host: number, number: 10 + number }));
  const paths: string[] = [];
  for (const [at, host] of hosts.entries()) {
    const task = tasks[at] ?? assert.fail();
    await host.call('applyNodes', nodes);
    await host.call('applyNetwork', testNetwork(1), testState('net1', tasks));
    const { namespacePath } = await host.call('setUp', testRequest(task));
    using flows = new FlowTable(namespacePath, 'ipv4');
    await flows.install([{ address: `${task.ipv4}/24`, gateway: '10.1.0.1' }]);
    paths.push(namespacePath);
    assert.equal((await host.call('observe')).encryption?.implementation, 'kernel');
  }
  const [clientNamespace = '', serverNamespace = ''] = paths;
  return { name: 'encrypted overlay', clientNamespace, serverNamespace, address: '10.1.0.12' };
}

async function compare(rounds: number): Promise<void> {
  const lab = new TestLab();
  const stopped: TestHost[] = [];
  try {
    await lab.start(2);
    const sides = [await encryptedOverlay(lab), await plainTunnel(lab)];
    for (const { clientNamespace, serverNamespace, address } of sides) {
      await lab.serve(serverNamespace, port + 1, '', ['0.0.0.0']);
      await eventually(() => ask(clientNamespace, address, port + 1));
    }
    // The agents are not on the data path. Emulated, their periodic work takes the guest's one CPU for seconds, from either side.
    for (const host of lab.hosts) {
      await host.kill();
      stopped.push(host);
    }
    const results = new Results(sides);
    for (const side of interleaved(sides, rounds)) {
      const { requestUs, connectionUs, gbits } = measureLatency({ ...side, listenPort: port, port });
      results.add(side, 'request, us', requestUs);
      results.add(side, 'new connection, us', connectionUs);
      results.add(side, 'one block at a time, Gbit/s', gbits);
      const ends = { client: { namespace: side.clientNamespace }, server: { namespace: side.serverNamespace } };
      // The first second, in which TCP's window grows, is left out.
      results.add(side, 'iperf3, Gbit/s', await measureThroughput({ ...side, ...ends, port }, '-O 1 -t 3'));
    }
    console.log(await shell(lab.router, 'uname -sr'));
    results.print();
  } finally {
    // Only a running agent removes its namespaces when the lab stops.
    for (const host of stopped) await host.start();
    await lab.stop();
  }
}

export async function run(selected: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const rounds = countOption(given, 'rounds', 10);
  if (selected.includes('here')) return compare(rounds);
  installPrograms(['iperf3']);
  const args = [join(import.meta.dirname, 'main.ts'), 'kernel-wireguard', 'here', `rounds=${rounds}`];
  execFileSync(join(import.meta.dirname, '../vm/on-debian-kernel'), [process.execPath, ...args], { stdio: 'inherit' });
}
