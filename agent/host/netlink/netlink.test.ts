import assert from 'node:assert/strict';
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { formatAddress } from '../../../proto/model/network/cidr.ts';
import { KernelError } from '../libc.ts';
import { createNamespace, deleteNamespace } from '../namespace.ts';
import {
  Netlink,
  NetlinkNotifications,
  addAddress,
  addRule,
  addressDump,
  changeLink,
  createLink,
  forwardingDump,
  getLink,
  linkDump,
  neighbourDump,
  multicastGroup,
  parseAddress,
  parseForwarding,
  parseLink,
  parseNeighbour,
  parseRoute,
  parseRule,
  readAddress,
  removeForwarding,
  removeLink,
  removeNeighbour,
  replaceForwarding,
  replaceNeighbour,
  replaceRoute,
  routeDump,
  ruleDump,
} from './index.ts';
import type { Message } from './index.ts';

/* Needs root: works in two network namespaces of its own. */

const directory = mkdtempSync(join(tmpdir(), 'ts-netlink-'));
const [host, inner] = [join(directory, 'host'), join(directory, 'inner')];
let netlink: Netlink;

before(() => {
  createNamespace(host);
  createNamespace(inner);
  netlink = Netlink.open(host);
});

after(() => {
  netlink.close();
  deleteNamespace(host);
  deleteNamespace(inner);
  rmSync(directory, { recursive: true });
});

const linkOf = async (socket: Netlink, name: string) => parseLink(await socket.ask(getLink(name)));

test('creates a veth pair with one end in a bridge and the other in a second namespace', async () => {
  const namespace = openSync(inner, 'r');
  await netlink.applyAll([createLink({ name: 'bridge0', kind: { kind: 'bridge' }, up: true })]);
  const bridge = await linkOf(netlink, 'bridge0');
  const peer = { name: 'eth0', mac: '02:00:00:00:00:07', mtu: 1400, namespace };
  await netlink.applyAll([
    createLink({ name: 'port0', kind: { kind: 'veth', peer }, masterIndex: bridge.index, up: true, mtu: 1400 }),
  ]);
  closeSync(namespace);
  const port = await linkOf(netlink, 'port0');
  assert.deepEqual([port.kind, port.masterIndex, port.up, port.mtu], ['veth', bridge.index, true, 1400]);
  using inside = Netlink.open(inner);
  const device = await linkOf(inside, 'eth0');
  assert.deepEqual([device.mac, device.mtu, device.index], ['02:00:00:00:00:07', 1400, port.peerIndex]);
});

test('IPv6 addresses are read in the form in which the model prints them', () => {
  for (let groups = 0; groups < 256; groups++) {
    const bytes = Buffer.alloc(16);
    for (let group = 0; group < 8; group++) if ((groups >> group) & 1) bytes.writeUInt16BE(0xffff, 2 * group);
    assert.equal(readAddress(bytes), formatAddress({ family: 6, value: BigInt(`0x${bytes.toString('hex')}`) }));
  }
});

test('IPv4 and IPv6 addresses and routes round-trip', async () => {
  using inside = Netlink.open(inner);
  const { index } = await linkOf(inside, 'eth0');
  const addresses = ['10.1.0.7/24', 'fd00:1::7/64'];
  const defaults = [
    { destination: '0.0.0.0/0', gateway: '10.1.0.1', index, table: 254 },
    { destination: '::/0', gateway: 'fd00:1::1', index, table: 254 },
  ];
  await inside.applyAll([
    changeLink(index, { up: true }),
    ...addresses.map((address) => addAddress({ index, address })),
    ...defaults.map(replaceRoute),
  ]);
  const seen = (await inside.dump(addressDump.type, addressDump.body)).map(parseAddress);
  for (const address of addresses) assert.ok(seen.some((each) => each.index === index && each.address === address));
  const routes = (await inside.dump(routeDump.type, routeDump.body)).map(parseRoute);
  for (const { destination, gateway } of defaults)
    assert.ok(routes.some((each) => each.destination === destination && each.gateway === gateway));
});

test('tunnel entries in the inner namespace are replaced, not duplicated', async () => {
  const namespace = openSync(inner, 'r');
  const kind = { kind: 'vxlan', vni: 4097, local: '192.0.2.1', port: 4789, proxy: true } as const;
  await netlink.applyAll([createLink({ name: 'vx0', kind, namespace, mtu: 1400 })]);
  closeSync(namespace);
  using inside = Netlink.open(inner);
  const device = await linkOf(inside, 'vx0');
  assert.deepEqual(device.vxlan, kind);
  const [index, mac] = [device.index, '02:00:00:00:00:09'];
  const neighbours = ['10.1.0.9', 'fd00:1::9'].map((address) => ({ index, address, mac }));
  await inside.applyAll([
    changeLink(index, { up: true }),
    replaceForwarding({ index, mac, vtep: '192.0.2.2' }),
    replaceForwarding({ index, mac, vtep: '192.0.2.3' }),
    ...neighbours.map(replaceNeighbour),
  ]);
  const dumpOf = ({ type, body }: { type: number; body: Buffer }) => inside.dump(type, body);
  const forwarding = async () =>
    (await dumpOf(forwardingDump(index))).map(parseForwarding).filter((each) => each.mac === mac);
  const known = async () => (await dumpOf(neighbourDump(index))).map(parseNeighbour).filter((each) => each.permanent);
  assert.deepEqual(await forwarding(), [{ index, mac, vtep: '192.0.2.3' }]);
  assert.deepEqual(
    await known(),
    neighbours.map((each) => ({ ...each, permanent: true })),
  );
  await inside.applyAll([removeForwarding({ index, mac, vtep: '192.0.2.3' }), ...neighbours.map(removeNeighbour)]);
  assert.deepEqual([...(await forwarding()), ...(await known())], []);
});

test('fwmark rules round-trip', async () => {
  const rules = (['ipv4', 'ipv6'] as const).map((family) => ({
    family,
    priority: 90,
    mark: 0x300,
    mask: 0xff00,
    table: 4003,
  }));
  await netlink.applyAll(rules.map(addRule));
  const seen = (await netlink.dump(ruleDump.type, ruleDump.body)).map(parseRule).filter((rule) => rule.priority === 90);
  assert.deepEqual(seen, rules);
});

test('an error names the action, and later requests still run', async () => {
  const link = { name: 'spare0', kind: { kind: 'bridge' } } as const;
  const results = await netlink.apply([createLink(link), createLink(link), removeLink('none'), removeLink('spare0')]);
  assert.deepEqual(
    results.map((error) => error?.errno),
    [undefined, 'EEXIST', 'ENODEV', undefined],
  );
  await assert.rejects(netlink.applyAll([removeLink('none')]), /cannot remove link none/);
  assert.ok(results[1] instanceof KernelError);
});

test('a batch larger than one send is fully answered', async () => {
  const names = Array.from({ length: 600 }, (_, index) => `none${index}`);
  const results = await netlink.apply(names.map(removeLink));
  assert.deepEqual(new Set(results.map((error) => error?.errno)), new Set(['ENODEV']));
  assert.ok((await netlink.dump(linkDump.type, linkDump.body)).length > 1);
});

test('reports external changes', async () => {
  const heard = Promise.withResolvers<void>();
  const onMessages = (messages: readonly Message[] = []): void => {
    if (messages.map(parseLink).some(({ name, up }) => name === 'bridge0' && !up)) heard.resolve();
  };
  using _ = new NetlinkNotifications({ namespacePath: host, groups: [multicastGroup.link], onMessages });
  const { index } = await linkOf(netlink, 'bridge0');
  await netlink.applyAll([changeLink(index, { up: false })]);
  await heard.promise;
});

test('a monitor recovers from an overrun even if the namespace is briefly unavailable', async () => {
  const path = join(directory, 'closed');
  createNamespace(path);
  const sockets = Array.from({ length: 12 }, () => Netlink.open(path));
  using inside = Netlink.open(path);
  await inside.applyAll([createLink({ name: 'bridge0', kind: { kind: 'bridge' } })]);
  const { index } = await linkOf(inside, 'bridge0');
  const lost = Promise.withResolvers<void>();
  const onMessages = (messages: readonly Message[] | undefined): void => {
    if (messages === undefined) lost.resolve();
  };
  using _ = new NetlinkNotifications({ namespacePath: path, groups: [multicastGroup.link], onMessages });
  deleteNamespace(path);
  const changes = Array.from({ length: 500 }, (_each, turn) => changeLink(index, { up: turn % 2 === 0 }));
  const done = Promise.all(sockets.map((socket) => socket.applyAll(changes)));
  await setImmediate();
  // Block the reader, so that the kernel drops events.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000);
  await done;
  createNamespace(path);
  await lost.promise;
  for (const socket of sockets) socket.close();
  deleteNamespace(path);
});
