import assert from 'node:assert/strict';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { NetworkStateInput } from '../../proto/gen/tallship/v1/NetworkState.ts';
import { interfaceNameOption } from '../../proto/model/network/interface-name.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { runOrThrow } from '../host/index.ts';
import { TestLab, ask, eventually, resolve } from './testing/lab.ts';
import type { TestHost } from './testing/lab.ts';
import type { AttachmentRequest, SandboxRequest } from './types.ts';

/* Needs root. Networks of one host alone; each test makes and removes its own containers. */

const lab = new TestLab();
let host: TestHost;

before(async () => {
  await lab.start(1);
  const [first] = lab.hosts;
  assert.ok(first);
  host = first;
});

after(() => lab.stop());

const on = (network: string, more: Partial<AttachmentRequest> = {}): AttachmentRequest => ({
  network,
  aliases: [],
  ...more,
});

function request(
  name: string,
  attachments: readonly AttachmentRequest[],
  more: Partial<SandboxRequest> = {},
): SandboxRequest {
  return {
    containerId: `${name}-id`,
    containerName: name,
    hostname: name,
    mode: 'networks',
    attachments,
    ports: [],
    dns: { servers: [], search: [], options: [] },
    extraHosts: [],
    sysctls: {},
    ...more,
  };
}

const withoutPrefixLength = (address: string | undefined): string => address?.split('/')[0] ?? '';
const port = (hostPort: number, hostIp = '') => ({ protocol: 'tcp', containerPort: 80, hostPort, hostIp }) as const;

test('containers of one bridge know each other by name; those of another bridge cannot be reached', async () => {
  await host.call('createNetwork', { name: 'front', ipv6: true });
  await host.call('createNetwork', { name: 'back' });
  const web = await host.call('setUp', request('web', [on('front', { aliases: ['www'] })]));
  const client = await host.call('setUp', request('client', [on('front')]));
  const stranger = await host.call('setUp', request('stranger', [on('back')]));
  await lab.serve(web.namespacePath, 80, 'web');
  const [endpoint] = web.endpoints;
  assert.deepEqual(await resolve(client.namespacePath, 'www'), [withoutPrefixLength(endpoint?.ipv4)]);
  assert.deepEqual(await resolve(client.namespacePath, 'web', 'AAAA'), [withoutPrefixLength(endpoint?.ipv6)]);
  assert.deepEqual(await resolve(stranger.namespacePath, 'web'), []);
  assert.equal(
    await ask(client.namespacePath, withoutPrefixLength(endpoint?.ipv6), 80),
    `web ${withoutPrefixLength(client.endpoints[0]?.ipv6)}`,
  );
  await assert.rejects(ask(stranger.namespacePath, withoutPrefixLength(endpoint?.ipv4), 80, 500), /ETIMEDOUT/);

  await host.call('connect', 'stranger-id', on('front'));
  assert.match(await ask(stranger.namespacePath, withoutPrefixLength(endpoint?.ipv4), 80), /^web /);
  assert.deepEqual(await resolve(stranger.namespacePath, 'web'), [withoutPrefixLength(endpoint?.ipv4)]);
  await assert.rejects(host.call('removeNetwork', 'front'), /front has active endpoints.*web/);
  await host.call('disconnect', 'stranger-id', 'front');
  await assert.rejects(ask(stranger.namespacePath, withoutPrefixLength(endpoint?.ipv4), 80, 500), /ETIMEDOUT/);

  for (const name of ['web', 'client', 'stranger']) await host.call('tearDown', `${name}-id`);
  await host.call('removeNetwork', 'front');
  await host.call('removeNetwork', 'back');
});

test('published ports answer from outside, from the host, and from the container itself', async () => {
  const web = await host.call('setUp', request('web', [on('bridge')], { ports: [port(8080), port(0, '127.0.0.1')] }));
  const free = web.ports[1]?.hostPort ?? 0;
  await lab.serve(web.namespacePath, 80, 'web');
  assert.equal(await ask(lab.client, host.address, 8080), 'web 10.77.9.2');
  assert.match(await ask(host.namespace, '127.0.0.1', 8080), /^web /);
  assert.match(await ask(web.namespacePath, host.address, 8080), /^web /);
  assert.match(await ask(host.namespace, '::1', 8080), /^web /);
  assert.match(await ask(lab.client, 'fd77:1::2', 8080), /^web /);
  assert.match(await ask(host.namespace, '127.0.0.1', free), /^web /);
  await assert.rejects(ask(lab.client, host.address, free), /ECONNREFUSED/);
  await host.call('tearDown', 'web-id');
  await assert.rejects(ask(lab.client, host.address, 8080), /ECONNREFUSED/);
});

test('loopback-only ports stay closed to the outside, also beside a public port of the same number', async () => {
  const range = [8180, 8181].map((number) => port(number, '127.0.0.1'));
  const local = await host.call('setUp', request('local', [on('bridge')], { ports: range }));
  const open = await host.call('setUp', request('open', [on('bridge')], { ports: [port(8180, host.address)] }));
  await lab.serve(local.namespacePath, 80, 'local');
  await lab.serve(open.namespacePath, 80, 'open');
  for (const { hostPort } of range) {
    assert.match(await ask(host.namespace, '127.0.0.1', hostPort), /^local /);
    await assert.rejects(ask(lab.client, 'fd77:1::2', hostPort), /ECONNREFUSED/);
  }
  for (const from of [lab.client, host.namespace, open.namespacePath]) {
    assert.match(await ask(from, host.address, 8180), /^open /);
    await assert.rejects(ask(from, host.address, 8181), /ECONNREFUSED/);
  }
  for (const name of ['local', 'open']) await host.call('tearDown', `${name}-id`);
});

test('who goes on sending datagrams to a published port reaches the container that has it now', async () => {
  const ports = [{ protocol: 'udp', containerPort: 53, hostPort: 5300, hostIp: '' } as const];
  const client = await lab.datagrams(lab.client);
  const send = (): void => client.send('?', 5300, host.address);
  send();
  for (const name of ['first', 'second']) {
    const { namespacePath } = await host.call('setUp', request(name, [on('bridge')], { ports }));
    const server = await lab.datagrams(namespacePath, 53);
    server.on('message', (_, from) => server.send(name, from.port, from.address));
    await eventually(async () => {
      const answer = once(client, 'message', { signal: AbortSignal.timeout(500) });
      send();
      assert.equal(String((await answer)[0]), name);
    });
    await host.call('tearDown', `${name}-id`);
  }
});

test('a taken host port is refused by name, and nothing is left of the attempt', async () => {
  const taken = 8099;
  await lab.serve(host.namespace, taken, 'another program');
  const second = request('second', [on('bridge')], { ports: [port(8081), port(taken)] });
  await assert.rejects(host.call('setUp', second), new RegExp(`${taken} failed: port is already allocated`));
  const first = await host.call('setUp', request('first', [on('bridge')], { ports: [port(8081)] }));
  await assert.rejects(
    host.call('setUp', { ...second, ports: [port(8081)] }),
    /8081 failed: port is already allocated/,
  );
  assert.equal(first.ports[0]?.hostPort, 8081);
  await host.call('tearDown', 'first-id');
  assert.deepEqual((await host.call('observe')).containers, []);
});

test('an internal network has no way out, nor in by published ports', async () => {
  await host.call('createNetwork', { name: 'inner', internal: true });
  const one = await host.call('setUp', request('one', [on('inner')]));
  const two = await host.call('setUp', request('two', [on('inner')]));
  await lab.serve(two.namespacePath, 80, 'two');
  await lab.serve(lab.client, 80, 'outside');
  assert.match(await ask(one.namespacePath, withoutPrefixLength(two.endpoints[0]?.ipv4), 80), /^two/);
  await assert.rejects(ask(one.namespacePath, '10.77.9.2', 80, 500), /ENETUNREACH|ETIMEDOUT/);
  await assert.rejects(
    host.call('setUp', request('three', [on('inner')], { ports: [port(8082)] })),
    /three cannot publish ports/,
  );
  await host.call('connect', 'one-id', on('bridge'));
  assert.equal(await ask(one.namespacePath, '10.77.9.2', 80), 'outside 10.77.1.2');
  for (const name of ['one', 'two']) await host.call('tearDown', `${name}-id`);
  await host.call('removeNetwork', 'inner');
});

test('an interface gets the name that it asks for, and the others avoid that name', async () => {
  const named = (network: string, name: string) => on(network, { driverOptions: { [interfaceNameOption]: name } });
  const setUp = (...attachments: AttachmentRequest[]) => host.call('setUp', request('one', attachments));
  for (const name of ['left', 'right']) await host.call('createNetwork', { name });
  for (const [name, fault] of [
    ['sixteen-letters!', /longer than 15/],
    ['lo', /reserves/],
    ['all', /reserves/],
    ...['a b', 'a/b', 'eth0:1', 'eth%d', 'é'].map((text) => [text, /printable ASCII/] as const),
  ] as const)
    await assert.rejects(setUp(named('left', name)), fault);
  await assert.rejects(setUp(named('left', 'lan'), named('right', 'lan')), /"lan" is used for more than one network/);

  const { namespacePath, endpoints } = await setUp(on('bridge'), named('left', 'eth0'));
  await assert.rejects(host.call('connect', 'one-id', named('right', 'eth1')), /already has an interface named "eth1"/);
  const added = await host.call('connect', 'one-id', named('right', 'lan'));
  const { stdout } = await runOrThrow('nsenter', [`--net=${namespacePath}`, 'ip', '-o', '-4', 'address']);
  assert.deepEqual([...stdout.matchAll(/(\S+) +inet (\S+)/g)].map(([, name, address]) => [name, address]).slice(1), [
    ['eth1', endpoints[0]?.ipv4],
    ['eth0', endpoints[1]?.ipv4],
    ['lan', added.ipv4],
  ]);
  await host.call('tearDown', 'one-id');
  for (const name of ['left', 'right']) await host.call('removeNetwork', name);
});

test('an exhausted IP range is named as the cause', async () => {
  await host.call('createNetwork', { name: 'ranged', subnets: [{ cidr: '10.8.0.0/24', range: '10.8.0.9/32' }] });
  await host.call('setUp', request('one', [on('ranged')]));
  const refusal = /no free address left in the IP range 10\.8\.0\.9\/32: .*larger range/;
  await assert.rejects(host.call('setUp', request('two', [on('ranged')])), refusal);
  await host.call('tearDown', 'one-id');
  await host.call('removeNetwork', 'ranged');
});

test('addresses can be chosen, run out, and are refused with a reason', async () => {
  const subnets = [{ cidr: '10.9.0.0/30', gateway: '10.9.0.2' }];
  await host.call('createNetwork', { name: 'tiny', subnets });
  const one = await host.call('setUp', request('one', [on('tiny', { ipv4: '10.9.0.1' })]));
  assert.equal(one.endpoints[0]?.ipv4, '10.9.0.1/30');
  await assert.rejects(
    host.call('setUp', request('two', [on('tiny')])),
    /tiny has no free address left in 10\.9\.0\.0\/30/,
  );
  await assert.rejects(
    host.call('setUp', request('two', [on('tiny', { ipv4: '10.9.0.1' })])),
    /10\.9\.0\.1 is already in use/,
  );
  await assert.rejects(
    host.call('setUp', request('two', [on('tiny', { ipv4: '10.8.0.1' })])),
    /10\.8\.0\.1 is outside the subnets/,
  );
  await assert.rejects(host.call('setUp', request('two', [on('absent')])), /network absent not found$/);
  const overlap = { name: 'other', subnets: [{ cidr: '10.9.0.0/16' }] };
  await assert.rejects(host.call('createNetwork', overlap), /10\.9\.0\.0\/16 overlaps 10\.9\.0\.0\/30 of network tiny/);
  await assert.rejects(
    host.call('createNetwork', { name: 'other', subnets: [{ cidr: '10.77.0.0/16' }] }),
    /this host's address/,
  );
  await assert.rejects(host.call('createNetwork', { name: 'tiny' }), /tiny already exists/);
  await assert.rejects(host.call('removeNetwork', 'bridge'), /pre-defined/);
  await host.call('tearDown', 'one-id');
  await host.call('removeNetwork', 'tiny');
});

test('a container gets the addresses of its last run if they are free', async () => {
  await host.call('createNetwork', { name: 'kept' });
  const [first] = (await host.call('setUp', request('first', [on('kept')]))).endpoints;
  assert.ok(first);
  await host.call('tearDown', 'first-id');
  const more = { previous: { [first.networkId]: first } };
  const [again] = (await host.call('setUp', request('first', [on('kept')], more))).endpoints;
  const [late] = (await host.call('setUp', request('late', [on('kept')], more))).endpoints;
  assert.deepEqual([again?.ipv4, again?.mac], [first.ipv4, first.mac]);
  assert.deepEqual([late?.ipv4 === first.ipv4, late?.mac === first.mac], [false, false]);
  for (const id of ['first-id', 'late-id']) await host.call('tearDown', id);
  await host.call('removeNetwork', 'kept');
});

test('a container that takes over an address is reachable at once', async () => {
  const subnets = [{ cidr: '10.88.7.0/24' }, { cidr: 'fd88:7::/64' }];
  await host.call('createNetwork', { name: 'reused', ipv6: true, subnets });
  const peer = await host.call('setUp', request('peer', [on('reused')]));
  const fixed = { ipv4: '10.88.7.9', ipv6: 'fd88:7::9' };
  for (const [name, chosen] of Object.entries({ old: {}, new: {}, own: { mac: '02:00:00:00:00:09' } })) {
    const { namespacePath } = await host.call('setUp', request(name, [on('reused', { ...fixed, ...chosen })]));
    await lab.serve(namespacePath, 80, name);
    for (const client of name === 'own' ? [host.namespace] : [host.namespace, peer.namespacePath])
      for (const address of Object.values(fixed)) assert.equal((await ask(client, address, 80)).split(' ')[0], name);
    // The server keeps the namespace, and so the interface, alive.
    await host.call('disconnect', `${name}-id`, 'reused');
    await host.call('tearDown', `${name}-id`);
  }
  await host.call('tearDown', 'peer-id');
  await host.call('removeNetwork', 'reused');
});

test('macvlan containers are neighbours of the host on its own wire', async () => {
  const subnets = [{ cidr: '10.77.1.0/24', range: '10.77.1.128/25' }];
  await host.call('createNetwork', { name: 'wire', driver: 'macvlan', subnets, options: { parent: 'eth0' } });
  const one = await host.call('setUp', request('one', [on('wire')]));
  const two = await host.call('setUp', request('two', [on('wire')]));
  await lab.serve(two.namespacePath, 80, 'two');
  assert.equal(
    await ask(one.namespacePath, withoutPrefixLength(two.endpoints[0]?.ipv4), 80),
    `two ${withoutPrefixLength(one.endpoints[0]?.ipv4)}`,
  );
  await host.call('disconnect', 'one-id', 'wire');
  for (const name of ['one', 'two']) await host.call('tearDown', `${name}-id`);
  await host.call('removeNetwork', 'wire');
  const lost = { name: 'lost', driver: 'macvlan', options: { parent: 'eth7' } };
  await assert.rejects(host.call('createNetwork', lost), /parent interface eth7 does not exist/);
});

test('the MAC address of a macvlan container is free after its teardown, although its namespace lingers', async (t) => {
  const subnets = [{ cidr: '10.68.0.0/24' }];
  await host.call('createNetwork', { name: 'held', driver: 'macvlan', subnets, options: { parent: 'eth0' } });
  t.after(async () => {
    await host.call('tearDown', 'successor-id');
    await host.call('removeNetwork', 'held');
  });
  const attachments = [on('held', { mac: '02:42:0a:44:00:09' })];
  for (const name of ['hook', 'renamer']) {
    const { namespacePath } = await host.call('setUp', request(name, attachments, { ownMaster: true }));
    const ip = (line: string): Promise<unknown> =>
      runOrThrow('nsenter', [`--net=${namespacePath}`, 'ip', 'link', 'set', ...line.split(' ')]);
    if (name === 'renamer') for (const line of ['eth0 down', 'eth0 name lan', 'lan up']) await ip(line);
    // The open file delays the namespace's destruction, as a busy kernel does.
    const namespace = openSync(namespacePath, 'r');
    t.after(() => closeSync(namespace));
    await host.call('tearDown', `${name}-id`);
  }
  const { endpoints } = await host.call('setUp', request('successor', attachments));
  assert.equal(endpoints[0]?.mac, '02:42:0a:44:00:09');
});

for (const [family, address] of [
  ['IPv4', '10.67.0.9'],
  ['IPv6', 'fd67::9'],
] as const) {
  test(`a neighbour learns the new MAC address when a macvlan container takes an ${family} address`, async (t) => {
    const subnets = [{ cidr: '10.67.0.0/24' }, { cidr: 'fd67::/64' }];
    await host.call('createNetwork', {
      name: 'lan',
      driver: 'macvlan',
      ipv6: true,
      subnets,
      options: { parent: 'eth0' },
    });
    t.after(async () => {
      for (const name of ['neighbour', 'mover']) await host.call('tearDown', `${name}-id`);
      await host.call('removeNetwork', 'lan');
    });
    const { namespacePath } = await host.call('setUp', request('neighbour', [on('lan')]));
    const inNeighbour = async (...command: string[]): Promise<string> =>
      (await runOrThrow('nsenter', [`--net=${namespacePath}`, ...command])).stdout;
    const entry = (verb: string, ...rest: string[]): Promise<string> =>
      inNeighbour('ip', 'neighbour', verb, address, 'dev', 'eth0', ...rest);
    const makeStale = (): Promise<string> => entry('replace', 'lladdr', '02:00:00:00:00:01', 'nud', 'stale');
    const learns = (mac: string | undefined): Promise<unknown> =>
      eventually(async () => assert.match(await entry('show'), new RegExp(`lladdr ${mac}`)));
    const attachment = on('lan', family === 'IPv4' ? { ipv4: address } : { ipv6: address });

    // The neighbour misses the first announcement, and gets another. With ARP, each is a request and a reply.
    const [match, packets] = family === 'IPv4' ? [`arp saddr ip ${address}`, 2] : ['icmpv6 type nd-neighbor-advert', 1];
    await inNeighbour(
      'nft',
      `table netdev loss {
        chain in { type filter hook ingress device eth0 priority 0; ${match} numgen inc mod 100 < ${packets} counter drop; }
      }`,
    );
    await makeStale();
    const { endpoints } = await host.call('setUp', request('mover', [attachment]));
    await learns(endpoints[0]?.mac);
    assert.match(await inNeighbour('nft', 'list', 'ruleset'), new RegExp(`counter packets ${packets} `));

    await host.call('tearDown', 'mover-id');
    await host.call('setUp', request('mover', []));
    await makeStale();
    await learns((await host.call('connect', 'mover-id', attachment)).mac);
  });
}

test('the cluster may tell a macvlan network anew, as it does with each change of its endpoints', async () => {
  const subnets = [{ cidr: '10.66.0.0/24', gateway: '10.66.0.1', range: '' }];
  const spec = { labels: {}, driverOptions: { parent: 'eth0' }, internal: false, attachable: false, ipv6: false };
  const network = {
    id: 'net1',
    version: 1,
    createdAtMs: 0,
    updatedAtMs: 0,
    vni: 0,
    error: '',
    removing: false,
    subnets,
    spec: { name: 'wire', driver: 'macvlan', subnets, ...spec },
  };
  const lists = { endpoints: [], services: [], removedEndpointIds: [], removedServiceIds: [] };
  const state = { networkId: 'net1', incremental: false, baseVersion: 0, ...lists };
  for (const version of [1, 2]) await host.call('applyNetwork', network, { ...state, version });
  await host.call('removeNetwork', 'net1');
});

test('a container may use the host’s network or another container’s, and files tell its names', async () => {
  const own = await host.call(
    'setUp',
    request('own', [on('bridge')], { extraHosts: ['db:10.1.1.1', 'outer:host-gateway'] }),
  );
  const guest = await host.call('setUp', request('guest', [], { mode: 'container', joins: 'own-id' }));
  const free = await host.call('setUp', request('free', [], { mode: 'host' }));
  const none = await host.call('setUp', request('none', []));
  assert.equal(guest.namespacePath, own.namespacePath);
  assert.equal(free.namespacePath, '');
  assert.match(own.resolvConf, /^nameserver 127\.0\.0\.11\n/);
  assert.match(own.hosts, /10\.1\.1\.1\tdb\n172\.17\.0\.1\touter\n172\.17\.0\.\d+\town\n$/);
  assert.deepEqual(none.endpoints, []);
  await host.call('tearDown', 'guest-id');
  await lab.serve(own.namespacePath, 80, 'own');
  await assert.rejects(
    host.call('setUp', request('late', [], { mode: 'container', joins: 'gone' })),
    /gone: it is not running/,
  );
  for (const name of ['own', 'free', 'none']) await host.call('tearDown', `${name}-id`);
});

test('many containers at once get addresses of their own and leave nothing', async () => {
  const names = Array.from({ length: 30 }, (_, index) => `many${index}`);
  const boxes = await Promise.all(names.map((name) => host.call('setUp', request(name, [on('bridge')]))));
  assert.equal(new Set(boxes.map((each) => each.endpoints[0]?.ipv4)).size, names.length);
  await Promise.all(names.map((name) => host.call('tearDown', `${name}-id`)));
  // The kernel ends namespaces in its own time.
  await eventually(async () => {
    const { containers, differences, networks } = await host.call('observe');
    assert.deepEqual([containers, differences, networks.flatMap((each) => each.ports)], [[], [], []]);
  });
});

const cluster = (id: string, name: string, driver: string) =>
  decode('Network', encode('Network', { id, spec: { name, driver } }));
const state = (networkId: string, more: NetworkStateInput = {}) =>
  decode('NetworkState', encode('NetworkState', { networkId, version: 1, ...more }));

test('a network of the cluster that has the name of one of every host can go again', async () => {
  for (const name of ['host', 'none', 'bridge']) {
    await host.call('applyNetwork', cluster(`cluster-${name}`, name, name), state(`cluster-${name}`));
    await host.call('removeNetwork', `cluster-${name}`);
  }
  const left = (await host.call('listNetworks')).map(({ name, scope }) => `${scope} ${name}`);
  assert.deepEqual(left.toSorted(), ['local bridge', 'local host', 'local none']);
});

test('one container that cannot be taken over does not keep the agent from starting', async () => {
  const { namespacePath } = await host.call('setUp', request('odd', [on('bridge')]));
  const web = await host.call('setUp', request('web', [on('bridge')]));
  await host.kill();
  // Its name server's sockets are lost, and there is no place for new ones.
  await runOrThrow('ip', ['address', 'flush', 'dev', 'lo'], { networkNamespace: namespacePath });
  const record = readFileSync(join(lab.directory, 'host1/run/sandboxes/odd-id.json'), 'utf8');
  process.kill(Number(/"holder":(\d+)/.exec(record)?.[1]));
  await host.start();
  assert.deepEqual(await resolve(web.namespacePath, 'web'), [withoutPrefixLength(web.endpoints[0]?.ipv4)]);
  for (const name of ['odd', 'web']) await host.call('tearDown', `${name}-id`);
});

test('one container whose namespace cannot be entered does not hold up the changes of its networks', async () => {
  const shop = cluster('shop', 'shop', 'bridge');
  await host.call('applyNetwork', shop, state('shop'));
  const odd = await host.call('setUp', request('odd', [on('shop')]));
  const web = await host.call('setUp', request('web', [on('shop')]));
  await lab.serve(web.namespacePath, 80, 'web');
  await runOrThrow('umount', [odd.namespacePath]);
  const services = [{ id: 'shop', name: 'shop', ipv4: '10.9.9.9' }];
  const endpoints = [{ id: 'web', serviceId: 'shop', ipv4: withoutPrefixLength(web.endpoints[0]?.ipv4), ready: true }];
  await host.call('applyNetwork', shop, state('shop', { version: 2, services, endpoints }));
  assert.match(await ask(web.namespacePath, '10.9.9.9', 80), /^web /);
  for (const name of ['odd', 'web']) await host.call('tearDown', `${name}-id`);
  await host.call('removeNetwork', 'shop');
});
