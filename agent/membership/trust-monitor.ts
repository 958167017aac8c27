import { X509Certificate } from 'node:crypto';
import type { NodeTrust } from '../../proto/gen/tallship/v1/NodeTrust.ts';
import type { Node } from '../../proto/model/index.ts';
import type { Credentials } from '../../proto/rpc/index.ts';
import { isIssuedBy, splitRoots, trustDigest } from '../../proto/rpc/trust.ts';

/** How often a node without a session asks whether it has missed a root rotation. */
const pollPeriodMs = 3000;

/** Compares the roots that this node trusts with those of its cluster. */
export class TrustMonitor {
  #described: { credentials: Credentials; trust: NodeTrust } | undefined;
  #polledMs = -Infinity;

  describe(credentials: Credentials): NodeTrust {
    if (this.#described?.credentials === credentials) return this.#described.trust;
    const { certificate, root } = credentials;
    const trust = {
      digest: isIssuedBy(certificate, splitRoots(root)[0] ?? '') ? trustDigest(root) : '',
      publicKey: new X509Certificate(certificate).publicKey.export({ type: 'spki', format: 'der' }).toString('base64'),
    };
    this.#described = { credentials, trust };
    return trust;
  }

  /** `node` is the leader's view of this node, and undefined without a session. */
  isOutdated(credentials: Credentials, node: Node | undefined): boolean {
    return node?.desiredTrustDigest !== undefined && node.desiredTrustDigest !== this.describe(credentials).digest;
  }

  shouldPoll(credentials: Credentials, node: Node | undefined): boolean {
    if (node !== undefined) return this.isOutdated(credentials, node);
    if (performance.now() - this.#polledMs < pollPeriodMs) return false;
    this.#polledMs = performance.now();
    return true;
  }
}
