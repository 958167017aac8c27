import { AppError, connect, type Credentials } from '../../../proto/rpc/index.ts';

/** The images that services, their rollback targets and this node's tasks refer to. Throws when no manager answers. */
export type RetainedImages = (allowStale: boolean, signal: AbortSignal) => Promise<readonly string[]>;

const timeoutMs = 5000;

export function retainedImages(managers: () => readonly string[], credentials: () => Credentials): RetainedImages {
  const ask: RetainedImages = async (allowStale, signal) => {
    let cause: unknown;
    for (const address of managers()) {
      const client = connect('ImageRetention', { address, credentials: credentials() });
      try {
        return (await client.list({ allowStale }, { timeoutMs, signal })).references;
      } catch (error) {
        cause = error;
      } finally {
        client.close();
      }
    }
    throw new AppError('unavailable', 'cannot get the list of required images from any manager', cause);
  };
  return (allowStale, signal) => (allowStale ? ask(false, signal).catch(() => ask(true, signal)) : ask(false, signal));
}
