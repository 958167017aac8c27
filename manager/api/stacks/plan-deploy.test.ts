import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import type { ChangeInput } from '../../../proto/gen/tallship/v1/Change.ts';
import type { DesiredStackInput } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { HostListenerInput } from '../../../proto/gen/tallship/v1/HostListener.ts';
import type { HostReportInput } from '../../../proto/gen/tallship/v1/HostReport.ts';
import type { PublishedPortInput } from '../../../proto/gen/tallship/v1/PublishedPort.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { formatCapabilities } from '../../../proto/model/cluster/format-version.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import { assumeSubnets } from '../../allocator/index.ts';
import type { RaftStatus } from '../../raft/index.ts';
import { createMemoryStore, type Store } from '../../store/index.ts';
import { planChanges } from '../objects/change.ts';
import { parseChange } from '../objects/object-change.ts';
import { checkChanges, checkDeploy, type CheckOptions } from './plan-deploy.ts';
import { find } from '../../../proto/rpc/objects/find.ts';

const labels = { [stackLabel]: 's' };
const status = {} as RaftStatus;
let store: Store;
let reports: Record<string, HostReportInput>;
let probes: number;
let options: CheckOptions;

beforeEach(async () => {
  store = createMemoryStore();
  reports = { h1: {}, h2: {} };
  probes = 0;
  const openTunnel: CheckOptions['openTunnel'] = async (nodeId) => {
    probes += 1;
    const report = reports[nodeId];
    if (report === undefined) throw new AppError('nodeDisconnected', 'not connected');
    return {
      write: async () => undefined,
      close: () => undefined,
      async *[Symbol.asyncIterator]() {
        yield { data: encode('HostReport', report), end: true, error: '' };
      },
    };
  };
  options = { store, raft: { status: () => status }, openTunnel };
  await store.update((tx) => {
    tx.create('CLUSTER', { formatVersion: 3, spec: { dataPathPort: 4789 } });
    for (const number of [1, 2]) {
      const [id, address] = [`h${number}`, `192.0.2.${number}`];
      const addresses = [address, `198.51.100.${number}`];
      tx.create('NODE', {
        id,
        description: { hostname: id, capabilities: formatCapabilities, addresses, storage: {} },
        status: { state: 'READY', address },
        ...(number === 1 && { manager: { address: `${address}:2377` } }),
      });
    }
  });
});

function service(name: string, spec: ServiceSpecInput = {}): ServiceSpecInput {
  const container = { image: 'web', ...spec.task?.container };
  return { name, labels, replicas: 1, ...spec, task: { ...spec.task, container } };
}

const publishing = (name: string, port: PublishedPortInput, spec: ServiceSpecInput = {}): ServiceSpecInput =>
  service(name, { ...spec, ports: [{ targetPort: 80, ...port }] });

const attached = (name: string, ipv4 = '', replicas = 1): ServiceSpecInput =>
  service(name, { replicas, task: { networks: [{ network: 'net', ipv4 }] } });

const mounting = (volumeOptions: Record<string, string>, source = 'data'): ServiceSpecInput =>
  service('db', {
    task: { container: { mounts: [{ type: 'VOLUME', source, target: '/data', volumeOptions, volumeLabels: labels }] } },
  });

const network = (cidr: string) => ({ name: 'net', labels, driver: 'overlay', subnets: [{ cidr }] });

async function write(change: ChangeInput): Promise<void> {
  const changes = [parseChange(decode('Change', encode('Change', change)))];
  await checkChanges(options, changes);
  await store.update((tx) => planChanges(tx, changes, status));
  await store.update(assumeSubnets);
}

const create = (spec: ServiceSpecInput): Promise<void> => write({ action: 'CREATE', object: { service: { spec } } });

/** The warnings, or the lines of the error. */
async function plan(desired: DesiredStackInput): Promise<string> {
  const before = store.view();
  const result = await checkDeploy(options, 's', decode('DesiredStack', encode('DesiredStack', desired))).then(
    (warnings) => warnings.map((warning) => `warning: ${warning}`).join('\n'),
    (error: unknown) => (error instanceof AppError ? error.message : assert.fail(String(error))),
  );
  assert.equal(store.view(), before);
  return result;
}

test('a plan lists every problem of every step once', async () => {
  await create(service('agent'));
  await create(publishing('other', { publishedPort: 81 }, { labels: {} }));
  const lost = { networks: [{ network: 'nowhere' }], container: { secrets: [{ source: 'key', target: 'key' }] } };
  const lines = await plan({
    networks: [network('198.51.100.0/24')],
    services: [
      attached('fine'),
      service('agent', { mode: 'GLOBAL', replicas: 0 }),
      service('lost', { task: lost }),
      publishing('web', { publishedPort: 81 }),
    ],
    groups: [{ services: ['fine', 'agent'] }, { services: ['lost', 'web'] }],
    externalVolumes: ['old'],
  });
  const expected = [
    /^subnet 198.51.100.0\/24 contains the address 198.51.100.1 of node h1/,
    /^service agent is replicated and its mode cannot be changed/,
    /^service lost uses network nowhere.*service lost uses secret key/,
    /^port 81\/tcp is already published by service other/,
    /^external volume old does not exist on any node/,
  ];
  assert.equal(lines.split('\n').length, expected.length, lines);
  for (const [at, line] of lines.split('\n').entries()) assert.match(line, expected[at] ?? /^$/);
});

test('a missing secret or network hides no other problem of its service', async () => {
  await create(publishing('other', { publishedPort: 81 }, { labels: {} }));
  await create(service('old'));
  const task = { networks: [{ network: 'nowhere' }], container: { secrets: [{ source: 'key', target: 'key' }] } };
  for (const name of ['new', 'old']) {
    const lines = await plan({ services: [publishing(name, { publishedPort: 81 }, { task })] });
    assert.match(lines, /uses secret key.*\nport 81\/tcp is already published by service other[^\n]*$/);
  }
});

test('ports and static addresses can pass to another service of the stack', async () => {
  await write({ action: 'CREATE', object: { network: { spec: network('10.9.0.0/24') } } });
  await create({ ...attached('old', '10.9.0.9'), ports: [{ targetPort: 80, publishedPort: 80 }] });
  const { id, spec } = find(store.view(), 'SERVICE', 'old');
  await store.update((tx) => tx.patch('SERVICE', id, { ports: spec.ports }));
  const renamed = {
    networks: [network('10.9.0.0/24')],
    services: [{ ...attached('new', '10.9.0.9'), ports: spec.ports }],
  };
  assert.equal(await plan({ ...renamed, prune: true }), '');
  assert.match(await plan(renamed), /port 80\/tcp is already published by service old/);
  assert.match(await plan({ networks: [network('10.8.0.0/24')] }), /network net is immutable/);
});

test('subnets and addresses that the allocator would not grant are refused', async () => {
  const cases: [string, ServiceSpecInput[], RegExp][] = [
    ['10.255.1.0/24', [], /overlaps 10.255.0.0\/16 of the routing mesh/],
    ['10.9.0.0/24', [attached('a', '10.8.0.5')], /10.8.0.5 is not in a subnet of network net/],
    ['10.9.0.0/24', [attached('a', '10.9.0.1')], /10.9.0.1 is the gateway/],
    ['10.9.0.0/24', [attached('a', '10.9.0.5'), attached('b', '10.9.0.5')], /is used by service b/],
    ['10.9.0.0/29', [attached('a', '', 5)], /needs 6 addresses .* but has 5/],
    ['10.9.0.0/29', [attached('a', '', 4)], /^$/],
  ];
  for (const [cidr, services, expected] of cases)
    assert.match(await plan({ networks: [network(cidr)], services }), expected);
  await create(publishing('other', { publishedPort: 80, mode: 'HOST' }, { labels: {} }));
  await assert.rejects(create(publishing('web', { publishedPort: 80 })), /already published by service other/);
  await assert.rejects(write({ action: 'CREATE', object: { network: { spec: network('10.255.0.0/24') } } }), /mesh/);
});

test("a port of a node's own program is refused where the addresses and protocol meet", async () => {
  const cases: [HostListenerInput, PublishedPortInput, boolean][] = [
    [{ address: '0.0.0.0' }, {}, true],
    [{ address: '127.0.0.53', protocol: 'udp' }, { protocol: 'UDP' }, true],
    [{ address: '::' }, { hostIp: '192.0.2.2' }, true],
    [{ address: '0.0.0.0' }, { hostIp: '127.0.0.1' }, true],
    [{ address: '0.0.0.0', serviceName: 'other' }, {}, true],
    [{ address: '0.0.0.0', serviceName: 'web' }, {}, false],
    [{ address: '0.0.0.0' }, { protocol: 'UDP' }, false],
    [{ address: '0.0.0.0' }, { hostIp: '192.0.2.1' }, false],
    [{ address: '127.0.0.1' }, { hostIp: '192.0.2.2' }, false],
    [{ address: '::1' }, {}, false],
  ];
  for (const [listener, port, isRefused] of cases) {
    reports['h2'] = { listeners: [{ protocol: 'tcp', port: 22, owner: 'sshd', ...listener }] };
    const result = await plan({ services: [publishing('web', { publishedPort: 22, ...port })] });
    assert.match(result, isRefused ? /port 22\/... is in use by sshd on h2/ : /^$/, JSON.stringify([listener, port]));
  }
});

test("the socket of the agent's path probes does not keep the routing mesh from publishing a UDP range", async () => {
  const planned = (owner: string): Promise<string> => {
    reports['h2'] = { listeners: [{ protocol: 'udp', address: '192.0.2.2', port: 54_830, owner }] };
    const range = { protocol: 'UDP', publishedPort: 49_152, targetPort: 49_152, count: 16_384 } as const;
    return plan({ services: [publishing('media', range)] });
  };
  assert.equal(await planned('tsagent'), '');
  assert.match(await planned('turnserver'), /port 54830\/udp is in use by turnserver on h2/);
});

test('a host-mode port counts only on the nodes that can run the task', async () => {
  reports['h2'] = { listeners: [{ protocol: 'tcp', address: '::', port: 22, owner: 'sshd' }] };
  const planned = (spec: ServiceSpecInput): Promise<string> =>
    plan({ services: [publishing('web', { publishedPort: 22, mode: 'HOST' }, spec)] });
  const on = (host: string): ServiceSpecInput => ({ task: { placement: { constraints: [`node.hostname==${host}`] } } });
  assert.equal(await planned(on('h1')), '');
  assert.match(await planned({}), /^warning: .* sshd on h2/);
  assert.match(await planned(on('h2')), /^service web: .* sshd on h2/);
  assert.match(await planned({ mode: 'GLOBAL', replicas: 0 }), /^service web: .* sshd on h2/);
});

test('every write is checked, but a port that is already published asks no node', async () => {
  await create(publishing('web', { publishedPort: 22 }));
  reports['h2'] = { listeners: [22, 23].map((port) => ({ protocol: 'tcp', address: '::', port })) };
  const update = (spec: ServiceSpecInput): Promise<void> =>
    write({ action: 'UPDATE', object: { service: { id: 'web', spec } } });
  probes = 0;
  const changed = publishing('web', { publishedPort: 22, targetPort: 81 }, { replicas: 2 });
  assert.equal(await plan({ services: [changed] }), '');
  await update(changed);
  assert.equal(probes, 0);
  await assert.rejects(update(publishing('web', { publishedPort: 23 })), { reason: 'portTaken' });
  await assert.rejects(create(publishing('new', { publishedPort: 23 })), { reason: 'portTaken' });
  delete reports['h2'];
  assert.match(await plan({ services: [publishing('web', { publishedPort: 23 })] }), /^warning: h2 did not answer/);
});

test("the bus's port can be published on loopback, unless a manager advertises that address", async () => {
  reports['h1'] = { listeners: [{ protocol: 'tcp', address: '::', port: 4222, owner: 'nats-server' }] };
  const local = { services: [publishing('queue', { publishedPort: 4222, hostIp: '127.0.0.1' })] };
  assert.equal(await plan(local), '');
  assert.match(await plan({ services: [publishing('queue', { publishedPort: 4222 })] }), /reserved for the event bus/);
  const { manager } = find(store.view(), 'NODE', 'h1');
  assert.ok(manager);
  await store.update((tx) => tx.patch('NODE', 'h1', { manager: { ...manager, address: '127.0.0.1:2377' } }));
  assert.match(await plan(local), /in use by nats-server on h1/);
});

test('the options of an existing volume cannot change', async () => {
  const [old, changed] = ['/old', '/new'].map((device) => ({ type: 'nfs', device }));
  assert.ok(old && changed);
  reports['h2'] = { volumes: ['data', 'data-2'].map((name) => ({ name, options: old })) };
  assert.equal(await plan({ services: [mounting(old)] }), '');
  assert.equal(await plan({ services: [mounting(changed, 'other')] }), '');
  assert.match(await plan({ services: [mounting(changed)] }), /volume data exists on h2 .* give the volume a new name/);
  assert.match(await plan({ services: [mounting(changed, 'data-{{.Task.Slot}}')] }), /volume data-2 exists/);
  assert.match(await plan({ services: [mounting({ typo: 'x' }, 'other')] }), /invalid option: "typo"/);
  await assert.rejects(create(mounting(changed)), { code: 'failedPrecondition' });
  assert.equal(await plan({ services: [mounting({})] }), '');
  await create(mounting(old));
  assert.match(await plan({ services: [mounting({})] }), /volume data exists on h2/);
  delete reports['h2'];
  await store.update((tx) =>
    tx.create('TASK', { nodeId: 'h2', spec: mounting(old).task ?? {}, status: { state: 'RUNNING' } }),
  );
  assert.match(await plan({ services: [mounting(changed)] }), /volume data exists on h2/);
});

test('an external volume must be on some node, which may be down', async () => {
  const desired = { services: [mounting({})], externalVolumes: ['data'] };
  reports['h1'] = { volumes: [{ name: 'data' }] };
  assert.equal(await plan(desired), '');
  const elsewhere = service('db', {
    task: { ...mounting({}).task, placement: { constraints: ['node.hostname==h2'] } },
  });
  assert.match(
    await plan({ ...desired, services: [elsewhere] }),
    /^external volume data is on h1, where service db cannot/,
  );
  reports['h1'] = {};
  const node = find(store.view(), 'NODE', 'h2');
  await store.update((tx) => tx.patch('NODE', 'h2', { status: { ...node.status, state: 'DOWN' } }));
  assert.match(await plan(desired), /does not exist on any node that is up \(down: h2\)/);
  await store.update((tx) =>
    tx.create('NODE_STORAGE', { id: 'h2', entries: [{ source: 'data', state: 'STORAGE_USED' }] }),
  );
  assert.equal(await plan(desired), '');
});

test('settings that an older manager would drop are refused', async () => {
  await store.update((tx) =>
    tx.create('NODE', { spec: { role: 'MANAGER' }, description: { hostname: 'old', capabilities: ['vxlan'] } }),
  );
  const spec = service('web', { task: { container: { imageContent: 'sha256:1' } } });
  assert.match(await plan({ services: [spec] }), /upgrade old first/);
});

test('a node that hangs is skipped with a warning', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  options = { ...options, openTunnel: () => new Promise(() => undefined) };
  const result = plan({ services: [publishing('web', { publishedPort: 80 })] });
  t.mock.timers.tick(3000);
  assert.match(await result, /^warning: h1, h2 did not answer/);
});
