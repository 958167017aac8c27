import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { createRoot, createSigningRequest, issueCertificate } from '../../proto/rpc/certificates.ts';
import { serve, TlsListener, type Implementation } from '../../proto/rpc/index.ts';
import { requestCertificate } from './certificate.ts';

test('a join trusts only the root that its token names, not one appended to it', async (t) => {
  const nowMs = Date.now();
  const [root, other] = await Promise.all([createRoot('c', nowMs), createRoot('other', nowMs)]);
  const leaf = { root, nodeId: 'n', role: 'manager', clusterId: 'c', nowMs, lifetimeMs: 3600_000 } as const;
  const { key, signingRequest } = await createSigningRequest();
  const certificate = await issueCertificate({ ...leaf, signingRequest });
  const CertificateAuthority: Implementation<'CertificateAuthority'> = {
    GetRoot: async () => ({ certificate: `${root.certificate}\n${other.certificate}` }),
    Issue: async () => ({ certificate }),
  };
  const server = await serve({
    address: '127.0.0.1:0',
    listener: new TlsListener({ key, certificate, root: root.certificate }),
    services: { CertificateAuthority },
    onError: assert.fail,
  });
  t.after(() => server.stop());
  const digest = new X509Certificate(root.certificate).fingerprint256.replaceAll(':', '').toLowerCase();
  const joined = await requestCertificate(`127.0.0.1:${server.port}`, `TSTKN-1-${digest}-secret`, 'ACTIVE');
  assert.equal(joined.root, root.certificate);
});
