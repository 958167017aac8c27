import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { createLog, systemClock } from '../../proto/base/index.ts';
import type { ClaimRequest } from '../../proto/gen/tallship/v1/ClaimRequest.ts';
import { createRoot, createSigningRequest, issueCertificate } from '../../proto/rpc/tls/certificates.ts';
import { AppError, decode, encode, NotLeaderError, serve, TlsListener } from '../../proto/rpc/index.ts';
import type { Credentials, Implementation } from '../../proto/rpc/index.ts';
import { SnapshotDirectory } from '../encryption/index.ts';
import { pollUntil } from '../host/index.ts';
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

const peerVersion = 10;

/** Another manager. It renews certificates with `role`, unless the node is unknown. */
async function startPeer(
  t: TestContext,
  role: Role | 'unknown',
  isLeader: boolean,
  refusal = isLeader ? new AppError('notFound', 'no such network') : new NotLeaderError('not the leader'),
): Promise<string> {
  const CertificateAuthority: Implementation<'CertificateAuthority'> = {
    GetRoot: async () => ({ certificate: root.certificate }),
    async Issue({ signingRequest, seen }) {
      if (seen !== undefined && seen.position.version > peerVersion) throw new AppError('historyBehind', 'restored');
      if (role === 'unknown') throw new AppError('forbidden', 'no such node');
      return { certificate: await issue(role, signingRequest) };
    },
  };
  const refuse = async ({ seen }: Pick<ClaimRequest, 'seen'>): Promise<never> => {
    throw seen !== undefined && seen.position.version > peerVersion
      ? new AppError('historyBehind', 'restored')
      : refusal;
  };
  const Dispatcher = new Proxy({} as Implementation<'Dispatcher'>, { get: () => refuse });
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
  script = 'echo ready; exec sleep 600',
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
    managerCommand: ['/bin/sh', '-c', `cd ${directory}; ${script}`],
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

async function until(isDone: () => boolean): Promise<void> {
  assert.ok(await pollUntil(systemClock, { periodMs: 10, timeoutMs: 60_000 }, async () => isDone()));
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

test('a forced leave keeps the snapshots if a leader with an older state calls the node a worker', async (t) => {
  const { membership, clusters } = await resume(t, 'manager', [await startPeer(t, 'worker', true)]);
  await membership.history.observe({ position: { epoch: 1, timelineId: 'a', version: peerVersion + 1 } });
  await membership.leave(true);
  assert.deepEqual(clusters(), kept);
});

test('each demotion sets its state and key aside beside the earlier ones, until the node leaves', async (t) => {
  const { membership, directory } = await resume(t, 'manager', []);
  const aside = join(directory, 'former-manager');
  const files = ['manager/raft/identity.json', 'agent/keyring.json'];
  for (const text of ['first', 'second']) {
    mkdirSync(join(directory, 'manager/raft'), { recursive: true });
    for (const file of files) writeFileSync(join(directory, file), text);
    membership.observe(decode('Node', encode('Node', { spec: { role: 'WORKER' } })));
    await until(() => !existsSync(join(directory, 'manager')));
  }
  const read = (copy: string): string[] =>
    ['manager/raft/identity.json', 'keyring.json'].map((file) => readFileSync(join(aside, copy, file), 'utf8'));
  assert.deepEqual(readdirSync(aside).flatMap(read).toSorted(), ['first', 'first', 'second', 'second']);
  await membership.leave(true);
  assert.ok(!existsSync(aside));
});

test('the other of two voters sets its state aside once, however often its start with an empty log fails', async (t) => {
  const peer = await startPeer(t, 'manager', false, new AppError('voteNeeded', 'no leader'));
  const script = 'mkdir -p manager/raft; touch manager/raft/identity.json; echo >>starts; exit 1';
  const { membership, directory } = await resume(t, 'manager', [peer], script);
  membership.noteRefused('n', new AppError('nodeTaken', 'outdated'));
  await until(() => readFileSync(join(directory, 'starts')).length >= 4);
  assert.equal(readdirSync(join(directory, 'former-manager')).length, 1);
});

test('a host keeps its state from a manager that lacks what it has seen, until the user reconnects it', async (t) => {
  const peer = await startPeer(t, 'manager', false, new AppError('voteNeeded', 'no leader'));
  const script = 'mkdir -p manager/raft; touch manager/raft/identity.json; exit 1';
  const { membership, directory } = await resume(t, 'manager', [peer], script);
  const isAside = (): boolean => existsSync(join(directory, 'former-manager'));
  await membership.history.observe({ position: { epoch: 1, timelineId: 'a', version: peerVersion + 1 } });
  membership.noteRefused('n', new AppError('nodeTaken', 'outdated'));
  await until(() => membership.history.isAhead || isAside());
  assert.ok(!isAside());
  assert.match(membership.refusal ?? '', /`tsctl cluster reconnect MANAGER` to give it up/);
  await membership.reconnect([peer]);
  await until(isAside);
});

test('a reconnect sets the state of a manager aside only if it has refused a leader, and another manager leads', async (t) => {
  const [leader, follower] = [await startPeer(t, 'manager', true), await startPeer(t, 'manager', false)];
  const script = 'mkdir -p manager/raft; touch manager/raft/identity.json; echo ready; exec sleep 600';
  const { membership, directory } = await resume(t, 'manager', [], script);
  const isAside = (): boolean => existsSync(join(directory, 'former-manager'));
  await membership.reconnect([follower]);
  membership.history.isAhead = true;
  await assert.rejects(membership.reconnect([follower]), /none of the other managers leads/);
  assert.ok(!isAside());
  await membership.reconnect([leader]);
  assert.ok(isAside());
});

test('a reconnect gives up a state only for the leader of the managers that it names', async (t) => {
  const [unnamed, moved] = [await startPeer(t, 'manager', true), await startPeer(t, 'manager', true)];
  const script = 'mkdir -p manager/raft; touch manager/raft/identity.json; echo ready; exec sleep 600';
  const { membership, directory } = await resume(t, 'manager', [unnamed], script);
  const isAside = (): boolean => existsSync(join(directory, 'former-manager'));
  const followerOf = (leader?: string): Promise<string> =>
    startPeer(t, 'manager', false, new NotLeaderError('not the leader', leader));
  membership.history.isAhead = true;
  await assert.rejects(membership.reconnect([await followerOf()]), /none of the other managers leads/);
  assert.ok(!isAside());
  await membership.reconnect([await followerOf(moved)]);
  assert.ok(isAside());
});

test('a manager that has missed its demotion reconnects while there is no leader, and keeps its state', async (t) => {
  const follower = await startPeer(t, 'worker', false);
  const script = 'mkdir -p manager/raft; touch manager/raft/identity.json; echo ready; exec sleep 600';
  const { membership, directory } = await resume(t, 'manager', [], script);
  await membership.reconnect([follower]);
  assert.ok(membership.managerAddresses.includes(follower));
  assert.ok(!existsSync(join(directory, 'former-manager')));
});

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
