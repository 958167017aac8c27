import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRoot } from '../../proto/rpc/tls/certificates.ts';
import { certificateStats } from './certificate-stats.ts';

test('a certificate is due for renewal halfway between its issue and its expiry', async () => {
  const issuedAtMs = Date.UTC(2030, 0, 1);
  const { certificateRenewAtMs, certificateExpiresAtMs } = certificateStats(
    (await createRoot('c', issuedAtMs)).certificate,
  );
  assert.ok(certificateExpiresAtMs > issuedAtMs);
  assert.equal(certificateRenewAtMs, (issuedAtMs + certificateExpiresAtMs) / 2);
});
