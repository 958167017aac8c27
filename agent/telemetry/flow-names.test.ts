import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gatewayDenial, overlayDenial, type Denial } from '../network/policy/denials.ts';
import { gatewayNetworkName, type EndpointRecord, type NetworkRecord } from '../network/records.ts';
import { testGuard, testNode, testTask } from '../network/testing/policies.ts';
import { FlowNames } from './flow-names.ts';
import type { Side } from './flow-rules.ts';

const db = testTask('db', { host: 1, number: 11 });
const web = testTask('web', { host: 2, number: 12 });
const ports = [
  { protocol: 'TCP', targetPort: 80, publishedPort: 8080, mode: 'INGRESS', name: '', hostIp: '' } as const,
];
const names = new FlowNames(
  {
    nodeId: 'node1',
    nodes: [1, 2].map(testNode),
    networks: new Map(),
    states: new Map(),
    sandboxes: new Map(),
    published: [{ serviceId: 'db', name: 'db', nodeIds: ['node1'], ports }],
  },
  [],
);
const counted = { name: '', family: 'ipv4', audit: false, protocolNumber: 6, port: 80, attempts: 3 } as const;

function describe(denial: Denial | undefined): string {
  assert.ok(denial);
  const { source, destination, protocol, port, via, denial: cause } = names.denied(denial);
  const [from, to] = [source, destination].map(({ kind, service, address }) => `${kind} ${service || address}`);
  return `${from} > ${to} ${port}/${protocol} [${via}] ${cause?.rule} x${cause?.attempts}`;
}

test('a denial on an overlay names both services, and the one whose list denied it', () => {
  const attempts = { ...counted, source: web.mac, destination: db.mac };
  const describeIn = overlayDenial('net1', [db, web]);
  assert.equal(
    describe(describeIn({ ...attempts, direction: 'allow-from' })),
    'container web > container db 80/tcp [] allow-from of db x3',
  );
  assert.equal(
    describe(describeIn({ ...attempts, direction: 'allow-to' })),
    'container web > container db 80/tcp [] allow-to of web x3',
  );
});

test('a denial on the gateway bridge names the outside peer, or the published service', () => {
  const describeIn = gatewayDenial([testGuard(db)]);
  assert.equal(
    describe(describeIn({ ...counted, direction: 'allow-from', source: '192.0.2.1', destination: db.ipv4 })),
    'external 192.0.2.1 > container db 80/tcp [published] allow-from of db x3',
  );
  assert.equal(
    describe(describeIn({ ...counted, direction: 'allow-to', source: db.ipv4, destination: '10.77.2.2', port: 8080 })),
    'container db > service db 8080/tcp [published] allow-to of db x3',
  );
});

test('a denial behind a gateway has the addresses of the ordinary flow', () => {
  const guard = testGuard(db);
  const at = (ipv4: string, gatewayIpv4: string): EndpointRecord => ({
    ...guard.record,
    endpoint: { ...guard.record.endpoint, ipv4, gatewayIpv4, ipv6: '' },
  });
  const outer = at('172.18.0.7/16', '172.18.0.1');
  const sandbox = { ...guard.sandbox, endpoints: [{ ...at('10.1.0.11/24', '10.1.0.1'), outer }] };
  const attempts = { ...counted, direction: 'allow-from', source: '172.18.0.1', destination: '172.18.0.7' } as const;
  const denial = gatewayDenial([{ ...guard, sandbox, record: outer }])(attempts);
  const { source, destination } = names.denied(denial ?? assert.fail());
  assert.deepEqual([source.name, source.address, destination.address], ['host1', '10.1.0.1', '10.1.0.11']);
});

test("a denial of a node's address in the routing mesh names both nodes that may have it", () => {
  const clients = ['10.255.0.2', '10.77.2.2'].map((source) => {
    const denial = gatewayDenial([testGuard(db)])({
      ...counted,
      direction: 'allow-from',
      source,
      destination: db.ipv4,
    });
    return names.denied(denial ?? assert.fail()).source.name;
  });
  assert.deepEqual(clients, ['host2 or host1', 'host2']);
});

test('traffic for a group counts as copies only where it is known to be on an overlay', () => {
  const { sandbox, record } = testGuard(db);
  const overlay: NetworkRecord = {
    id: 'net1',
    name: 'net1',
    driver: 'overlay',
    scope: 'cluster',
    createdAtMs: 0,
    subnets: [],
    internal: false,
    attachable: false,
    options: {},
    labels: {},
    device: '',
    vni: 1,
    mtu: 0,
  };
  const view = { nodeId: 'node1', nodes: [], states: new Map(), sandboxes: new Map(), published: [] };
  const onOverlay = new FlowNames({ ...view, networks: new Map([['net1', overlay]]) }, []);
  const on = (networkId: string, ipv4: string): EndpointRecord => ({
    ...record,
    endpoint: { ...record.endpoint, networkId, networkName: networkId, ipv4 },
  });
  const alone = [on('net1', '10.1.0.11/24')];
  const withGateway = [...alone, on(gatewayNetworkName, '172.18.0.7/16')];
  const name = (endpoints: EndpointRecord[], side: Side, peer: string, target = peer): string | undefined => {
    const container = { sandbox: { ...sandbox, endpoints }, service: 'db' };
    const flow = onOverlay.name(container, side, { peer, target, protocol: 'udp', port: 5353 });
    return flow && `${flow.source.kind} > ${flow.destination.kind} [${flow.via}]`;
  };
  assert.equal(name(alone, 'outbound', '224.0.0.251'), undefined);
  assert.equal(name(withGateway, 'outbound', '224.0.0.251'), 'container > external []');
  assert.equal(name(withGateway, 'outbound', '10.1.0.255'), undefined);
  assert.equal(name(alone, 'inbound', 'fe80::9', 'ff02::fb'), 'container > container [multicast]');
  assert.equal(name(withGateway, 'inbound', 'fe80::9', 'ff02::fb'), 'external > container []');
});
