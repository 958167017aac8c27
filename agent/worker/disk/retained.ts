import type { PrunableVolume } from '../../../proto/gen/tallship/v1/PrunableVolume.ts';
import type { RemoteVolume } from '../../../proto/gen/tallship/v1/RemoteVolume.ts';
import type { RetainedVolume } from '../../../proto/gen/tallship/v1/RetainedVolume.ts';
import { withSeen, type Seen } from '../../../proto/model/cluster/with-seen.ts';
import { AppError, connect, toAppError, type Credentials } from '../../../proto/rpc/index.ts';

/** The images that services, their rollback targets and this node's tasks refer to. Throws when no manager answers. */
export type RetainedImages = (
  allowStale: boolean,
  signal: AbortSignal,
  forStandbys?: boolean,
) => Promise<readonly string[]>;

/** Returns those of the given volumes that the cluster still needs. Throws if no manager with a quorum answers. */
export type RetainedVolumes = (volumes: PrunableVolume[], signal: AbortSignal) => Promise<readonly RetainedVolume[]>;

/** Returns those of the named volumes whose current copies are all on other nodes. Throws if no manager with a quorum answers. */
export type RemoteVolumes = (names: readonly string[], signal: AbortSignal) => Promise<readonly RemoteVolume[]>;

const timeoutMs = 5000;
const locateTimeoutMs = 1500;

export function retainedImages(
  managers: () => readonly string[],
  credentials: () => Credentials,
  seen: Seen,
): RetainedImages {
  const ask: RetainedImages = (allowStale, signal, forStandbys = false) =>
    askAny(managers(), 'images', async (address) => {
      const client = connect('ImageRetention', { address, credentials: credentials() });
      return (
        await client
          .list(withSeen({ allowStale, forStandbys }, seen), { timeoutMs, signal })
          .finally(() => client.close())
      ).references;
    });
  return (allowStale, ...rest) =>
    allowStale ? ask(false, ...rest).catch(() => ask(true, ...rest)) : ask(false, ...rest);
}

export function retainedVolumes(
  managers: () => readonly string[],
  credentials: () => Credentials,
  seen: Seen,
): RetainedVolumes {
  return (volumes, signal) =>
    askAny(managers(), 'volumes', async (address) => {
      const client = connect('VolumeRetention', { address, credentials: credentials() });
      return (await client.list(withSeen({ volumes }, seen), { timeoutMs, signal }).finally(() => client.close()))
        .volumes;
    });
}

/**
 * Returns a function that finds the volumes that are on other nodes. It asks all managers at once, because a container is waiting for the
 * answer.
 */
export function remoteVolumes(
  managers: () => readonly string[],
  credentials: () => Credentials,
  seen: Seen,
): RemoteVolumes {
  return (names, signal) =>
    Promise.any(
      managers().map(async (address) => {
        const client = connect('VolumeRetention', { address, credentials: credentials() });
        const volumes = names.map((name) => ({ name }));
        const located = client.locate({ ...withSeen({ volumes }, seen) }, { timeoutMs: locateTimeoutMs, signal });
        return (await located.finally(() => client.close())).volumes;
      }),
    );
}

async function askAny<T>(addresses: readonly string[], what: string, ask: (address: string) => Promise<T>): Promise<T> {
  let cause: unknown;
  for (const address of addresses) {
    try {
      return await ask(address);
    } catch (error) {
      cause = error;
    }
  }
  const advice = toAppError(cause).code === 'unsupported' ? '; upgrade them' : '';
  throw new AppError('unavailable', `cannot get the list of required ${what} from any manager${advice}`, cause);
}
