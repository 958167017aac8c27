import assert from 'node:assert/strict';
import { sign } from 'node:crypto';
import { Metadata } from '@grpc/grpc-js';
import { before, describe, it } from 'node:test';
import { decode, identityOf, type CallContext, type Implementation } from '../../proto/rpc/index.ts';
import { createRoot, createSigningRequest, type KeyAndCertificate } from '../../proto/rpc/tls/certificates.ts';
import { createMemoryStore, type Store } from '../store/index.ts';
import { createAuthority, createToken } from './index.ts';
import { RateLimit } from './rate-limit.ts';
import { X509Certificate } from 'node:crypto';

const context: CallContext = {
  peer: undefined,
  signal: new AbortController().signal,
  metadata: new Metadata(),
  address: '10.0.0.9:4000',
};
const day = 24 * 3600_000;

describe('certificate authority', () => {
  let root: KeyAndCertificate;
  let store: Store;
  let authority: Implementation<'CertificateAuthority'>;
  let nowMs = Date.now();
  const tokens = { workerToken: '', managerToken: '' };

  before(async () => {
    root = await createRoot('c1', nowMs);
    tokens.workerToken = createToken(root.certificate);
    tokens.managerToken = createToken(root.certificate);
    store = createMemoryStore();
    await store.update((tx) =>
      tx.create('CLUSTER', { id: 'c1', rootKey: root.key, rootCertificate: root.certificate, ...tokens }),
    );
    const refresh = async (): Promise<void> => {
      throw new Error('no quorum');
    };
    authority = createAuthority({ store, now: () => nowMs, refresh, forward: () => undefined });
  });

  it('lets a node in by token, once however often it asks, and gives the role of the token', async () => {
    const { signingRequest } = await createSigningRequest();
    const request = decode('IssueRequest', new Uint8Array());
    const join = { ...request, signingRequest, token: tokens.managerToken };
    const first = await authority.Issue(join, context);
    const second = await authority.Issue(join, context);
    assert.equal(first.nodeId, second.nodeId);
    assert.equal(store.view().count('NODE'), 1);
    const identity = identityOf(new X509Certificate(first.certificate ?? '').raw);
    assert.deepEqual(identity, { nodeId: first.nodeId, role: 'manager', clusterId: 'c1' });
  });

  const join = async (fields: { token: string; formatVersion?: number }): Promise<unknown> => {
    const { signingRequest } = await createSigningRequest();
    const request = { ...decode('IssueRequest', new Uint8Array()), signingRequest, ...fields };
    return (await authority.Issue(request, context)).role;
  };

  it('with autolock, admits a node of format version 1 only as a worker', async (t) => {
    const { spec } = store.view().cluster() ?? assert.fail();
    await store.update((tx) => tx.patch('CLUSTER', 'c1', { spec: { ...spec, autolock: true } }));
    t.after(() => store.update((tx) => tx.patch('CLUSTER', 'c1', { spec })));
    const count = store.view().count('NODE');
    await assert.rejects(join({ token: tokens.managerToken }), /unencrypted; upgrade it first/);
    assert.equal(store.view().count('NODE'), count);
    assert.equal(await join({ token: tokens.workerToken }), 'WORKER');
    assert.equal(await join({ token: tokens.managerToken, formatVersion: 2 }), 'MANAGER');
  });

  it('admits a node below the cluster version only as a worker', async (t) => {
    const before = store.view().cluster() ?? assert.fail();
    await store.update((tx) => tx.patch('CLUSTER', 'c1', { formatVersion: 3 }));
    t.after(() =>
      store.update((tx) => tx.update('CLUSTER', { ...before, version: tx.get('CLUSTER', 'c1')?.version ?? 0 })),
    );
    await assert.rejects(join({ token: tokens.managerToken, formatVersion: 2 }), /format version 3, but this node/);
    assert.equal(await join({ token: tokens.workerToken, formatVersion: 2 }), 'WORKER');
    assert.equal(await join({ token: tokens.managerToken, formatVersion: 3 }), 'MANAGER');
  });

  it('admits a node that cannot be a manager only as a worker, and records nothing otherwise', async () => {
    const { signingRequest } = await createSigningRequest();
    const request = { ...decode('IssueRequest', new Uint8Array()), signingRequest, managerRefusal: 'no nats-server' };
    const count = store.view().count('NODE');
    await assert.rejects(authority.Issue({ ...request, token: tokens.managerToken }, context), {
      code: 'failedPrecondition',
      message: 'no nats-server',
    });
    assert.equal(store.view().count('NODE'), count);
    assert.equal((await authority.Issue({ ...request, token: tokens.workerToken }, context)).role, 'WORKER');
  });

  it('refuses a wrong token and an empty one', async () => {
    const { signingRequest } = await createSigningRequest();
    const request = { ...decode('IssueRequest', new Uint8Array()), signingRequest };
    const wrong = authority.Issue({ ...request, token: createToken(root.certificate) }, context);
    await assert.rejects(wrong, { code: 'unauthenticated' });
    await assert.rejects(authority.Issue(request, context), { code: 'invalid' });
  });

  it('extends the certificate of a node that has seen a later state, but does not change its role', async () => {
    const joined = await createSigningRequest();
    const empty = decode('IssueRequest', new Uint8Array());
    const { certificate: previousCertificate = '', nodeId = '' } = await authority.Issue(
      { ...empty, signingRequest: joined.signingRequest, token: tokens.managerToken },
      context,
    );
    const { signingRequest } = await createSigningRequest();
    const proof = sign('sha256', Buffer.from(signingRequest), joined.key);
    const seen = { position: { epoch: 0, timelineId: '', version: store.view().version + 10 }, formerEpochs: [] };
    const renew = () => authority.Issue({ ...empty, signingRequest, previousCertificate, proof, seen }, context);
    assert.equal((await renew()).role, 'MANAGER');
    const { spec } = store.view().get('NODE', nodeId) ?? assert.fail();
    await store.update((tx) => tx.patch('NODE', nodeId, { spec: { ...spec, role: 'WORKER' } }));
    await assert.rejects(renew(), { reason: 'historyBehind' });
  });

  it('renews after the certificate ran out, with the role of the day, and not for the key of another', async () => {
    const joined = await createSigningRequest();
    const request = { ...decode('IssueRequest', new Uint8Array()) };
    const first = await authority.Issue(
      { ...request, signingRequest: joined.signingRequest, token: tokens.workerToken },
      context,
    );
    nowMs += 200 * day;
    const nodeId = first.nodeId ?? '';
    const node = store.view().get('NODE', nodeId);
    assert.ok(node);
    await store.update((tx) => tx.patch('NODE', nodeId, { spec: { ...node.spec, role: 'MANAGER' } }));
    const next = await createSigningRequest();
    const renew = (key: string): ReturnType<typeof authority.Issue> =>
      authority.Issue(
        {
          ...request,
          signingRequest: next.signingRequest,
          previousCertificate: first.certificate ?? '',
          proof: sign('sha256', Buffer.from(next.signingRequest), key),
        },
        context,
      );
    assert.equal((await renew(joined.key)).role, 'MANAGER');
    await assert.rejects(renew(next.key), { code: 'unauthenticated' });
    await store.update((tx) => tx.remove('NODE', nodeId));
    await assert.rejects(renew(joined.key), { code: 'forbidden' });
  });

  it('takes no manager its vote before Raft lets it go', async () => {
    const joined = await createSigningRequest();
    const request = { ...decode('IssueRequest', new Uint8Array()), signingRequest: joined.signingRequest };
    const { certificate = '', nodeId = '' } = await authority.Issue(
      { ...request, token: tokens.managerToken },
      context,
    );
    const renew = async (): Promise<string | undefined> => {
      const proof = sign('sha256', Buffer.from(joined.signingRequest), joined.key);
      const renewed = await authority.Issue({ ...request, previousCertificate: certificate, proof }, context);
      return identityOf(new X509Certificate(renewed.certificate ?? '').raw)?.role;
    };
    const manager = { raftId: 2, address: '', voter: true, leader: false, reachability: 'REACHABLE' } as const;
    await store.update((tx) => {
      const node = tx.get('NODE', nodeId);
      assert.ok(node);
      tx.update('NODE', { ...node, spec: { ...node.spec, role: 'WORKER' }, manager });
    });
    assert.equal(await renew(), 'manager');
    await store.update((tx) => {
      const { manager: _, ...node } = tx.get('NODE', nodeId) ?? assert.fail();
      tx.update('NODE', node);
    });
    assert.equal(await renew(), 'worker');
  });

  it('gives each caller its share and no more', () => {
    let atMs = 0;
    const limit = new RateLimit({ burst: 2, perSecond: 1, callersMax: 2, now: () => atMs });
    assert.deepEqual([limit.allows('a'), limit.allows('a'), limit.allows('a')], [true, true, false]);
    assert.equal(limit.allows('b'), true);
    atMs = 1000;
    assert.deepEqual([limit.allows('a'), limit.allows('a')], [true, false]);
  });

  it('still answers a caller when the date was set back', () => {
    let atMs = 3600_000;
    const limit = new RateLimit({ burst: 2, perSecond: 1, callersMax: 2, now: () => atMs });
    assert.equal(limit.allows('a'), true);
    atMs = 0;
    assert.equal(limit.allows('a'), true);
    assert.equal(limit.allows('a'), false);
    atMs = 1000;
    assert.equal(limit.allows('a'), true);
  });
});
