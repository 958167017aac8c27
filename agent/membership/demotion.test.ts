import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { createLog, systemClock } from '../../proto/base/index.ts';
import { createRoot, createSigningRequest, issueCertificate } from '../../proto/rpc/tls/certificates.ts';
import { AppError, decode, encode, NotLeaderError, serve, TlsListener } from '../../proto/rpc/index.ts';
import type { Credentials, Implementation } from '../../proto/rpc/index.ts';
import { SnapshotDirectory } from '../encryption/index.ts';
import { IdentityStore } from './identity-store.ts';
import { Membership } from './membership.ts';

type Role = 'manager' | 'worker';

const nowMs = Date.now();
const root = await createRoot('own', nowMs);
const issue = (role: Role, signingRequest: string): Promise<string> =>
  issueCertificate({ root, signingRequest, role, nodeId: 'n', clusterId: 'own', nowMs, lifetimeMs: 3600_000 });

async function credentialsOf(role: Role): Promise<Credentials> {
  const { key, signingRequest } = await createSigningRequest();
  return { key, certificate: await issue(role, signingRequest), root: root.certificate };
}

/** Another manager. It renews certificates with `role`, unless the node is unknown. */
async function startPeer(t: TestContext, role: Role | 'unknown', isLeader: boolean): Promise<string> {
  const CertificateAuthority: Implementation<'CertificateAuthority'> = {
    GetRoot: async () => ({ certificate: root.certificate }),
    async Issue({ signingRequest }) {
      if (role === 'unknown') throw new AppError('forbidden', 'no such node');
      return { certificate: await issue(role, signingRequest) };
    },
  };
  const refusal = isLeader ? new AppError('notFound', 'no such network') : new NotLeaderError('not the leader');
  const Dispatcher = new Proxy({} as Implementation<'Dispatcher'>, { get: () => () => Promise.reject(refusal) });
  const server = await serve({
    address: '127.0.0.1:0',
    listener: new TlsListener(await credentialsOf('manager')),
    services: { CertificateAuthority, Dispatcher },
    onError: assert.fail,
  });
  t.after(() => server.stop());
  return `127.0.0.1:${server.port}`;
}

/** Starts a node that has snapshots of the clusters `other` and `own`. */
async function resume(
  t: TestContext,
  role: Role,
  managers: string[],
): Promise<{ membership: Membership; clusters: () => string[]; directory: string }> {
  const directory = mkdtempSync(join(tmpdir(), 'ts-demotion-'));
  mkdirSync(join(directory, 'agent'));
  for (const clusterId of ['other', 'own']) {
    const { path } = new SnapshotDirectory(directory, clusterId, { keys: undefined });
    mkdirSync(path, { recursive: true });
    writeFileSync(join(path, 'snapshot.key'), '');
  }
  const store = new IdentityStore(join(directory, 'agent'));
  await store.saveCredentials(await credentialsOf(role));
  const addresses = { advertiseAddress: '127.0.0.1', vtepAddress: '127.0.0.1', listenAddress: '127.0.0.1:2999' };
  await store.saveRecord({ ...addresses, port: 2999, managers: ['127.0.0.1:2999', ...managers] });
  const membership = new Membership({
    stateDirectory: directory,
    runDirectory: directory,
    managerCommand: ['/bin/sh', '-c', 'echo ready; exec sleep 600'],
    clock: systemClock,
    log: createLog({ component: 'test', level: 'silent' }),
    onChange: async () => undefined,
  });
  t.after(async () => {
    await membership.close();
    rmSync(directory, { recursive: true });
  });
  await membership.resume();
  return { membership, directory, clusters: () => readdirSync(join(directory, 'snapshots')).toSorted() };
}

const kept = ['other', 'own'];
const deleted = ['other'];

test('a demotion deletes the snapshots once the node has left Raft, even if its renewal fails', async (t) => {
  for (const [manager, expected] of [
    [{ manager: { raftId: 2 } }, kept],
    [{}, deleted],
  ] as const) {
    const { membership, clusters } = await resume(t, 'manager', []);
    membership.observe(decode('Node', encode('Node', { spec: { role: 'WORKER' }, ...manager })));
    await membership.close();
    assert.deepEqual(clusters(), expected);
  }
});

test('a node that crashed during its demotion deletes the snapshots when it starts', async (t) => {
  assert.deepEqual((await resume(t, 'worker', [])).clusters(), deleted);
});

test('a worker that leaves keeps the snapshots that were copied to it', async (t) => {
  const { membership, directory, clusters } = await resume(t, 'worker', []);
  mkdirSync(join(directory, 'snapshots/own'));
  await membership.leave(false);
  assert.deepEqual(clusters(), kept);
});

const forcedLeaves: Record<
  string,
  [peer: [role: Role | 'unknown', isLeader: boolean] | undefined, expected: string[]]
> = {
  'deletes the snapshots of a manager that has not heard of its demotion': [['worker', true], deleted],
  'keeps the snapshots of a manager that was not demoted': [['manager', true], kept],
  'keeps the snapshots of the last manager': [undefined, kept],
  'keeps the snapshots if the cluster does not know the node': [['unknown', true], kept],
  'keeps the snapshots if only a manager that may be out of date answers': [['worker', false], kept],
};

for (const [name, [peer, expected]] of Object.entries(forcedLeaves)) {
  test(`a forced leave ${name}`, async (t) => {
    const { membership, clusters } = await resume(t, 'manager', peer ? [await startPeer(t, ...peer)] : []);
    await membership.leave(true);
    assert.deepEqual(clusters(), expected);
  });
}

test('a reconnect makes a node forget its position only once it has refused its leader', async (t) => {
  const address = await startPeer(t, 'worker', true);
  const { membership } = await resume(t, 'worker', []);
  const position = { epoch: 1, timelineId: 'a', version: 5 };
  await membership.history.observe({ position });
  await membership.reconnect([address]);
  assert.deepEqual(membership.history.seen?.position, position);
  membership.history.isAhead = true;
  await membership.reconnect([address]);
  assert.equal(membership.history.seen, undefined);
});
