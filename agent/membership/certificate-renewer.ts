import { X509Certificate } from 'node:crypto';
import type { Clock } from '../../proto/base/index.ts';
import type { NodeTrust } from '../../proto/gen/tallship/v1/NodeTrust.ts';
import { AppError, type Credentials } from '../../proto/rpc/index.ts';
import { isIssuedBy, splitRoots, trustDigest } from '../../proto/rpc/tls/trust.ts';
import { findNewerRoots, isRenewalDue, renewCertificate } from './certificate.ts';
import type { LocalNode } from './local-node.ts';
import type { ManagerRole } from './manager-role.ts';
import { otherManagers } from './record.ts';

/** How often a node without a session asks whether it has missed a root rotation. */
const pollPeriodMs = 3000;

/** Renews the node's certificate before it expires, and when the cluster's roots change. */
export class CertificateRenewer {
  readonly #node: LocalNode;
  readonly #role: ManagerRole;
  readonly #clock: Clock;
  #cached: { credentials: Credentials; trust: NodeTrust } | undefined;
  #polledAtMs = -Infinity;

  constructor(node: LocalNode, role: ManagerRole, clock: Clock) {
    this.#node = node;
    this.#role = role;
    this.#clock = clock;
  }

  /** Returns the digest of the trusted roots and the public key, for the node's description. Throws if the node is not in a cluster. */
  trust(): NodeTrust {
    const credentials = this.#node.credentials();
    if (this.#cached?.credentials === credentials) return this.#cached.trust;
    const { certificate, root } = credentials;
    const trust = {
      digest: isIssuedBy(certificate, splitRoots(root)[0] ?? '') ? trustDigest(root) : '',
      publicKey: new X509Certificate(certificate).publicKey.export({ type: 'spki', format: 'der' }).toString('base64'),
    };
    this.#cached = { credentials, trust };
    return trust;
  }

  hasOutdatedRoots(): boolean {
    const desired = this.#node.observed?.desiredTrustDigest;
    return desired !== undefined && this.#node.member !== undefined && desired !== this.trust().digest;
  }

  /** Renews the certificate if a renewal is due or the roots have changed. Rejects if the certificate is still not current afterwards. */
  async renewIfDue(): Promise<void> {
    const node = this.#node;
    const rotated = this.#isDue() ? undefined : await this.#findRotatedManager();
    if (rotated !== undefined || this.#isDue()) {
      // Go through the node's queue to wait for a manager that is starting. The renewal request runs outside the queue, so that unreachable
      // managers do not hold up commands.
      const identity = await node.queue.run(() => node.identity);
      const renewed = await (rotated === undefined
        ? this.#role.requestRenewal()
        : renewCertificate(rotated, node.credentials(), node.history.seen));
      await node.queue.run(() => (node.identity === identity ? node.saveRenewal(renewed) : undefined));
    }
    if (this.#isDue() || this.hasOutdatedRoots())
      throw new AppError('unavailable', 'no manager has issued a current certificate yet');
  }

  #isDue(): boolean {
    if (this.#node.member === undefined) return false;
    return isRenewalDue(this.#node.credentials().certificate, this.#clock.now()) || this.trust().digest === '';
  }

  /** Returns the address of a manager that is further into a root CA rotation than this node, if there is one. */
  async #findRotatedManager(): Promise<string | undefined> {
    const { member, observed } = this.#node;
    const nowMs = this.#clock.now();
    const shouldPoll =
      observed === undefined ? Math.abs(nowMs - this.#polledAtMs) >= pollPeriodMs : this.hasOutdatedRoots();
    if (member === undefined || !shouldPoll) return undefined;
    this.#polledAtMs = nowMs;
    const managers = [...this.#role.localAddresses, ...otherManagers(member)];
    return (await findNewerRoots(managers, this.#node.credentials().root))?.address;
  }
}
