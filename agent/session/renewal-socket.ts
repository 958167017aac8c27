/**
 * A request to renew a node's leases, on a TLS connection of its own to a standby node's transfer port. The connection is the request, and
 * its certificate names the node that asks. The standby agrees with one byte, and refuses by closing the connection.
 */
import { once } from 'node:events';
import { connect, type TLSSocket } from 'node:tls';
import type { LeaseStandby } from '../../proto/gen/tallship/v1/LeaseStandby.ts';
import { identityOf, secureContextOf, type Credentials } from '../../proto/rpc/tls/identity.ts';
import { adopt, isNode, readExactly } from '../../proto/rpc/tunnel/tunnel-bypass-socket.ts';

/** The ALPN name that tells these connections from transfers. */
export const renewalProtocol = 'tallship-renewal';

interface RequestOptions {
  readonly port: number;
  readonly credentials: Credentials;
  readonly signal: AbortSignal;
}

/** Resolves if the standby node agrees. */
export async function requestRenewal(
  { nodeId, address }: LeaseStandby,
  { port, credentials, signal }: RequestOptions,
): Promise<void> {
  const socket = connect({
    ...secureContextOf(credentials),
    host: address,
    port,
    ALPNProtocols: [renewalProtocol],
    checkServerIdentity: (_name, { raw }) =>
      isNode(raw, nodeId) ? undefined : new Error(`another node answers at ${address}`),
  });
  adopt(socket, signal);
  try {
    await once(socket, 'secureConnect', { signal });
    await readExactly(socket, 1);
  } finally {
    socket.destroy();
  }
}

export function answerRenewal(socket: TLSSocket, renews: (ownerId: string) => boolean): void {
  const owner = socket.authorized ? identityOf(socket.getPeerCertificate().raw) : undefined;
  if (owner === undefined || owner.role === 'operator' || !renews(owner.nodeId)) return void socket.destroy();
  socket.resume().end('.');
}
