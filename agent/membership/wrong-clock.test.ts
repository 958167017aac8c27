import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test, type TestContext } from 'node:test';
import { connect } from 'node:tls';
import { serve, TlsListener, type Credentials, type Implementation } from '../../proto/rpc/index.ts';
import {
  createRoot,
  createSigningRequest,
  issueCertificate,
  type KeyAndCertificate,
} from '../../proto/rpc/tls/certificates.ts';
import { secureContextOf, serverName } from '../../proto/rpc/tls/identity.ts';
import { trustAnchorsOf } from '../../proto/rpc/tls/trust-anchors.ts';
import { trustDigest } from '../../proto/rpc/tls/trust.ts';
import { renewCertificate, requestCertificate } from './certificate.ts';

const hourMs = 3600_000;
const leaf = { nodeId: 'n', role: 'manager', clusterId: 'c', lifetimeMs: hourMs } as const;
const tokenOf = ({ certificate }: KeyAndCertificate): string => `TSTKN-1-${trustDigest(certificate)}-secret`;

async function credentialsOf(root: KeyAndCertificate, nowMs = Date.now()): Promise<Credentials> {
  const { key, signingRequest } = await createSigningRequest();
  return { key, certificate: await issueCertificate({ ...leaf, nowMs, root, signingRequest }), root: root.certificate };
}

/** Starts a manager whose own certificate was issued at `issuedAtMs`, and returns its address. */
async function startManager(t: TestContext, root: KeyAndCertificate, issuedAtMs = Date.now()): Promise<string> {
  const CertificateAuthority: Implementation<'CertificateAuthority'> = {
    GetRoot: async () => ({ certificate: root.certificate }),
    Issue: async ({ signingRequest }) => ({
      certificate: await issueCertificate({ ...leaf, nowMs: Date.now(), root, signingRequest }),
    }),
  };
  const listener = new TlsListener(await credentialsOf(root, issuedAtMs));
  const services = { CertificateAuthority };
  const server = await serve({ address: '127.0.0.1:0', listener, services, onError: assert.fail });
  t.after(() => server.stop());
  return `127.0.0.1:${server.port}`;
}

/** Whether a listener with this root takes the client for a node of its cluster. */
async function isAuthorized(root: KeyAndCertificate, client: Credentials): Promise<boolean> {
  const listener = new TlsListener(await credentialsOf(root));
  const verdict = Promise.withResolvers<boolean>();
  const port = await listener.listen('127.0.0.1:0', ({ authorized }) => verdict.resolve(authorized));
  const socket = connect({ host: '127.0.0.1', port, servername: serverName, ...secureContextOf(client) });
  try {
    await once(socket, 'secureConnect');
    return await verdict.promise;
  } finally {
    socket.destroy();
    listener.cutOff();
    await listener.close();
  }
}

const wrongTimes = {
  'nine hours ahead': Date.now() + 9 * hourMs,
  'in the year 2099': Date.UTC(2099, 0),
  'in the year 2000': Date.UTC(2000, 0),
};

for (const [when, createdAtMs] of Object.entries(wrongTimes)) {
  test(`a cluster that was created ${when} admits nodes and renews their certificates`, async (t) => {
    const root = await createRoot('c', createdAtMs);
    const address = await startManager(t, root);
    const joined = await requestCertificate(address, tokenOf(root), 'ACTIVE');
    assert.equal(joined.root, root.certificate);
    assert.ok(await isAuthorized(root, joined));
    const outdated = await credentialsOf(root, createdAtMs);
    assert.ok(!(await isAuthorized(root, outdated)));
    assert.ok(await isAuthorized(root, await renewCertificate(address, outdated)));
    const foreign = await credentialsOf(await createRoot('c', createdAtMs));
    assert.ok(!(await isAuthorized(root, { ...foreign, root: root.certificate })));
  });
}

test('a root that is valid, or has reached the end of its life, is trusted as it is', async () => {
  const { certificate } = await createRoot('c', Date.now());
  assert.equal(trustAnchorsOf(certificate), certificate);
  assert.equal(trustAnchorsOf(certificate, Date.UTC(2200, 0)), certificate);
});

test("a join blames the clocks while the manager's own certificate is from another time", async (t) => {
  const root = await createRoot('c', Date.now());
  for (const offsetMs of [9 * hourMs, -9 * hourMs]) {
    const address = await startManager(t, root, Date.now() + offsetMs);
    await assert.rejects(requestCertificate(address, tokenOf(root), 'ACTIVE'), /this host's clock or the manager's/);
  }
});
