import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Metadata } from '@grpc/grpc-js';
import { VirtualClock } from '../../../proto/base/virtual-clock.ts';
import type { TunnelFrameInput } from '../../../proto/gen/tallship/v1/TunnelFrame.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { actorKey } from '../../../proto/rpc/rights/actor.ts';
import { AppError, decode, encode, type ServiceName } from '../../../proto/rpc/index.ts';
import { serviceDefinition } from '../../../proto/rpc/protocol.ts';
import { createMemoryStore } from '../../store/index.ts';
import type { Frames } from '../rights/tunnel-request.ts';
import { auditCall } from './audit-call.ts';
import { AuditLog, type AuditRecord } from './audit-log.ts';
import { auditTunnel } from './audit-tunnel.ts';
import { entriesMax } from './retention.ts';

const dayMs = 86_400_000;
const deploy = { actor: 'alice', action: 'deploy stack', stack: 'shop', object: '', outcome: 'ok', reason: '' };

async function start(formatVersion = 4) {
  const clock = new VirtualClock(1000 * dayMs);
  const store = createMemoryStore();
  await store.update((tx) => {
    tx.create('CLUSTER', { id: 'c', formatVersion });
    tx.create('NODE', { id: 'n1', description: { hostname: 'vm1' } });
    tx.create('SERVICE', { id: 's', spec: { name: 'shop_db', labels: { [stackLabel]: 'shop' } } });
    tx.create('VOLUME', { id: 'data', projectKey: 'shop/data' });
    const status = { containerId: 'abc123' };
    tx.create('TASK', { id: 't', serviceId: 's', serviceName: 'shop_db', slot: 1, nodeId: 'n1', status });
  });
  const leader = { isLeading: true, to: (): never => assert.fail('no leader is reachable') };
  const raft = { linearizableRead: async () => undefined };
  const date = { now: (): number => clock.now() };
  const audit = new AuditLog({ store, raft, leader, clock, date, log: { warn: () => undefined } });
  const stored = async (): Promise<AuditRecord[]> => {
    await clock.advance(1000);
    await audit.flush();
    return store.view().list('AUDIT_ENTRY');
  };
  const lines = async (): Promise<string[]> =>
    (await stored()).map(({ action, stack, object, outcome, reason }) =>
      [action, stack, object, outcome, reason].join('|'),
    );
  return { clock, date, store, leader, audit, stored, lines };
}

describe('the audit log', () => {
  it('writes a burst in two transactions, and wakes no watcher', async () => {
    const { audit, store, clock, stored } = await start();
    const watcher = store.watch();
    const { version } = store.view();
    for (let count = 0; count < 100; count += 1) {
      audit.record(() => [deploy]);
      await clock.advance(1);
    }
    assert.equal((await stored()).length, 100);
    assert.equal(store.view().version, version + 2);
    await store.update((tx) => tx.create('CONFIG', { spec: { name: 'c' } }));
    assert.deepEqual(
      (await watcher.next()).value?.events.map(({ kind }) => kind),
      ['CONFIG'],
    );
  });

  it('stores nothing that an older manager could not read', async () => {
    const { audit, stored } = await start(3);
    audit.record(() => [deploy]);
    assert.deepEqual(await stored(), []);
  });

  it('keeps entries until there is a leader', async () => {
    const { audit, leader, stored } = await start();
    leader.isLeading = false;
    audit.record(() => [deploy]);
    assert.equal((await stored()).length, 0);
    leader.isLeading = true;
    assert.equal((await stored()).length, 1);
  });

  it("cuts off one actor's flood of refusals, and says so", async () => {
    const { audit, clock, stored } = await start();
    const refuse = (actor: string, object: string): void =>
      audit.record(() => [{ ...deploy, actor, object, outcome: 'refused' }]);
    for (let count = 0; count < 5000; count += 1) refuse('ci', String(count >> 1));
    refuse('bob', '');
    const entries = await stored();
    assert.equal(entries.length, 22);
    assert.match(entries.at(-2)?.reason ?? '', /more than 20 failures/);
    await clock.advance(60_000);
    refuse('ci', '0');
    assert.equal((await stored()).length, 23);
  });

  it('records a repeated refusal, but leaves room for other refusals', async () => {
    const { audit, stored } = await start();
    for (let count = 0; count < 100; count += 1) audit.record(() => [{ ...deploy, object: 'a', outcome: 'refused' }]);
    audit.record(() => [{ ...deploy, object: 'b', outcome: 'refused' }]);
    assert.equal((await stored()).map(({ object }) => object).join(''), 'aaaaab');
  });

  it('limits each kind of outcome by itself, at the cost of the busiest actor', async () => {
    const { audit, stored } = await start();
    audit.record(() => [deploy, { ...deploy, outcome: 'refused' }]);
    for (const [outcome, count] of [
      ['ok', entriesMax.ok],
      ['unknown', entriesMax.other],
    ] as const) {
      await audit.flush();
      audit.record(() => Array.from({ length: count }, () => ({ ...deploy, actor: 'ci', outcome })));
    }
    const entries = await stored();
    assert.equal(entries.length, entriesMax.ok + entriesMax.other);
    assert.equal(entries.filter(({ actor }) => actor === 'alice').length, 2);
  });

  it('removes old entries while nothing happens', async () => {
    const { audit, clock, store, stored } = await start();
    await store.update((tx) => tx.put('CLUSTER', { id: 'c', formatVersion: 4, spec: { auditRetentionMs: dayMs } }));
    audit.record(() => [deploy]);
    await clock.advance(dayMs - 60_000);
    assert.equal((await stored()).length, 1);
    await clock.advance(dayMs / 12);
    assert.equal((await stored()).length, 0);
  });

  it("removes no entry that only the leader's clock finds old", async () => {
    const { audit, clock, date, stored } = await start();
    audit.record(() => [deploy]);
    await stored();
    const trueNow = clock.now.bind(clock);
    date.now = trueNow;
    clock.now = () => trueNow() + 365 * dayMs;
    await clock.advance(dayMs);
    assert.equal((await stored()).length, 1);
  });
});

describe('a call', () => {
  async function record(
    rpc: string,
    request: object,
    { error, actor }: { error?: AppError; actor?: string } = {},
  ): Promise<string[]> {
    const { audit, store, lines } = await start();
    await store.update((tx) => tx.create('VOLUME_MOVE', { id: 'known' }));
    const [service, name] = rpc.split('.') as [ServiceName, string];
    const method = serviceDefinition(service)[name] ?? assert.fail(rpc);
    const input = method.requestDeserialize(method.requestSerialize(request));
    const metadata = new Metadata();
    if (actor !== undefined) metadata.set(actorKey, actor);
    const context = { peer: 'local', metadata, address: '', signal: new AbortController().signal } as const;
    const run = async (): Promise<unknown> => (error ? Promise.reject(error) : {});
    await auditCall({ service, name, method, input, context }, run, audit, store).catch(() => undefined);
    return lines();
  }

  it('is recorded by its name and its naming fields alone', async () => {
    const target = { name: 'ops', url: 'https://hidden', token: 'hidden' };
    assert.deepEqual(await record('Notifications.SetTarget', target), ['set target||ops|ok|']);
    const error = new AppError('invalid', 'bad URL https://hidden');
    assert.deepEqual(await record('Notifications.SetTarget', target, { error }), ['set target||ops|failed|invalid']);
  });

  it('names the stack whose data a deploy clones', async () => {
    const request = { stack: 'shop-pr-1', desired: { dataFrom: 'shop' } };
    assert.deepEqual(await record('Control.SubmitDeployment', request), ['deploy stack|shop-pr-1|data from shop|ok|']);
  });

  it('lists the scope of a new credential', async () => {
    const scope = { stacks: ['shop', 'blog'], domains: ['shop.test'], grants: ['port:80'] };
    assert.deepEqual(await record('Control.CreateCredential', { name: 'dev', role: 'deployer', scope }), [
      'create credential||dev deployer --stack shop --stack blog --grant port:80 --domain shop.test|ok|',
    ]);
  });

  it('is not recorded if tsctl expects its refusal', async () => {
    const error = new AppError('forbidden', 'no');
    for (const rpc of ['Backups.WatchBackups', 'Certificates.WatchCertificates', 'FloatingIps.WatchFloatingIps'])
      assert.deepEqual(await record(rpc, {}, { error }), []);
  });

  it('is not recorded if it is a dry run or a poll', async () => {
    assert.deepEqual(await record('Control.Rebalance', { dryRun: true }), []);
    assert.deepEqual(await record('Control.MoveVolume', { id: 'known', source: 'v' }), []);
    assert.deepEqual(await record('Control.MoveVolume', { id: 'new', source: 'v' }), ['move volume||v|ok|']);
    assert.deepEqual(await record('Control.MoveVolume', { id: 'known', source: 'v', cancel: true }), [
      'cancel move volume||v|ok|',
    ]);
  });

  it('is recorded if it reads a key for a user', async () => {
    assert.deepEqual(await record('Backups.GetRecoveryKey', {}), ['get recovery key|||ok|']);
    assert.deepEqual(await record('StateEncryption.GetKeySettings', {}, { actor: 'alice' }), [
      'get key settings|||ok|',
    ]);
    assert.deepEqual(await record('StateEncryption.GetKeySettings', {}), []);
  });
});

describe('a tunnel', () => {
  /** Texts that start with `<` come from the node. */
  async function record(address: string, texts: readonly string[], error?: AppError): Promise<string[]> {
    const { audit, store, lines } = await start();
    const sent = texts.filter((text) => !text.startsWith('<')).map((text) => ({ data: Buffer.from(text) }));
    const frames: TunnelFrameInput[] = [{ target: { node: 'vm1', address } }, ...sent];
    const client: Frames = {
      write: async () => undefined,
      async *[Symbol.asyncIterator]() {
        for (const frame of frames) yield decode('TunnelFrame', encode('TunnelFrame', frame));
      },
    };
    const run = async (stream: Frames): Promise<void> => {
      const received = stream[Symbol.asyncIterator]();
      await received.next();
      for (const text of texts)
        await (text.startsWith('<') ? stream.write({ data: Buffer.from(text.slice(1)) }) : received.next());
      if (error) throw error;
    };
    await auditTunnel(client, run, { audit, store, actor: 'alice' }).catch(() => undefined);
    return lines();
  }

  it('shows an exec without its command or input, even on a reused connection', async () => {
    const lines = await record('', [
      'GET /v1.50/containers/abc/json HTTP/1.1\r\n\r\n',
      '<HTTP/1.1 200 OK\r\n\r\n',
      'PO',
      'ST /v1.50/containers/abc/exec?x=hidden HTTP/1.1\r\n\r\n{"Cmd":["hidden"]}',
      '<HTTP/1.1 201 Created\r\n\r\n',
      'POST /v1.50/exec/1/start HTTP/1.1\r\n\r\n',
      '<HTTP/1.1 101 UPGRADED\r\n\r\n',
      'POST /hidden HTTP/1.1\r\n\r\n',
      '<HTTP/1.1 200 OK\r\n\r\n',
    ]);
    assert.deepEqual(lines, ['exec|shop|shop_db.1.t on vm1|ok|']);
  });

  it('shows port forwarding and copies', async () => {
    assert.deepEqual(await record('task:t:5432', ['hidden', '<hidden']), ['port-forward|shop|shop_db.1.t:5432|ok|']);
    const copy = ['GET /containers/shop_db.1.t/archive?path=/ HTTP/1.1\r\n\r\n', '<HTTP/1.1 200 OK\r\n'];
    assert.deepEqual(await record('', copy), ['copy from|shop|shop_db.1.t on vm1|ok|']);
  });

  it('names builds and removed volumes, and leaves out routine steps and expected refusals', async () => {
    for (const [request, status, ...expected] of [
      ['POST /build?t=shop-web&stack=shop&buildargs=hidden', 200, 'build|shop|shop-web on vm1|ok|'],
      ['POST /build?t=a&t=b', 403, 'build||a, b on vm1|refused|HTTP 403'],
      ['DELETE /volumes/data', 403, 'remove volume|shop|data on vm1|refused|HTTP 403'],
      ['POST /content/replicate', 200],
      ['POST /content/upload', 507, 'POST /content/upload||node vm1|failed|HTTP 507'],
      ['POST /content/compare', 403],
      ['GET /tallship/network/listeners/abc', 403],
    ] as const)
      assert.deepEqual(await record('', [`${request} HTTP/1.1\r\n\r\n`, `<HTTP/1.1 ${status} X\r\n`]), expected);
  });

  it('shows refusals by a manager or an agent, and a client that does not wait', async () => {
    const kill = 'POST /containers/other/kill HTTP/1.1\r\n\r\n';
    assert.deepEqual(await record('', [kill], new AppError('forbidden', 'no')), ['kill||other on vm1|refused|no']);
    assert.deepEqual(await record('', [kill]), ['kill||other on vm1|unknown|no response']);
    const read = ['GET /swarm HTTP/1.1\r\n\r\n', '<HTTP/1.1 403 Forbidden\r\n'];
    assert.deepEqual(await record('', read), ['GET /swarm||node vm1|refused|HTTP 403']);
  });
});
