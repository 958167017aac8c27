import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { scopeHeader, scopeOf } from '../../../proto/rpc/rights/request-scope.ts';
import { createMemoryStore } from '../../store/index.ts';
import { limitTunnel } from './scoped-tunnel.ts';

const store = createMemoryStore();
await store.update((tx) => {
  tx.create('NODE', { id: 'new', description: { capabilities: ['format-4'] } });
  tx.create('NODE', { id: 'old', description: { hostname: 'h9', capabilities: ['format-3'] } });
  const task = { container: { image: 'shop-monitor', networkMode: 'host' } };
  tx.create('SERVICE', { id: 'monitor', spec: { name: 'shop_monitor', labels: { [stackLabel]: 'shop' }, task } });
  const withExtras = (stack: string): object => ({
    image: `${stack}-agent`,
    imageContent: `${stack}-agent@digest-agent`,
    privileged: true,
    preStart: [{ image: `shop-hook-of-${stack}` }, { command: ['true'] }],
    mounts: [{ type: 'IMAGE', source: `shop-tools-of-${stack}` }],
  });
  for (const stack of ['blog', 'shop']) {
    const [name, labels] = [`${stack}_agent`, { [stackLabel]: stack }];
    tx.create('SERVICE', { id: name, spec: { name, labels, task: { container: withExtras(stack) } } });
  }
  for (const [id, stack, networkMode] of [
    ['web', 'shop', ''],
    ['probe', 'shop', 'host'],
    ['db', 'blog', ''],
  ] as const) {
    const [name, labels] = [`${stack}_${id}`, { [stackLabel]: stack }];
    const container = { image: `${stack}-${id}`, imageContent: `${stack}-${id}@digest-${id}` };
    // The service has been updated, but its task has not.
    tx.create('SERVICE', { id: name, spec: { name, labels, task: { container } } });
    const spec = { container: { ...container, networkMode } };
    tx.create('TASK', { id, serviceId: name, serviceName: name, nodeId: 'new', labels, spec });
  }
});

/** What reaches the agent from a client that asks for a bypass. */
async function forwarded(
  data: string,
  { node = 'new', address = '', role = 'deployer', beforeRequest = async (): Promise<unknown> => undefined } = {},
): Promise<string> {
  const scope = { stacks: ['shop'], domains: [], grants: [] };
  const credential = { name: 'ci', role, scope, fingerprint: '', createdAtMs: 0, expiresAtMs: 0, createdBy: '' };
  const empty = { data: Buffer.alloc(0), end: false, error: '' };
  const client = {
    write: () => assert.fail('nothing is sent to the client'),
    async *[Symbol.asyncIterator]() {
      yield { ...empty, target: { node, address }, wantsBypass: true };
      await beforeRequest();
      for (const part of data.split('|'))
        yield { ...empty, data: Buffer.from(part), bypass: { offer: true, switchTo: '' } };
    },
  };
  let text = '';
  for await (const frame of await limitTunnel(client, credential, () => store.view())) {
    assert.deepEqual([frame.wantsBypass, frame.bypass], [undefined, undefined]);
    text += Buffer.from(frame.data).toString();
  }
  return text;
}

async function scopeFor(line: string, address = ''): Promise<ReturnType<typeof scopeOf>> {
  const text = await forwarded(`${line} HTTP/1.1\r\n\r\n`, { address });
  return scopeOf({ [scopeHeader]: /tallship-scope: (\S+)/.exec(text)?.[1] });
}

test("replaces a client's own scope and actor, and keeps its body and its upgrade", async () => {
  const forged = 'Tallship-Scope: e30=\r\ntallship-actor: root\r\nContent-Type: a\nExpect: 1\r\n';
  const kept = 'Connection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: 2\r\n\r\n{}';
  const text = await forwarded(`POST /v1.50/exec/1/start HTTP/1.1\r\n${forged}|${kept}|input`);
  assert.equal(
    text.replace(/(?<=tallship-scope: )\S{50,}/, 'SCOPE'),
    'POST /v1.50/exec/1/start HTTP/1.1\r\nhost: tallship\r\ntallship-actor: credential%3Aci\r\n' +
      `tallship-scope: SCOPE\r\n${kept}input`,
  );
});

test("tells the agent the scope's tasks and content, and which task reaches the host", async () => {
  for (const address of ['', 'keepalive:web']) {
    const scope = await scopeFor('POST /containers/1/exec', address);
    const refusals = Object.fromEntries(scope?.tasks.map(({ id, refusal }) => [id, refusal?.split(':')[0]]) ?? []);
    assert.deepEqual(refusals, { web: undefined, probe: 'network_mode' });
    assert.deepEqual(scope?.foreignImages.stacks, ['blog']);
    assert.deepEqual(scope.foreignImages.names.toSorted(), [
      'blog-agent',
      'blog-db',
      'shop-hook-of-blog',
      'shop-hook-of-shop',
      'shop-monitor',
      'shop-tools-of-blog',
      'shop-tools-of-shop',
    ]);
  }
  assert.equal((await scopeFor('GET /content/attributes?digest=digest-web'))?.hasDigest, true);
  assert.equal((await scopeFor('GET /content/attributes?digest=digest-db'))?.hasDigest, false);
});

test("connects a deployer to the ports of its confined tasks, and to none of a node's other addresses", async () => {
  assert.equal(await forwarded('a|b', { address: 'task:web:80' }), 'ab');
  await assert.rejects(forwarded('', { address: 'task:web:80', role: 'read-only' }), { code: 'forbidden' });
  for (const address of ['task:db:80', 'keepalive:db'])
    await assert.rejects(forwarded('', { address }), { code: 'notFound' }, address);
  for (const address of ['task:probe:22', 'keepalive:probe', 'content:digest-db', 'task:web'])
    await assert.rejects(forwarded('', { address }), { code: 'forbidden' }, address);
});

test('refuses a node whose agent would ignore the scope', async () => {
  await assert.rejects(forwarded('GET /_ping HTTP/1.1\r\n\r\n', { node: 'old' }), /node h9 does not support.*upgrade/);
});

test('a request is limited by the state in which it arrives, however long its tunnel has been open', async () => {
  const labels = { [stackLabel]: 'shop' };
  await store.update((tx) => void tx.create('TASK', { id: 'handed', nodeId: 'new', labels }));
  const tasksIn = (text: string): string[] | undefined => {
    const header = new RegExp(`${scopeHeader}: (.*)\r\n`).exec(text)?.[1];
    return scopeOf({ [scopeHeader]: header })?.tasks.map(({ id }) => id);
  };
  const line = 'GET /containers/json HTTP/1.1\r\n\r\n';
  assert.ok(tasksIn(await forwarded(line))?.includes('handed'));
  const handOver = (): Promise<unknown> =>
    store.update((tx) => void tx.patch('TASK', 'handed', { labels: { [stackLabel]: 'blog' } }));
  assert.deepEqual(tasksIn(await forwarded(line, { beforeRequest: handOver })), ['probe', 'web']);
});
