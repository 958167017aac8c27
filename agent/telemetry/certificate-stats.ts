import { X509Certificate } from 'node:crypto';
import { renewAtMs } from '../../proto/rpc/tls/certificates.ts';

/** The dates of the node's certificate, from which the leader tells that it is not being renewed. */
export function certificateStats(certificate: string): {
  certificateRenewAtMs: number;
  certificateExpiresAtMs: number;
} {
  return {
    certificateRenewAtMs: Math.round(renewAtMs(certificate)),
    certificateExpiresAtMs: Date.parse(new X509Certificate(certificate).validTo),
  };
}
