import { verify, X509Certificate } from 'node:crypto';
import type { IssueRequest } from '../../proto/gen/tallship/v1/IssueRequest.ts';
import type { Cluster } from '../../proto/model/index.ts';
import { AppError, identityOf, type Identity } from '../../proto/rpc/index.ts';

/**
 * Who asks for a renewal: the owner of a certificate that this cluster's root has signed, as the signature by its key proves. When the
 * certificate ran out does not matter: a node that was off for months comes back by itself.
 */
export function provenIdentity(cluster: Cluster, request: IssueRequest): Identity {
  const certificate = parse(request.previousCertificate);
  const root = new X509Certificate(cluster.rootCertificate);
  const identity = identityOf(certificate.raw);
  if (identity === undefined || identity.clusterId !== cluster.id || !certificate.verify(root.publicKey)) {
    throw new AppError(
      'unauthenticated',
      'the current certificate was not issued by this cluster; join again with a token',
    );
  }
  if (identity.role === 'operator') throw new AppError('forbidden', 'only the certificates of nodes can be renewed');
  if (!verify('sha256', Buffer.from(request.signingRequest), certificate.publicKey, request.proof)) {
    throw new AppError('unauthenticated', 'the renewal request is not signed by the key of the current certificate');
  }
  return identity;
}

function parse(pem: string): X509Certificate {
  try {
    return new X509Certificate(pem);
  } catch (error) {
    throw new AppError('invalid', 'cannot parse the current certificate', error);
  }
}
