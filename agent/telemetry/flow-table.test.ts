import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { createNamespace, deleteNamespace, Netlink, type KernelRequest } from '../host/index.ts';
import { elementsMax, type Family } from './flow-rules.ts';
import { FlowTable, type CountedFlow } from './flow-table.ts';

/** Needs root. Both ends of every connection are in one network namespace that has no other interface than loopback. */
async function openNamespace(
  t: TestContext,
  family: Family,
): Promise<{ table: FlowTable; run: (...command: string[]) => string }> {
  const directory = mkdtempSync(join(tmpdir(), 'ts-flows-'));
  const path = join(directory, 'net');
  createNamespace(path);
  const table = new FlowTable(path, family);
  t.after(() => {
    table[Symbol.dispose]();
    deleteNamespace(path);
    rmSync(directory, { recursive: true });
  });
  const run = (...command: string[]): string =>
    execFileSync('nsenter', [`--net=${path}`, ...command], { encoding: 'utf8' });
  run(
    'sh',
    '-ec',
    'ip link set lo up; for n in 1 2; do ip addr add 10.9.0.$n dev lo; ip addr add fd09::$n dev lo nodad; done',
  );
  await table.install();
  return { table, run };
}

const traffic = `
  const [, host, vip] = process.argv;
  const dial = (host, port) => new Promise((done) => net.connect({ host, port }).end('x'.repeat(1000)).resume().on('error', done).on('close', done));
  net.createServer((socket) => socket.resume().end('y'.repeat(5000))).listen(80, async () => {
    dial(host, 83);
    dial(host, 84);
    for (let i = 0; i < 20; i++) await dial(vip, 80);
    for (const port of [81, 81, 82]) await dial(host, port);
    await dial(net.isIPv6(host) ? '::1' : '127.0.0.1', 80);
    const udp = dgram.createSocket(net.isIPv6(host) ? 'udp6' : 'udp4').on('error', () => process.exit());
    udp.connect(85, host, () => udp.send('x'));
  });`;

function outcomes(flows: readonly CountedFlow[]): string[] {
  return flows
    .filter(({ side }) => side === 'outbound')
    .map(
      ({ key, counts }) => `${key.port}/${key.protocol} ${counts.connections} ${counts.refused} ${counts.unanswered}`,
    )
    .toSorted();
}

for (const [family, ip, host, vip] of [
  ['ipv4', 'ip', '10.9.0.1', '10.9.0.2'],
  ['ipv6', 'ip6', 'fd09::1', 'fd09::2'],
] as const) {
  test(`counts short, refused and unanswered ${family} connections`, async (t) => {
    const { table, run } = await openNamespace(t, family);
    run(
      'nft',
      `table inet test {
      chain nat { type nat hook output priority -100; ${ip} daddr ${vip} dnat ${ip} to ${host}; }
      chain filter {
        type filter hook output priority 0
        tcp dport 82 reject with tcp reset
        tcp dport 83 drop
        tcp dport 84 reject with icmpx type host-unreachable
      }
    }`,
    );
    run(process.execPath, '-e', traffic, host, vip);
    const { flows, dropped } = await table.read();
    // A SYN that is dropped here leaves no conntrack entry, so on a slow machine its retransmission is another attempt.
    const attempts = (port: number): number | undefined =>
      flows.find(({ key }) => key.port === port)?.counts.connections;
    assert.deepEqual(outcomes(flows), [
      '80/tcp 20 0 0',
      '81/tcp 2 2 0',
      '82/tcp 1 1 0',
      `83/tcp ${attempts(83)} 0 0`,
      `84/tcp ${attempts(84)} 0 0`,
      '85/udp 1 1 0',
    ]);
    assert.equal(dropped, 0);
    const [client, server] = flows.filter(({ key }) => key.port === 80);
    assert.ok(client && server);
    assert.deepEqual(client.key, { peer: host, target: vip, protocol: 'tcp', port: 80 });
    assert.ok(
      client.counts.bytesSent > 20_000 && client.counts.bytesSent < 50_000 && client.counts.bytesReceived > 100_000,
    );
    // Over loopback, both ends share a conntrack entry, and only the client sees it as new.
    assert.deepEqual([server.side, server.counts], ['inbound', { ...client.counts, connections: 0 }]);
    assert.deepEqual(outcomes((await table.read()).flows), [
      `83/tcp 0 0 ${attempts(83)}`,
      `84/tcp 0 0 ${attempts(84)}`,
    ]);
    assert.deepEqual((await table.read()).flows, []);
    assert.doesNotMatch(run('nft', 'list', 'ruleset'), /invalid/);
  });

  test(`leaves inbound ${family} overlay connections to their source, and notices traffic after an idle time`, async (t) => {
    const { table, run } = await openNamespace(t, family);
    const countedSides = async (address: string): Promise<string[]> => {
      run('bash', '--norc', '-c', `! (: >/dev/tcp/${address}/81) 2>/dev/null`);
      return (await table.read()).flows.map(({ side }) => side);
    };
    await table.update([{ address: `${host}/24`, gateway: '' }]);
    for (let idle = 0; idle < 4; idle++) assert.deepEqual((await table.read()).flows, []);
    assert.deepEqual(await countedSides(host), ['outbound']);
    assert.deepEqual(await countedSides(vip), ['outbound', 'inbound']);
    await table.update([]);
    assert.deepEqual(await countedSides(host), ['outbound', 'inbound']);
  });

  test(`counts the ${family} connections that reach an overlay address through its gateway`, async (t) => {
    const { table, run } = await openNamespace(t, family);
    const isCounted = async (address: string, gateway: string): Promise<boolean> => {
      await table.update([{ address, gateway }]);
      run(
        process.execPath,
        '-e',
        `net.connect({ host: '${host}', port: 81, localAddress: '${vip}' }).on('error', () => {})`,
      );
      return (await table.read()).flows.some(({ side }) => side === 'inbound');
    };
    assert.equal(await isCounted(`${host}/24`, host), false, 'another container');
    assert.equal(await isCounted(`${host}/24`, vip), true, 'the host');
    assert.equal(await isCounted(`${host}/${family === 'ipv4' ? 32 : 128}`, host), true, 'an outside client');
  });
}

test('a port scan fills the table, is counted as dropped, and leaves room again', async (t) => {
  const { table, run } = await openNamespace(t, 'ipv4');
  run('nft', 'table ip test { chain filter { type filter hook prerouting priority 0; drop; }; }');
  const scan = (first: number, last: number): string =>
    run('bash', '--norc', '-c', `for port in {${first}..${last}}; do echo >/dev/udp/10.9.0.1/$port; done`);
  scan(1, 4000);
  // The first read can miss elements while the kernel resizes the set.
  const reads = [await table.read(), await table.read(), await table.read()];
  const recorded = reads.flatMap(({ flows }) => flows).length;
  assert.ok(recorded > 0 && recorded <= elementsMax);
  assert.equal(reads[0]?.dropped, 4000 - recorded);
  scan(5000, 5000);
  assert.deepEqual(outcomes((await table.read()).flows), ['5000/udp 1 0 0']);
});

test('installing again replaces the table, and removing it leaves nothing', async (t) => {
  const { table, run } = await openNamespace(t, 'ipv4');
  const rules = run('nft', 'list', 'ruleset');
  await table.install();
  assert.equal(run('nft', 'list', 'ruleset'), rules);
  await table.remove();
  assert.equal(run('nft', 'list', 'ruleset'), '');
  await assert.rejects(table.read(), { errno: 'ENOENT' });
});

// This test comes last, because the process remembers that the module is missing.
test('a kernel without nft_socket still counts flows', async (t) => {
  const transact: Netlink['transact'] = Reflect.get(Netlink.prototype, 'transact');
  const misspelled = ({ body, ...request }: KernelRequest): KernelRequest => ({
    ...request,
    body: Buffer.from(body.toString('latin1').replace('socket\0', '_ocket\0'), 'latin1'),
  });
  t.mock.method(Netlink.prototype, 'transact', function (this: Netlink, requests: readonly KernelRequest[]) {
    return transact.call(this, requests.map(misspelled));
  });
  const { table, run } = await openNamespace(t, 'ipv4');
  assert.doesNotMatch(run('nft', 'list', 'ruleset'), /socket/);
  run('bash', '--norc', '-c', '! (: >/dev/tcp/10.9.0.1/81) 2>/dev/null');
  assert.deepEqual(outcomes((await table.read()).flows), ['81/tcp 1 1 0']);
});
