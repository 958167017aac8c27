import assert from 'node:assert/strict';
import { test } from 'node:test';
import { queryObjects } from 'node:v8';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkService } from '../../../proto/gen/tallship/v1/NetworkService.ts';
import { NameTables } from './name-source.ts';
import { NetworkIndex } from '../network-index.ts';
import type { EndpointRecord, SandboxRecord } from '../records.ts';
import type { NameSource } from '../types.ts';

/** A service with one task, on this host. On network `n` its virtual IP is 10.0.n.NUMBER, and its task has 10.1.n.NUMBER. */
interface Member {
  readonly name: `${string}_${string}`;
  readonly number: number;
  /** Network 9 is node-local. */
  readonly networks: readonly number[];
  readonly service?: Partial<NetworkService>;
  readonly task?: Partial<NetworkEndpoint>;
  readonly isSwarm?: true;
  /** The networks' states lack its task. */
  readonly isUnlisted?: true;
}

const identity = { containerName: '', global: false, staticIpv4: '', staticIpv6: '' };

function placed({ name, number, service, task, isSwarm }: Member, network: number) {
  const [stack = '', key = ''] = name.split('_');
  const containerName = `${stack}-${key}-1`;
  const aliases = [key, `${key}-alias`];
  const own = { ipv4: `10.1.${network}.${number}`, ipv6: `fd01:${network}::${number}`, mac: '', aliases };
  const [id, networkId] = [`${name}-${network}`, `net${network}`];
  const virtual = { ipv4: `10.0.${network}.${number}`, ipv6: `fd00:${network}::${number}`, mode: 'VIP' } as const;
  const compose = isSwarm ? {} : { compose: { ...identity, containerName } };
  const common = { networkId, networkName: networkId, device: '', gatewayIpv4: '', gatewayIpv6: '' };
  return {
    service: { id: name, name, aliases: [...aliases, containerName], stack, ...virtual, ...compose, ...service },
    endpoint: { id, ...own, nodeId: 'a', serviceId: name, names: [`${name}.1`, containerName], ready: true, ...task },
    record: {
      endpoint: { ...common, ...own, endpointId: id, dnsNames: aliases },
      attachment: { network: networkId, aliases, ...(isSwarm ? {} : { stack }) },
      port: '',
    } satisfies EndpointRecord,
  };
}

const usedServices = { note: (): void => undefined };

/** The names that the first member sees. */
function namesOf(...members: readonly [Member, ...Member[]]): NameSource {
  const states = [1, 2].map((network) => {
    const here = members.filter(({ networks }) => networks.includes(network));
    const networkId = `net${network}`;
    const index = new NetworkIndex(networkId);
    index.apply({
      ...index.toState(),
      services: here.map((member) => placed(member, network).service),
      endpoints: here.flatMap((member) => (member.isUnlisted ? [] : [placed(member, network).endpoint])),
    });
    return [networkId, index] as const;
  });
  const sandboxes = members.map((member) => {
    const endpoints = member.networks.map((network) => placed(member, network).record);
    return [member.name, { endpoints } as Partial<SandboxRecord> as SandboxRecord] as const;
  });
  const model = { states: new Map(states), sandboxes: new Map(sandboxes), revision: 0, usedServices };
  return new NameTables(model).sourceFor(members[0].name);
}

const web: Member = { name: 'live_web', number: 2, networks: [1, 2] };
const api: Member = { name: 'live_api', number: 3, networks: [2] };
const foreign: Member = { name: 'test_api', number: 4, networks: [1, 2] };

test("a stack's own names win on any network and in any order", () => {
  for (const networks of [[1, 2], [2, 1], [2]])
    for (const asker of [{ ...web, networks }, { ...web, networks, isUnlisted: true } as const]) {
      const names = namesOf(asker, foreign, api);
      for (const name of ['api', 'API-alias', 'api.net2', 'live-api-1'])
        assert.deepEqual(names.lookup(name), { ipv4: ['10.0.2.3'], ipv6: ['fd00:2::3'] }, name);
      assert.deepEqual(names.lookup('tasks.api'), { ipv4: ['10.1.2.3'], ipv6: ['fd01:2::3'] });
      assert.match(names.lookup('test_api')?.ipv4.join() ?? '', /^10\.0\.\d\.4$/);
    }
  const local = { networks: [9] };
  assert.deepEqual(namesOf({ ...web, ...local }, { ...foreign, ...local }, { ...api, ...local }).lookup('api')?.ipv4, [
    '10.1.9.3',
  ]);
});

test("an own name without an address does not fall through to another stack's", () => {
  const service = { mode: 'DNSRR', ipv4: '', ipv6: '' } as const;
  const names = namesOf(web, foreign, { ...api, service, isUnlisted: true });
  assert.deepEqual(names.lookup('tasks.api'), { ipv4: [], ipv6: [] });
  assert.deepEqual(names.lookup('api')?.ipv4, ['10.1.2.3']);
  assert.deepEqual(namesOf(web, foreign, { ...api, service: { ipv6: '' } }).lookup('api')?.ipv6, []);
});

test("Swarm services, and stacks that lack the name, get the first network's answer", () => {
  assert.deepEqual(namesOf({ ...web, isSwarm: true }, foreign, api).lookup('api')?.ipv4, ['10.0.1.4']);
  assert.deepEqual(namesOf(web, foreign).lookup('api')?.ipv4, ['10.0.1.4']);
});

test('two services meet on the same network whatever the order of theirs', () => {
  const reversed = { ...api, networks: [2, 1] };
  assert.deepEqual(namesOf(web, reversed).lookup('api')?.ipv4, ['10.0.1.3']);
  assert.deepEqual(namesOf(reversed, web).lookup('web')?.ipv4, ['10.0.1.2']);
});

test("the reverse lookup of a source gives Compose's name, which resolves to that source", () => {
  const withIdentity = (change: Partial<typeof identity>, aliases = ['api']): Member => ({
    ...api,
    service: { aliases, compose: { ...identity, ...change } },
  });
  for (const [member, source, name] of [
    [api, '10.0.2.3', 'live-api-1.net2'],
    [api, 'fd00:2::3', 'live-api-1.net2'],
    [withIdentity({}), '10.1.2.3', 'live-api-1.net2'],
    [withIdentity({ containerName: 'backend', staticIpv4: '10.1.2.3' }, ['backend']), '10.1.2.3', 'backend.net2'],
    [{ ...api, isSwarm: true }, '10.1.2.3', 'live_api.1'],
  ] as const) {
    const names = namesOf(web, member);
    assert.equal(names.reverse(source), name);
    assert.deepEqual(names.lookup(name)?.[source.includes(':') ? 'ipv6' : 'ipv4'], [source]);
  }
});

test('during an update both tasks can listen on their name; a global service has one source only on one node', () => {
  const successor = { ...api, name: 'live_next', number: 5, task: { serviceId: 'live_api' } } as const;
  assert.deepEqual(namesOf(api, successor).lookup('api')?.ipv4, ['10.1.2.3']);
  const { service, endpoint } = placed(api, 2);
  const sourcesWith = (nodeId: string): unknown => {
    const index = new NetworkIndex('net2');
    const services = [{ ...service, compose: { ...identity, containerName: 'live-api-1', global: true } }];
    index.apply({ ...index.toState(), services, endpoints: [endpoint, { ...placed(successor, 2).endpoint, nodeId }] });
    return index.balances()[0]?.sources;
  };
  assert.deepEqual([sourcesWith('a'), sourcesWith('b')], [['10.1.2.3', '10.1.2.5'], []]);
});

test('the names of removed networks are not retained', () => {
  const model = { states: new Map(), sandboxes: new Map<string, SandboxRecord>(), revision: 0, usedServices };
  const source = new NameTables(model).sourceFor('c');
  const before = queryObjects(Map, { format: 'count' });
  for (; model.revision < 100; model.revision += 1) {
    const endpoint = { networkId: `n${model.revision}`, ipv4: '10.0.0.2', ipv6: '', dnsNames: ['c'] };
    model.sandboxes.set('c', { endpoints: [{ endpoint, attachment: {} }] } as unknown as SandboxRecord);
    source.reverse('10.0.0.2');
  }
  assert.ok(queryObjects(Map, { format: 'count' }) - before < 20);
  assert.equal(source.reverse('10.0.0.2'), 'c');
});
