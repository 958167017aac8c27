import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect, type TLSSocket } from 'node:tls';
import { AppError } from '../../../proto/rpc/error.ts';
import { identityOf, secureContextOf, serverName } from '../../../proto/rpc/identity.ts';
import type { ClientCredential } from '../credential.ts';
import type { TcpEndpoint } from '../endpoint.ts';
import type { Link } from './link.ts';

const connectTimeoutMs = 10_000;

/** Connects to a manager's API port with a client credential. */
export async function openTlsLink(
  endpoint: TcpEndpoint,
  credential: ClientCredential,
  signal: AbortSignal,
): Promise<Link> {
  const expiry = new Date(new X509Certificate(credential.certificate).validTo);
  if (expiry.getTime() < Date.now()) {
    throw new AppError('unauthenticated', `credential ${credential.name} expired at ${expiry.toISOString()}`);
  }
  const first = await dial(endpoint, credential, signal);
  const unused = [first];
  return {
    hasManager: true,
    agent: { nodeId: identityOf(first.getPeerCertificate().raw)?.nodeId ?? '' },
    manager: async () => unused.pop() ?? dial(endpoint, credential, signal),
    sendFile: () => Promise.reject(new AppError('unsupported', 'this command needs an ssh:// endpoint')),
    isClosed: () => false,
    close: () => void first.destroy(),
  };
}

async function dial(
  { host, port }: TcpEndpoint,
  credential: ClientCredential,
  signal: AbortSignal,
): Promise<TLSSocket> {
  const security = { ...secureContextOf(credential), servername: serverName, rejectUnauthorized: true };
  const socket = connect({ host, port, ...security, ALPNProtocols: ['h2'] }).on('error', () => socket.destroy());
  socket.setTimeout(connectTimeoutMs, () => socket.destroy(new Error('connection timed out')));
  await once(socket, 'secureConnect', { signal }).catch((error: NodeJS.ErrnoException) => {
    socket.destroy();
    if (!socket.authorizationError) throw new AppError('unavailable', error.message || String(error.code), error);
    throw new AppError(
      'unauthenticated',
      `cannot verify that this is a manager of the cluster that issued credential ${credential.name}: ${error.message}`,
    );
  });
  return socket.setTimeout(0).setNoDelay();
}
