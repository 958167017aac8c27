import { createHash } from 'node:crypto';
import type { IssuedCertificate } from '../../proto/gen/tallship/v1/IssuedCertificate.ts';
import type { IssueRequest } from '../../proto/gen/tallship/v1/IssueRequest.ts';
import type { Cluster, Node } from '../../proto/model/index.ts';
import { issueCertificate } from '../../proto/rpc/tls/certificates.ts';
import { AppError, type CallContext, type Implementation } from '../../proto/rpc/index.ts';
import { requireSeen, type Store } from '../store/index.ts';
import { requireManagerVersion } from './manager-version.ts';
import { RateLimit } from './rate-limit.ts';
import { provenIdentity } from './renewal.ts';
import { readRoots } from './roots.ts';
import { roleOfToken } from './token.ts';

export const certificateLifetimeMs = 90 * 24 * 3600_000;
/**
 * The rate limit for certificate requests from one IP address. The burst is large because many nodes may join at once from behind one
 * address.
 */
const callsPerAddress = { burst: 100, perSecond: 5, callersMax: 10_000 };

export interface AuthorityOptions {
  readonly store: Store;
  readonly now: () => number;
  /** Resolves when the store has applied all committed entries. Without a quorum, it rejects or blocks. */
  readonly refresh: () => Promise<void>;
  /** Forwards a join request to the leader. Returns undefined if this manager is the leader. */
  readonly forward: (request: IssueRequest, context: CallContext) => Promise<IssuedCertificate> | undefined;
}

/**
 * Creates the service that issues node certificates. A node gets its first certificate with a join token, and renews it by proving that it
 * holds the previous key.
 */
export function createAuthority(options: AuthorityOptions): Implementation<'CertificateAuthority'> {
  const { store } = options;
  const limit = new RateLimit({ ...callsPerAddress, now: options.now });

  const answer = async (request: IssueRequest, node: Node): Promise<IssuedCertificate> => {
    const cluster = clusterOf(store);
    // Issue a manager certificate while the node is still a Raft member, even if it has been demoted. Its removal from Raft may need its
    // own vote.
    const role = node.manager === undefined ? node.spec.role : 'MANAGER';
    const { signer, trusted } = readRoots(store.view(), cluster);
    const certificate = await issueCertificate({
      root: signer,
      signingRequest: request.signingRequest,
      nodeId: node.id,
      role: role === 'MANAGER' ? 'manager' : 'worker',
      clusterId: cluster.id,
      nowMs: options.now(),
      lifetimeMs: cluster.spec.certificateLifetimeMs ?? certificateLifetimeMs,
    });
    return { certificate, rootCertificate: trusted, nodeId: node.id, clusterId: cluster.id, role };
  };

  return {
    async GetRoot({ trustDigest }) {
      const cluster = clusterOf(store);
      const { updates } = readRoots(store.view(), cluster);
      const first = updates.findIndex(({ previousDigest }) => previousDigest === trustDigest);
      return { certificate: cluster.rootCertificate, updates: first === -1 ? [] : updates.slice(first) };
    },
    async Issue(request, context) {
      checkRateLimit(limit, context);
      if (request.token === '') {
        const { nodeId, role } = provenIdentity(store.view(), clusterOf(store), request);
        // Without a quorum, use the local state: managers with expired certificates could otherwise never reconnect.
        await options.refresh().catch(() => undefined);
        const node = memberNode(store, nodeId);
        // An older state may extend a certificate, for the same reason, but must not change its role.
        if ((node.spec.role === 'MANAGER') !== (role === 'manager')) requireSeen(store.view(), request.seen);
        return answer(request, node);
      }
      return options.forward(request, context) ?? answer(request, await admit(store, request));
    },
  };
}

function clusterOf(store: Store): Cluster {
  const cluster = store.view().cluster();
  if (cluster === undefined)
    throw new AppError('unavailable', 'this manager has not loaded the cluster state yet; try again');
  return cluster;
}

function checkRateLimit(limit: RateLimit, { peer, address }: CallContext): void {
  const host = address.replace(/:\d+$/, '');
  if (peer === 'local' || peer?.role === 'manager' || limit.allows(host)) return;
  throw new AppError('exhausted', `too many certificate requests from ${host}; try again in a minute`);
}

function memberNode(store: Store, nodeId: string): Node {
  const node = store.view().get('NODE', nodeId);
  if (node === undefined) {
    throw new AppError('forbidden', `node ${nodeId} is no longer part of the cluster; join again with a token`);
  }
  return node;
}

/** Creates the node. Its ID is derived from the request, so that a join can be retried after a lost response. */
async function admit(store: Store, request: IssueRequest): Promise<Node> {
  const role = roleOfToken(clusterOf(store), request.token);
  if (role === undefined) {
    throw new AppError(
      'unauthenticated',
      'the join token is invalid or has been rotated; run `tsctl cluster token` on a manager to get the current one',
    );
  }
  if (role === 'MANAGER' && request.managerRefusal !== undefined)
    throw new AppError('failedPrecondition', request.managerRefusal);
  const id = idOf(request.signingRequest);
  await store.update((tx) => {
    if (role === 'MANAGER') requireManagerVersion(tx, 'this node', request.formatVersion ?? 1);
    if (tx.get('NODE', id) === undefined) tx.create('NODE', { id, spec: { role, availability: request.availability } });
  });
  const node = store.view().get('NODE', id);
  if (node === undefined) throw new AppError('conflict', 'the node was removed while joining; try again');
  return node;
}

/** Derives a node ID from 125 bits of the signing request's SHA-256 digest. Like every ID, it has 25 characters from 0-9a-z. */
function idOf(signingRequest: string): string {
  const digest = createHash('sha256').update(signingRequest).digest('hex');
  return (BigInt(`0x${digest.slice(0, 32)}`) >> 3n).toString(36).padStart(25, '0');
}
