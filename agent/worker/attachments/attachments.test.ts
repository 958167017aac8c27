import assert from 'node:assert/strict';
import { afterEach, beforeEach, it } from 'node:test';
import { createLog, Notifier, VirtualClock } from '../../../proto/base/index.ts';
import type { EndpointRequestInput } from '../../../proto/gen/tallship/v1/EndpointRequest.ts';
import type { ManagerMessageInput } from '../../../proto/gen/tallship/v1/ManagerMessage.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { AttachmentRequest, HostNetwork, SandboxRequest } from '../../network/index.ts';
import type { Container } from '../../runtime/index.ts';
import { Attachments } from './attachments.ts';

const bridge = { id: 'local', name: 'gate', driver: 'bridge', internal: false, subnets: [{ cidr: '172.30.0.0/24' }] };
const overlay = { id: 'overlay', name: 'gate', driver: 'overlay' };
const owner = { containerId: 'c1', containerName: 'box', hostname: 'box' };

let clock: VirtualClock;
let attachments: Attachments;
let endpoints: { endpoint: Record<'networkId' | 'ipv4', string>; attachment: AttachmentRequest }[];
let requested: readonly EndpointRequestInput[];
/** Addresses that the leader has given to others. */
let taken: string[];

/** A host with one container, whose interfaces are `endpoints`. */
function fakeNetwork(): HostNetwork {
  const networks = new Map([bridge, overlay].map((network) => [network.id, network]));
  const connect = async (_: string, attachment: AttachmentRequest) => {
    const { network: networkId, endpointId = 'own', ipv4 = '172.30.0.2' } = attachment;
    const endpoint = {
      networkId,
      networkName: 'gate',
      endpointId,
      ipv4,
      ipv6: '',
      mac: '',
      aliases: [],
      dnsNames: ['box'],
    };
    endpoints = [...endpoints, { endpoint, attachment }];
    return endpoint;
  };
  const model = {
    nodeId: 'node',
    networks,
    findNetwork: (id: string) => networks.get(id),
    get sandboxes() {
      return new Map([['c1', { request: owner, endpoints }]]);
    },
    states: new Map([['overlay', { endpoints: { has: () => true } }]]),
    changes: { state: new Notifier() },
  };
  return {
    model,
    connect,
    setUp: (request: SandboxRequest) => Promise.all(request.attachments.map((one) => connect('c1', one))),
    sandbox: () => undefined,
    disconnect: async (_: string, id: string) =>
      void (endpoints = endpoints.filter(({ endpoint }) => endpoint.networkId !== id)),
  } as unknown as HostNetwork;
}

const receive = (message: ManagerMessageInput): void =>
  attachments.receive(decode('ManagerMessage', encode('ManagerMessage', message)));

function connectLeader(cidr = '10.0.0.0/24'): void {
  const network = decode('Network', encode('Network', { id: 'overlay', spec: { name: 'gate', subnets: [{ cidr }] } }));
  attachments.leader.setSession({
    client: { findAttachableNetwork: async () => network },
    send({ attachments: requests }) {
      requested = requests?.endpoints ?? [];
      const refused = requested.filter(({ ipv4 = '' }) => taken.includes(ipv4));
      const granted = requested
        .filter((one) => !refused.includes(one))
        .map(({ id = '', ipv4 }) => ({ id, ipv4: ipv4 || '10.0.0.9' }));
      const errors = Object.fromEntries(refused.map(({ id = '' }) => [id, 'in use']));
      receive({ attachments: { sequence: requests?.sequence ?? 0, endpoints: granted, errors } });
    },
  });
}

function start(
  attachment: Partial<AttachmentRequest> & { network: string },
  previous?: SandboxRequest['previous'],
): Promise<unknown> {
  const all = [{ aliases: [], ...attachment }];
  attachments.runtime = {
    find: () => ({ config: { network: { attachments: all } } }) as unknown as Container,
    saveAddresses: async () => undefined,
    connect: (id, one) => attachments.connect(id, one).then(() => undefined),
    disconnect: (id, network) => attachments.disconnect(id, network),
  };
  return attachments.setUp({ ...owner, attachments: all, previous } as unknown as SandboxRequest);
}

async function interfaces(): Promise<string[]> {
  await clock.advance(1000);
  return endpoints.map(({ endpoint: { networkId, ipv4 } }) => `${networkId} ${ipv4}`);
}

beforeEach(() => {
  [endpoints, requested, taken] = [[], [], []];
  clock = new VirtualClock();
  attachments = new Attachments({
    network: fakeNetwork(),
    clock,
    log: createLog({ component: 'test', level: 'fatal' }),
  });
});
afterEach(() => attachments.stop());

it('a start waits for a leader, but not for ever', async () => {
  const failed = assert.rejects(start({ network: 'overlay' }), { reason: 'noLeader' });
  await interfaces();
  await clock.advance(15_000);
  await failed;
  const started = start({ network: 'overlay' });
  assert.deepEqual(await interfaces(), []);
  connectLeader();
  await started;
  assert.deepEqual(await interfaces(), ['overlay 10.0.0.9']);
});

it('a container whose fixed address was taken during an outage gives it up', async () => {
  connectLeader();
  await start({ network: 'overlay', ipv4: '10.0.0.5' });
  taken = ['10.0.0.5'];
  connectLeader();
  assert.deepEqual([await interfaces(), requested], [[], []]);
});

it('a container whose dynamic address was taken gets another, and loses it when the node leaves', async () => {
  connectLeader();
  await start({ network: 'overlay' });
  Object.assign(endpoints[0]?.endpoint ?? {}, { ipv4: '10.0.0.5' });
  taken = ['10.0.0.5'];
  connectLeader();
  assert.deepEqual(await interfaces(), ['overlay 10.0.0.9']);
  await attachments.disconnectAll();
  assert.deepEqual([await interfaces(), requested], [[], []]);
});

for (const [others, expected] of [
  [[], '10.0.0.5'],
  [['10.0.0.5'], '10.0.0.9'],
] as const)
  it(`a container that had 10.0.0.5 starts with ${expected} when others have [${others.join()}]`, async () => {
    taken = [...others];
    connectLeader();
    await start({ network: 'overlay' }, { overlay: { ipv4: '10.0.0.5/24', ipv6: '', mac: '' } });
    assert.deepEqual([await interfaces(), requested.length], [[`overlay ${expected}`], 1]);
  });

for (const [cidr, expected] of [
  ['10.0.0.0/24', ['local 172.30.0.2', 'overlay 10.0.0.9']],
  ['172.30.0.0/24', ['overlay 172.30.0.2']],
] as const)
  it(`a container starts on a bridge without a leader, and later joins an overlay in ${cidr} that extends it`, async () => {
    await start({ network: 'local' });
    connectLeader(cidr);
    receive({ bridges: { names: ['gate'] } });
    assert.deepEqual(await interfaces(), expected);
  });
