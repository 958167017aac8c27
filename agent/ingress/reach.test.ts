import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RouteRules } from '../../proto/gen/tallship/v1/RouteRules.ts';
import { proxyEndpointId } from '../../proto/model/routes/ingress-nodes.ts';
import { proxySandboxId } from '../network/index.ts';
import { NetworkIndex } from '../network/network-index.ts';
import { deadLinksOf } from '../network/paths/dead-links.ts';
import type { SandboxRecord } from '../network/records.ts';
import { testNode, testState, testTask } from '../network/testing/policies.ts';
import { peerProxiesOf } from './peer-proxies.ts';
import { serviceOf } from './proxy/testing/configs.ts';
import { reachOf } from './reach.ts';

/** A cluster as host 1 sees it. */
interface Scene {
  /** The hosts of each service's tasks. */
  readonly tasks: Readonly<Record<string, readonly number[]>>;
  /** Each backend's route. The default is a domain for `web`. */
  readonly routes?: Readonly<Record<string, string>>;
  readonly rules?: Readonly<Record<string, Partial<RouteRules>>>;
  readonly uses?: Readonly<Record<string, readonly string[]>>;
  readonly dependsOn?: Readonly<Record<string, readonly string[]>>;
  /** The other hosts. The default is 2 and 3. */
  readonly peers?: readonly number[];
  readonly dead: readonly number[];
  /** The hosts behind dead links that a detour reaches. */
  readonly detoured?: readonly number[];
  /** Whether the leader has declared the hosts behind the dead links down. */
  readonly areDown?: boolean;
  /** Services whose container on host 1 has ended, or is losing its lease. */
  readonly ended?: readonly string[];
  readonly expiring?: readonly string[];
}

const sandboxWith = (endpoint: object): SandboxRecord => ({ endpoints: [{ endpoint }] }) as unknown as SandboxRecord;

function verdictOn(scene: Scene): 'fit' | 'lacks a service' | 'serves no site' {
  const { routes = { web: 'shop.test' }, peers = [2, 3], dead, ended = [], expiring = [] } = scene;
  const endpoints = Object.entries(scene.tasks)
    .flatMap(([service, hosts]) => hosts.map((host) => ({ service, host })))
    .map(({ service, host }, at) => ({
      ...testTask(service, { host, number: 10 + at }),
      ready: !(scene.areDown === true && dead.includes(host)),
    }));
  const deadLinks = deadLinksOf(
    peers.map((host) => ({ nodeId: `node${host}`, encrypted: false, state: dead.includes(host) ? 'down' : 'up' })),
  );
  const named = Object.keys(scene.tasks).map((id) => ({
    id,
    name: id,
    aliases: [],
    mode: 'DNSRR' as const,
    ipv4: '',
    ipv6: '',
  }));
  const index = new NetworkIndex('net1', { ...testState('net1', endpoints), services: named });
  index.setUnreachable(deadLinks.clear);
  const running = endpoints.filter(({ nodeId, serviceId }) => nodeId === 'node1' && !ended.includes(serviceId));
  const model = {
    deadLinks,
    detours: (scene.detoured ?? []).map((host) => ({ nodeId: `node${host}`, encrypted: false, viaId: 'node3' })),
    states: new Map([['net1', index]]),
    sandboxes: new Map(
      running.map(({ id, serviceId }) => [serviceId, sandboxWith({ endpointId: id, networkId: 'net1' })]),
    ),
    usedServices: {
      of: (id: string) => (scene.uses?.[id] ?? []).map((serviceId) => ({ networkId: 'net1', serviceId })),
    },
  };
  const services = Object.entries(routes).map(([id, route]) =>
    serviceOf(id, [route], { rules: { headers: [], ...scene.rules?.[id] } }),
  );
  const servers = endpoints
    .filter(({ ready, serviceId }) => ready && serviceId in routes)
    .map(({ id, serviceId, ipv4 }) => ({ id, serviceId, weight: 1, networkId: 'net1', address: ipv4, port: 80 }));
  const ownTasks = running.map(({ serviceId }) => ({
    containerId: serviceId,
    isExpiring: expiring.includes(serviceId),
    dependsOn: scene.dependsOn?.[serviceId] ?? [],
  }));
  const { lacksService, servesNoSite } = reachOf({ services, servers }, model, () => ownTasks);
  if (servesNoSite) return 'serves no site';
  return lacksService ? 'lacks a service' : 'fit';
}

const shop = { tasks: { web: [1, 2], db: [2] }, uses: { web: ['db'] } };
const whole = { tasks: { web: [1, 2], db: [1], worker: [2] }, uses: { web: ['db'], db: ['web'] } };
const unvisited = { tasks: { ...shop.tasks, migrate: [] }, dependsOn: { web: ['db', 'migrate'] } };
const twoSites = { ...shop, tasks: { ...shop.tasks, blog: [1] }, routes: { web: 'shop.test', blog: 'blog.test' } };
const remote = { tasks: { web: [2] }, dead: [2] };
const withPage = { ...remote, routes: { web: 'shop.test', page: 'www.test' } };

const scenes: readonly [string, Scene, ReturnType<typeof verdictOn>][] = [
  ['the only host of a cluster', { tasks: { web: [1] }, peers: [], dead: [] }, 'fit'],
  ['a dead link to nothing that is needed', { ...shop, dead: [3] }, 'fit'],
  ['a dead link to one of two replicas', { ...shop, tasks: { web: [1], db: [2, 3] }, dead: [2] }, 'fit'],
  ['a detour to the database', { ...shop, dead: [2], detoured: [2] }, 'fit'],
  ['a dead link to the database', { ...shop, dead: [2] }, 'lacks a service'],
  [
    'a dead link to the database behind an API',
    { tasks: { web: [1], api: [1], db: [2] }, uses: { web: ['api'], api: ['db'] }, dead: [2] },
    'lacks a service',
  ],
  ["a dead link to the only site's only task", remote, 'serves no site'],
  ['the same beside a redirect', { ...withPage, rules: { page: { redirectTo: 'shop.test' } } }, 'serves no site'],
  [
    'the same beside a maintenance page',
    { ...withPage, rules: { page: { maintenancePage: 'soon' } } },
    'lacks a service',
  ],
  ['the same beside another site', { ...twoSites, tasks: { web: [2], blog: [3] }, dead: [2] }, 'lacks a service'],
  ['a database that is down for all hosts', { ...shop, dead: [2], areDown: true }, 'fit'],
  ['a site that is down for all hosts', { ...remote, areDown: true }, 'fit'],
  ['cut off from the database', { ...shop, dead: [2, 3] }, 'serves no site'],
  ['cut off from the database, before the first visitor', { ...unvisited, dead: [2, 3] }, 'serves no site'],
  ['a dead link to the database, before the first visitor', { ...unvisited, dead: [2] }, 'lacks a service'],
  ['a dead link beside a job that has ended', { ...unvisited, dead: [3] }, 'fit'],
  ['cut off from the database, with the leader', { ...shop, dead: [2, 3], areDown: true }, 'serves no site'],
  ['cut off from the site, with the leader', { ...remote, dead: [2, 3], areDown: true }, 'serves no site'],
  [
    'cut off from one path of the site',
    { tasks: { web: [1], api: [2] }, routes: { web: 'shop.test', api: 'shop.test/api' }, dead: [2, 3] },
    'serves no site',
  ],
  ['the last of three hosts, with all but a worker', { ...whole, dead: [2, 3] }, 'fit'],
  ['the last of three hosts, with one of two sites', { ...twoSites, dead: [2, 3] }, 'lacks a service'],
  ['the last of three hosts, with a service scaled to zero', { ...shop, tasks: { web: [1] }, dead: [2, 3] }, 'fit'],
  ['cut off with a database that has ended', { ...whole, dead: [2, 3], ended: ['db'] }, 'serves no site'],
  ['cut off with a database whose lease runs out', { ...whole, dead: [2, 3], expiring: ['db'] }, 'serves no site'],
  ['a lease that runs out while a link works', { ...whole, dead: [2], expiring: ['db'] }, 'fit'],
  ['the last of two hosts, with the whole site', { ...whole, peers: [2], dead: [2] }, 'fit'],
  ['the last of two hosts, with a part of the site', { ...shop, peers: [2], dead: [2] }, 'lacks a service'],
];

for (const [name, scene, expected] of scenes)
  test(`${name}: ${expected}`, () => assert.equal(verdictOn(scene), expected));

test('a proxy asks the next three proxies, and those behind a dead link last', () => {
  const withProxy = [1, 2, 3, 5, 6];
  const endpoints = withProxy.map((host) => ({
    ...testTask('', { host, number: host }),
    id: proxyEndpointId(`node${host}`, 'net1'),
  }));
  const index = new NetworkIndex('net1', testState('net1', endpoints));
  const model = {
    nodeId: 'node3',
    nodes: [1, 2, 3, 4, 5, 6].map(testNode),
    states: new Map([['net1', index]]),
    sandboxes: new Map([[proxySandboxId, sandboxWith({ networkId: 'net1' })]]),
  };
  assert.deepEqual(peerProxiesOf(model), ['10.1.0.5', '10.1.0.6', '10.1.0.1']);
  index.setUnreachable(['node5', 'node6']);
  assert.deepEqual(peerProxiesOf(model), ['10.1.0.1', '10.1.0.2', '10.1.0.5']);
});
