import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { runOrThrow } from '../../host/index.ts';
import { TestLab, ask, eventually } from '../testing/lab.ts';
import { testNetwork, testNode, testRequest, testState, testTask } from '../testing/policies.ts';

// Needs root. One host with an overlay network and a macvlan network on its LAN. The client is in another subnet, behind the LAN's router.

const lab = new TestLab();
const host = () => lab.hosts[0] ?? assert.fail();
const sh = async (networkNamespace: string, script: string): Promise<string> =>
  (await runOrThrow('sh', ['-ec', script], { networkNamespace })).stdout.trim();
const onLan = (number: number) => ({
  network: 'lan',
  aliases: [],
  ipv4: `10.77.1.${number}`,
  ipv6: `fd77:1::${number}`,
});

/** Starts a server on the overlay network, and on the LAN with this gateway priority. Its port 80 is published as 8000 + `number`. */
async function start(number: number, gatewayPriority?: number): Promise<string> {
  const request = { ...testRequest(testTask('hub', { host: 1, number })), containerId: `c${number}`, ownMaster: false };
  const lan = gatewayPriority === undefined ? [] : [{ ...onLan(number), gatewayPriority }];
  const ports = [{ protocol: 'tcp', containerPort: 80, hostPort: 8000 + number, hostIp: '' }] as const;
  const sandbox = await host().call('setUp', { ...request, attachments: [...request.attachments, ...lan], ports });
  await lab.serve(sandbox.namespacePath, 80, 'hub');
  return sandbox.namespacePath;
}

async function answersBothWays(number: number): Promise<void> {
  assert.equal(await ask(lab.client, onLan(number).ipv4, 80), 'hub 10.77.9.2');
  assert.equal(await ask(lab.client, onLan(number).ipv6, 80), 'hub fd77:9::2');
  assert.equal(await ask(lab.client, '10.77.1.2', 8000 + number), 'hub 10.77.9.2');
  assert.equal(await ask(lab.client, 'fd77:1::2', 8000 + number), 'hub fd77:9::2');
  // The router is a client on the LAN itself.
  for (const prefix of ['10.77.1.', 'fd77:1::']) {
    assert.equal(await ask(lab.router, `${prefix}${number}`, 80), `hub ${prefix}1`);
    assert.equal(await ask(lab.router, `${prefix}2`, 8000 + number), `hub ${prefix}1`);
  }
}

before(async () => {
  await lab.start(1);
  await host().call('applyNodes', [testNode(1)]);
  await host().call('applyNetwork', testNetwork(1), testState('net1', []));
  const subnets = [
    { cidr: '10.77.1.0/24', gateway: '10.77.1.1', range: '' },
    { cidr: 'fd77:1::/64', gateway: 'fd77:1::1', range: '' },
  ];
  await host().call('createNetwork', {
    name: 'lan',
    driver: 'macvlan',
    options: { parent: 'eth0' },
    subnets,
    ipv6: true,
  });
  await lab.serve(lab.client, 80, 'outside');
  await lab.serve(lab.router, 80, 'router');
});

after(() => lab.stop());

for (const [number, priority, way, source] of [
  [60, 0, 'the overlay network', '10.77.1.2'],
  [61, 1, 'the LAN', '10.77.1.61'],
] as const)
  test(`a macvlan address and a published port both answer, with the default route on ${way}`, async () => {
    const path = await start(number, priority);
    // Neighbour discovery waits until the link-local addresses are known to be unique.
    await eventually(() => answersBothWays(number));
    assert.equal(await ask(path, '10.77.9.2', 80), `outside ${source}`);
    assert.equal(await ask(path, '10.77.1.1', 80), `router 10.77.1.${number}`);
  });

test('the rules come and go with the macvlan network, and are repaired', async () => {
  const path = await start(62);
  const rules = (): Promise<string> => sh(path, 'ip -4 rule; ip -6 rule');
  const without = await rules();
  assert.doesNotMatch(without, /^32(699|70)/m);
  await host().call('connect', 'c62', onLan(62));
  await eventually(() => answersBothWays(62));
  assert.equal(await ask(await start(63), '10.1.0.62', 80), 'hub 10.1.0.63');
  await sh(path, 'ip link delete eth1');
  await eventually(() => answersBothWays(62));
  await host().call('disconnect', 'c62', 'lan');
  assert.equal(await rules(), without);
});
