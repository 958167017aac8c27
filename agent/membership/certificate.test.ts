import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { connect } from 'node:tls';
import { createLog, systemClock } from '../../proto/base/index.ts';
import type { RootCertificateInput } from '../../proto/gen/tallship/v1/RootCertificate.ts';
import { createRoot, createSigningRequest, issueCertificate } from '../../proto/rpc/tls/certificates.ts';
import type { KeyAndCertificate } from '../../proto/rpc/tls/certificates.ts';
import { secureContextOf } from '../../proto/rpc/tls/identity.ts';
import {
  AppError,
  serve,
  serverName,
  TlsListener,
  type Credentials,
  type Implementation,
} from '../../proto/rpc/index.ts';
import { signTrustUpdate, trustDigest } from '../../proto/rpc/tls/trust.ts';
import { findManagerOfCluster, findNewerRoots, renewCertificate, requestCertificate } from './certificate.ts';
import { Membership } from './membership.ts';

const nowMs = Date.now();
const [old, next] = await Promise.all([createRoot('c', nowMs), createRoot('c', nowMs, 'next')]);
const both = `${old.certificate}\n${next.certificate}`;
const token = `TSTKN-1-${trustDigest(old.certificate)}-secret`;
const leaf = { nodeId: 'n', role: 'manager', clusterId: 'c', nowMs, lifetimeMs: 3600_000 } as const;

async function credentialsOf(root: KeyAndCertificate, role: 'manager' | 'worker' = 'manager'): Promise<Credentials> {
  const { key, signingRequest } = await createSigningRequest();
  return { key, certificate: await issueCertificate({ ...leaf, role, root, signingRequest }), root: root.certificate };
}

/** A manager that has a certificate from the next root, and signs with it. */
async function startManager(
  t: TestContext,
  served: RootCertificateInput,
  onIssue?: (request: string) => void,
  role: 'manager' | 'worker' = 'worker',
): Promise<string> {
  const CertificateAuthority: Implementation<'CertificateAuthority'> = {
    GetRoot: async () => served,
    async Issue({ signingRequest, previousCertificate, formatVersion }) {
      if (previousCertificate === '') assert.equal(formatVersion, 7);
      onIssue?.(signingRequest);
      return { certificate: await issueCertificate({ ...leaf, role, root: next, signingRequest }) };
    },
  };
  const listener = new TlsListener(await credentialsOf(next));
  const server = await serve({
    address: '127.0.0.1:0',
    listener,
    services: { CertificateAuthority },
    onError: assert.fail,
  });
  t.after(() => server.stop());
  return `127.0.0.1:${server.port}`;
}

test('after a rotation a renewal adopts the new root, and the old token is refused', async (t) => {
  const updates = [signTrustUpdate(old.certificate, next.certificate, old.key)];
  const address = await startManager(t, { certificate: next.certificate, updates });
  const before = await credentialsOf(old, 'worker');
  const { root, earlierKeys } = await renewCertificate(address, before);
  assert.deepEqual([root, earlierKeys], [next.certificate, [before.key]]);
  assert.equal(await findManagerOfCluster([address], old.certificate), address);
  await assert.rejects(requestCertificate(address, token, 'ACTIVE'), /predates a root CA rotation/);
});

test('a demoted node keeps none of its manager keys', async (t) => {
  const address = await startManager(t, { certificate: next.certificate });
  const manager = { ...(await credentialsOf(next)), earlierKeys: [(await createSigningRequest()).key] };
  assert.equal((await renewCertificate(address, manager)).earlierKeys, undefined);
});

test('a node joins in the middle of a rotation', async (t) => {
  const updates = [signTrustUpdate(old.certificate, both, old.key)];
  const address = await startManager(t, { certificate: old.certificate, updates });
  assert.equal((await requestCertificate(address, token, 'ACTIVE')).root, both);
});

test('an update that the trusted root has not signed is ignored', async (t) => {
  const updates = [signTrustUpdate(old.certificate, next.certificate, next.key)];
  const address = await startManager(t, { certificate: next.certificate, updates });
  assert.equal(await findNewerRoots([address], old.certificate), undefined);
  await assert.rejects(renewCertificate(address, await credentialsOf(old)), /not trusted/);
});

test('a join trusts only the root that its token names, not one appended to it', async (t) => {
  const address = await startManager(t, { certificate: both });
  await assert.rejects(requestCertificate(address, token, 'ACTIVE'), /not trusted/);
});

test('a node that cannot be a manager rejects the certificate of a manager that ignores its refusal', async (t) => {
  const address = await startManager(t, { certificate: next.certificate }, undefined, 'manager');
  const refusal = new AppError('failedPrecondition', 'no nats-server');
  const own = `TSTKN-1-${trustDigest(next.certificate)}-secret`;
  await assert.rejects(requestCertificate(address, own, 'ACTIVE', undefined, refusal), refusal);
});

test('a failed join is repeated with the same request after a restart, and a completed one never', async (t) => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'ts-join-'));
  await mkdir(join(directory.path, 'agent'));
  const requests: string[] = [];
  const address = await startManager(t, { certificate: next.certificate }, (request) => {
    if (requests.push(request) <= 2) throw new AppError('timeout', 'too slow');
  });
  const joinAndLeave = async (secret: string): Promise<void> => {
    const membership = new Membership({
      stateDirectory: directory.path,
      runDirectory: directory.path,
      managerCommand: ['/bin/false'],
      clock: systemClock,
      log: createLog({ component: 'test', level: 'silent' }),
      onChange: async () => undefined,
    });
    t.after(() => membership.close());
    await membership.resume();
    await membership.join({
      managers: [address],
      token: `TSTKN-1-${trustDigest(next.certificate)}-${secret}`,
      availability: 'ACTIVE',
      advertiseAddress: '127.0.0.1',
      listenAddress: '',
      dataPathAddress: '',
    });
    await membership.leave(false);
  };
  await assert.rejects(joinAndLeave('manager'), /too slow/);
  await assert.rejects(joinAndLeave('worker'), /too slow/);
  await joinAndLeave('worker');
  await joinAndLeave('worker');
  assert.deepEqual(
    requests.map((request) => requests.indexOf(request)),
    [0, 1, 1, 3],
  );
});

test('retiring a root closes its connections and no others', async (t) => {
  const own = await credentialsOf(next);
  const listener = new TlsListener({ ...own, root: both });
  const port = await listener.listen('127.0.0.1:0', (socket) => socket.on('error', () => undefined).pipe(socket));
  t.after(() => {
    listener.cutOff();
    return listener.close();
  });
  const [retired, current] = [await credentialsOf(old), own].map((credentials) =>
    connect({ host: '127.0.0.1', port, servername: serverName, ...secureContextOf({ ...credentials, root: both }) }),
  );
  assert.ok(retired && current);
  for (const socket of [retired, current]) {
    socket.write('x');
    await once(socket, 'data');
  }
  listener.renew(own);
  await once(retired, 'close');
  assert.equal(String(await once(current.end('open'), 'data')), 'open');
});
