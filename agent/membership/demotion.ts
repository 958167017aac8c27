import type { SeenHistory } from '../../proto/gen/tallship/v1/SeenHistory.ts';
import { AppError, connect, NotLeaderError, toAppError, type Credentials } from '../../proto/rpc/index.ts';
import { isManagerCertificate, renewCertificate } from './certificate.ts';

const probeTimeoutMs = 4000;

/**
 * Asks the leader whether this node was demoted without hearing of it. Returns false when in doubt, because a manager other than the leader
 * may have missed the node's promotion, and a cluster that does not know the node may have been restored from a snapshot that predates it.
 */
export async function isDemotionConfirmed(
  managers: readonly string[],
  credentials: Credentials,
  seen: SeenHistory | undefined,
): Promise<boolean> {
  try {
    const leader = await Promise.any(managers.map((address) => requireLeader(address, credentials)));
    // Request a certificate and check its role, because a demoted node may not read its own node object.
    return !isManagerCertificate((await renewCertificate(leader, credentials, seen)).certificate);
  } catch {
    return false;
  }
}

/** Throws unless one of these managers leads or follows a leader. The manager at `own` does not count as one. */
export async function requireOtherLeader(
  managers: readonly string[],
  own: string,
  credentials: Credentials,
): Promise<void> {
  const ask = (address: string): Promise<string> =>
    requireLeader(address, credentials).catch((error: unknown) => {
      const leader = error instanceof NotLeaderError ? error.leader : undefined;
      if (leader === undefined || leader === own) throw error;
      return requireLeader(leader, credentials);
    });
  await Promise.any(managers.filter((address) => address !== own).map(ask)).catch((error: unknown) => {
    const advice = 'to keep the state of one, run `tsctl cluster recover --force` on it first';
    throw new AppError('unavailable', `none of the other managers leads; ${advice}`, error);
  });
}

/**
 * Throws unless the manager is the leader. It asks for a nonexistent network, to which only the leader's dispatcher can answer `notFound`.
 */
async function requireLeader(address: string, credentials: Credentials): Promise<string> {
  const client = connect('Dispatcher', { address, credentials });
  try {
    await client.getNetworkState({ networkId: '' }, { timeoutMs: probeTimeoutMs });
  } catch (error) {
    if (toAppError(error).code !== 'notFound') throw error;
  } finally {
    client.close();
  }
  return address;
}
