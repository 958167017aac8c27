import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkService } from '../../../proto/gen/tallship/v1/NetworkService.ts';
import { type VirtualService, planBalancer, retiredBackends } from '../balancer/balancer-plan.ts';
import { clusterNames, resolveName } from './names.ts';
import { NetworkIndex } from '../network-index.ts';

const endpoint = (number: number, change: Partial<NetworkEndpoint> = {}): NetworkEndpoint => ({
  id: `e${number}`,
  ipv4: `10.0.0.${number}`,
  ipv6: '',
  mac: '',
  nodeId: '',
  serviceId: 'web',
  names: [`web.${number}`],
  ready: true,
  aliases: ['cache'],
  ...change,
});
const service: NetworkService = {
  id: 'web',
  name: 'shop_web',
  aliases: ['web'],
  mode: 'VIP',
  ipv4: '10.0.0.2',
  ipv6: '',
};
const stateOf = (services: NetworkService[], endpoints: NetworkEndpoint[]): NetworkIndex =>
  new NetworkIndex('n1', {
    networkId: 'n1',
    version: 1,
    endpoints,
    services,
    incremental: false,
    baseVersion: 0,
    removedEndpointIds: [],
    removedServiceIds: [],
  });
const balancesOf = (index: NetworkIndex): readonly VirtualService[] => index.balances();

test('a service is known by its virtual address, its tasks by theirs, and only ready ones share names', () => {
  const alone = [endpoint(12, { serviceId: '' }), endpoint(13, { serviceId: '', ready: false })];
  const { answers, owners } = clusterNames(
    stateOf([service], [endpoint(10), endpoint(11, { ready: false }), ...alone]),
  );
  assert.deepEqual(answers.get('web')?.ipv4, ['10.0.0.2']);
  assert.deepEqual(answers.get('tasks.web')?.ipv4, ['10.0.0.10']);
  assert.deepEqual(answers.get('web.11')?.ipv4, ['10.0.0.11']);
  assert.deepEqual(answers.get('cache')?.ipv4, ['10.0.0.12']);
  assert.deepEqual([owners.get('10.0.0.2'), owners.get('10.0.0.10')], ['shop_web', 'web.10']);
});

test('without a virtual address the name means the ready tasks; with none ready it still exists', () => {
  const plain: NetworkService = { ...service, mode: 'DNSRR', ipv4: '' };
  assert.deepEqual(clusterNames(stateOf([plain], [endpoint(10), endpoint(11)])).answers.get('web')?.ipv4, [
    '10.0.0.10',
    '10.0.0.11',
  ]);
  assert.deepEqual(clusterNames(stateOf([plain], [])).answers.get('web'), { ipv4: [], ipv6: [] });
});

test('on macvlan, a name means the static address even before a task is ready, and otherwise the ready tasks', () => {
  const resolved = (staticIpv4: string, ready: boolean): unknown => {
    const compose = { containerName: 'shop-web-1', global: false, staticIpv4, staticIpv6: '' };
    const state = stateOf([{ ...service, ipv4: '', compose }], [endpoint(10, { ready })]);
    return clusterNames(state).answers.get('web')?.ipv4;
  };
  assert.deepEqual(resolved('10.0.0.10', false), ['10.0.0.10']);
  assert.deepEqual(resolved('10.0.0.10', true), ['10.0.0.10']);
  assert.deepEqual(resolved('', true), ['10.0.0.10']);
});

test('a change of tasks rewrites the rules of that service alone', () => {
  const other: NetworkService = { ...service, id: 'db', ipv4: '10.0.0.3' };
  const before = balancesOf(stateOf([service, other], [endpoint(10), endpoint(11), endpoint(20, { serviceId: 'db' })]));
  const after = balancesOf(stateOf([service, other], [endpoint(11), endpoint(12), endpoint(20, { serviceId: 'db' })]));
  const nameServer = { udp: 1, tcp: 2, holder: 3 };
  const steps = planBalancer(nameServer, before, after);
  assert.equal(planBalancer({ ...nameServer }, before, after), steps, 'containers share the plan');
  assert.deepEqual(
    steps.map((step) => [step.do, 'balance' in step && step.balance.key]),
    [['refill', 's_web_n1']],
  );
  assert.deepEqual(planBalancer(nameServer, after, after), []);
  assert.deepEqual(
    planBalancer(nameServer, after, []).map((step) => step.do),
    ['remove', 'remove'],
  );
  assert.deepEqual(
    planBalancer(nameServer, undefined, after).map((step) => step.do),
    ['begin', 'add', 'add'],
  );
  assert.deepEqual(retiredBackends(before, after), ['10.0.0.10']);
});

const starting = { ready: false, starting: true };

test('starting tasks get traffic only while no task is ready, and stopping ones never', () => {
  const unready = [endpoint(10, { ...starting, names: ['shop-web-1'] }), endpoint(11, { ready: false })];
  const reached = (endpoints: NetworkEndpoint[]): unknown[] => {
    const state = stateOf([service], endpoints);
    const { answers } = clusterNames(state);
    return [balancesOf(state)[0]?.backends, answers.get('tasks.web')?.ipv4, answers.get('shop-web-1')?.ipv4];
  };
  assert.deepEqual(reached(unready), [['10.0.0.10'], ['10.0.0.10'], ['10.0.0.10']]);
  assert.deepEqual(reached([...unready, endpoint(12, { names: ['shop-web-1'] })]), [
    ['10.0.0.12'],
    ['10.0.0.12'],
    ['10.0.0.12'],
  ]);
});

test('a starting or only task resolves its service alias to itself', () => {
  const resolve = (name: string, ...endpoints: NetworkEndpoint[]): unknown =>
    resolveName(clusterNames(stateOf([service], endpoints)), name, { ipv4: '10.0.0.10', ipv6: '' })?.ipv4;
  assert.deepEqual(resolve('web', endpoint(10)), ['10.0.0.10']);
  assert.deepEqual(resolve('web', endpoint(10, starting), endpoint(11)), ['10.0.0.10']);
  assert.deepEqual(resolve('web', endpoint(10), endpoint(11)), ['10.0.0.2']);
  assert.deepEqual(resolve('shop_web', endpoint(10)), ['10.0.0.2']);
});

test('on macvlan too, a task that is not ready resolves its service alias to itself, and not to a sibling', () => {
  const resolve = (name: string, ...endpoints: NetworkEndpoint[]): unknown =>
    resolveName(clusterNames(stateOf([{ ...service, ipv4: '' }], endpoints)), name, { ipv4: '10.0.0.10', ipv6: '' });
  const only = (...ipv4: string[]): unknown => ({ ipv4, ipv6: [] });
  assert.deepEqual(resolve('web', endpoint(10, starting), endpoint(11)), only('10.0.0.10'));
  assert.deepEqual(resolve('web', endpoint(10, { ready: false })), only('10.0.0.10'));
  assert.deepEqual(resolve('web', endpoint(10), endpoint(11)), only('10.0.0.10', '10.0.0.11'));
  assert.deepEqual(resolve('tasks.web', endpoint(10, starting), endpoint(11)), only('10.0.0.11'));
});

test("a slot's name means its ready task, else the one whose process runs, else any", () => {
  const resolved = (...changes: Partial<NetworkEndpoint>[]): unknown => {
    const tasks = changes.map((change, at) => endpoint(10 + at, { names: ['member-1'], ready: false, ...change }));
    return clusterNames(stateOf([service], tasks)).answers.get('member-1')?.ipv4;
  };
  assert.deepEqual(resolved({ ready: true }, { starting: true }), ['10.0.0.10']);
  assert.deepEqual(resolved({}, { starting: true }), ['10.0.0.11']);
  assert.deepEqual(resolved({}), ['10.0.0.10']);
});
