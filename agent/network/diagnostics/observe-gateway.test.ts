import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Netlink, createNamespace, deleteNamespace, runOrThrow } from '../../host/index.ts';
import type { Translation } from '../gateway/addresses.ts';
import { mapRequests, tableRequests } from '../gateway/gateway-table.ts';
import type { NetworkRecord } from '../records.ts';
import { tuneRouter } from '../underlay/sysctl.ts';
import { observeGateway } from './observe-gateway.ts';

const network: NetworkRecord = {
  id: 'net',
  name: 'net',
  driver: 'overlay',
  scope: 'cluster',
  createdAtMs: 0,
  subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', range: '' }],
  internal: false,
  attachable: false,
  options: {},
  labels: {},
  device: '',
  vni: 1,
  mtu: 0,
};
const desired: Translation[] = [
  { family: 'ipv4', inner: '10.1.0.5', outer: '172.18.0.7', isHost: false },
  { family: 'ipv6', inner: 'fd01::5', outer: 'fd02::7', isHost: false },
];

// Needs root. No agent runs, so nothing repairs the faults.
test('a gateway is compared with its translations in both directions, and must forward', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'ts-gateway-'));
  const path = join(directory, 'net');
  createNamespace(path);
  t.after(() => {
    deleteNamespace(path);
    rmSync(directory, { recursive: true });
  });
  tuneRouter(path);
  assert.deepEqual(await observeGateway(path, []), { untranslated: [], differences: [] });
  assert.deepEqual((await observeGateway(path, desired)).untranslated, ['10.1.0.5', 'fd01::5']);

  using netlink = Netlink.open(path, 'netfilter');
  await netlink.transact([...tableRequests(network), ...mapRequests([], desired)]);
  assert.deepEqual(await observeGateway(path, desired), { untranslated: [], differences: [] });

  const faults = `nft delete element ip6 tallship-gateway inner '{ fd02::7 }'
    nft add element ip tallship-gateway outer '{ 10.1.0.9 : 172.18.0.9 }'
    echo 0 >/proc/sys/net/ipv4/ip_forward`;
  await runOrThrow('sh', ['-ec', faults], { networkNamespace: path });
  assert.deepEqual(await observeGateway(path, desired), {
    untranslated: ['fd01::5'],
    differences: [
      'the gateway has a stale translation of 10.1.0.9 to 172.18.0.9',
      'the gateway should translate fd02::7 to fd01::5',
      `the gateway does not forward; run \`nsenter --net=${path} sysctl net.ipv4.ip_forward=1\``,
    ],
  });
});
