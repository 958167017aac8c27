import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { systemClock } from '../../proto/base/index.ts';
import { readOnlyHeader } from '../../proto/rpc/rights/read-only.ts';
import { encodeScope, scopeHeader } from '../../proto/rpc/rights/request-scope.ts';
import type { Handler } from '../engine-api/index.ts';
import { engineRoutes } from '../engine-api/open-engine-api.ts';
import { Router } from '../engine-api/http/router.ts';
import { volumeRoutes } from '../engine-api/volumes.ts';
import { makeServer } from '../engine-api/http/server.ts';
import { clusterRoutes } from '../engine-api/swarm/index.ts';
import { backupRoutes } from './backup.ts';
import { contentRoutes } from './content.ts';
import { controlRoute } from './control.ts';
import { leftoverRoutes } from './leftovers.ts';
import { membershipRoutes } from './membership.ts';
import { networkRoutes } from './network.ts';

/** A container, its task and its exec instance all have the name of their stack's service. */
const parts = {
  clock: systemClock,
  runtime: {
    find: (id: string) => ({ config: { taskId: id } }),
    getExec: (id: string) => ({ containerId: id.replace('root-', ''), config: { privileged: id.startsWith('root-') } }),
  },
  images: { resolve: (id: string) => ({ repoTags: [id.replace('sha256:', '')] }) },
  builder: { hasBuilt: (owner: string, id: string) => owner === 'shop' && id === 'sha256:context' },
  content: { files: { projectsDirectory: '/projects' } },
  volumes: { data: { locate: (path: string) => path } },
} as never;
const routes = [
  ...membershipRoutes(parts),
  ...contentRoutes(parts, parts),
  controlRoute(parts),
  ...backupRoutes(parts),
  ...leftoverRoutes(parts),
  ...networkRoutes(parts, parts, parts),
  ...clusterRoutes(parts, parts, parts),
  ...engineRoutes(parts),
];
const handler: Handler = (exchange) => exchange.send(204);
const server = makeServer(new Router(routes.map((route) => ({ ...route, handler }))), { warn: () => undefined }, '1');
const port = (): number => (server.address() as AddressInfo).port;

before(() => once(server.listen(0, '127.0.0.1'), 'listening'));
after(() => server.close());

function scopeFor(role: string, hasDigest = true): string {
  const scope = { stacks: ['shop'], domains: [], grants: ['image:base', 'bind:/srv/shared'] };
  const credential = { name: 'ci', role, scope, fingerprint: '', createdAtMs: 0, expiresAtMs: 0, createdBy: '' };
  const tasks = [{ id: 'shop-web' }, { id: 'shop-probe', refusal: 'it has network_mode' }];
  return `${scopeHeader}: ${encodeScope({ credential, tasks, foreignImages: { stacks: [], names: [] }, hasDigest })}`;
}

/** The statuses of the responses to requests that share a connection. */
async function send(...heads: string[]): Promise<number[]> {
  const socket = connect(port(), '127.0.0.1');
  socket.end(heads.map((head) => `${head}\r\nHost: tallship\r\n\r\n`).join(''));
  return [...(await text(socket)).matchAll(/HTTP\/1\.1 (\d+)/g)].map(([, status]) => Number(status));
}

/** Calls every route for the objects of a stack, and returns those that were served. */
async function served(header: string, stack = 'shop'): Promise<string[]> {
  const found = new Set<string>();
  for (const { method, pattern } of routes) {
    const path = pattern.replaceAll(/\{.*?\}/g, `${stack}-web`).replace('/?', '');
    const query =
      path === '/build' ? `t=${stack}-web` : `image=${stack}-web&key=${stack}/data&path=/projects/${stack}/data`;
    const [status = 0] = await send(`${method} ${path}?${query} HTTP/1.1\r\n${header}`);
    assert.ok([204, 403, 404].includes(status), `${method} ${path}: ${status}`);
    if (status === 204) found.add(`${method} ${pattern}`);
  }
  return [...found].toSorted();
}

const namesOf = (some: typeof routes): string[] =>
  [...new Set(some.map(({ method, pattern }) => `${method} ${pattern}`))].toSorted();

const readsOfNoStack = [
  'GET /_ping',
  'GET /containers/json',
  'GET /content/host',
  'GET /distribution/{name...}/json',
  'GET /tallship/deleted-volumes',
  'GET /version',
];
const writesOfNoStack = [
  'POST /build/ssh/{ticket}',
  'POST /content/missing',
  'POST /content/replicate',
  'POST /content/upload',
];
const reads = [
  ...readsOfNoStack,
  ...['json', 'logs', 'stats'].map((name) => `GET /containers/{id}/${name}`),
  'GET /content/attributes',
  'GET /images/{name...}/json',
  'GET /tallship/network/waits/{id}',
];
const writes = [
  ...writesOfNoStack,
  ...['attach', 'exec', 'kill', 'resize', 'stop', 'stop-timeout', 'wait'].map(
    (name) => `POST /containers/{id}/${name}`,
  ),
  ...['compare', 'images', 'leftovers', 'origin', 'preview'].map((name) => `POST /content/${name}`),
  'GET /exec/{id}/json',
  'GET /tallship/network/listeners/{id}',
  'POST /build',
  'POST /exec/{id}/resize',
  'POST /exec/{id}/start',
  'POST /images/{name...}/push',
];

test('an admin reaches every route, and a read-only client only those that declare that role', async () => {
  assert.deepEqual(await served('Accept: */*'), namesOf(routes));
  const readable = await served(`${readOnlyHeader}: 1`);
  assert.deepEqual(readable, namesOf(routes.filter(({ role }) => role === 'read-only')));
  assert.deepEqual(
    readable.filter((name) => !name.startsWith('GET ') || /swarm|archive|export|top|volume-data/.test(name)),
    [],
  );
});

test('every route declares a role, and one for deployers has a scope rule', () => {
  const lacking = routes.filter(({ role, scopeRule }) => !role || (role === 'deployer' && !scopeRule));
  assert.deepEqual(namesOf(lacking), []);
});

test("a scoped credential reaches only the listed routes of its role, and no other stack's objects", async () => {
  assert.deepEqual(await served(scopeFor('read-only')), reads.toSorted());
  assert.deepEqual(await served(scopeFor('deployer')), [...reads, ...writes].toSorted());
  assert.deepEqual(await served(scopeFor('read-only', false), 'blog'), readsOfNoStack);
  assert.deepEqual(await served(scopeFor('deployer', false), 'blog'), [...readsOfNoStack, ...writesOfNoStack]);
});

test("a deployer's request cannot reach the host, and uses what was granted without changing it", async () => {
  for (const [request, status] of Object.entries({
    'POST /containers/shop-probe/exec': 403,
    'POST /containers/shop-probe/attach': 403,
    'POST /exec/shop-probe/start': 403,
    'POST /exec/root-shop-web/start': 404,
    'GET /containers/shop-probe/logs': 204,
    'POST /build?version=2': 403,
    'POST /build?cgroupparent=/': 403,
    'POST /build?t=shop-web&t=base': 403,
    'POST /build?t=shop-web&stack=shop': 204,
    'POST /build?t=shop-web&stack=blog': 403,
    'POST /images/base/push': 403,
    'GET /images/base/json': 204,
    'POST /content/images?image=sha256:shop-web': 204,
    'POST /content/images?image=sha256:context': 204,
    'POST /content/images?image=sha256:blog-web': 404,
    'POST /content/preview?path=/projects/shop/../blog': 403,
    'POST /content/preview?path=/projects/shop/data&root=/projects': 403,
    'POST /content/preview?path=/srv/shared/data': 204,
    'POST /content/preview?path=/srv/shared/../other': 403,
    'POST /content/replicate?leaving=n1': 403,
  }))
    assert.deepEqual(await send(`${request} HTTP/1.1\r\n${scopeFor('deployer')}`), [status], request);
});

test('a refusal says which credential is needed', async () => {
  for (const [request, role, need] of [
    ['GET /volumes', 'deployer', 'a credential that is not limited to stacks'],
    ['DELETE /volumes/data', 'deployer', 'an admin credential'],
    ['POST /build', 'read-only', 'a deployer or admin credential'],
  ] as const) {
    const socket = connect(port(), '127.0.0.1');
    socket.end(`${request} HTTP/1.1\r\n${scopeFor(role)}\r\nHost: tallship\r\n\r\n`);
    assert.match(await text(socket), new RegExp(`credential ci cannot do this: it needs ${need}`));
  }
});

test("a scoped credential sees only its own stacks' deleted volumes", async () => {
  const all = ['shop_db', 'shop_my_db', 'shop_admin_db', 'shop-old_db', 'blog_db', 'shop'].map((service) => ({
    service,
  }));
  const own = volumeRoutes({ volumes: { trash: { list: async () => all } } } as never);
  const route = new Router(own).match('GET', '/tallship/deleted-volumes');
  const scope = { credential: { scope: { stacks: ['shop'] } }, foreignImages: { stacks: ['shop_admin'] } };
  const sent: unknown[] = [];
  for (const one of [scope, undefined])
    await route?.handler({ scope: one, send: (_: number, body: unknown) => sent.push(body) } as never);
  assert.deepEqual(sent, [all.slice(0, 2), all]);
});

test('a connection that has carried a scope serves no second request', async () => {
  const second = 'DELETE /volumes/data HTTP/1.1';
  assert.deepEqual(await send('GET /_ping HTTP/1.1', second), [204, 204]);
  for (const [path, status] of Object.entries({ '/_ping': 204, '/swarm': 403, '/unknown': 404 }))
    assert.deepEqual(await send(`GET ${path} HTTP/1.1\r\n${scopeFor('deployer')}`, second), [status, 403]);
  const upgrade = `POST /session HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n${scopeFor('deployer')}`;
  assert.deepEqual(await send(upgrade, second), [403]);
});
