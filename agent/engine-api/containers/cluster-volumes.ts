import { command } from '../../../proto/base/text/command-line.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { MountSpec } from '../../runtime/index.ts';
import type { ApiContext } from '../context.ts';
import type { Exchange } from '../http/exchange.ts';

/**
 * Checks a new container's named volumes against the cluster. Throws if the container would mount a new local volume, or an outdated local
 * copy, while services use that volume on another node. Returns a warning for each local volume whose name is, or may be, in use on another
 * node.
 */
export async function checkClusterVolumes(
  { volumes, remoteVolumes }: Pick<ApiContext, 'volumes' | 'remoteVolumes'>,
  mounts: readonly MountSpec[],
  exchange: Pick<Exchange, 'header' | 'signal'>,
): Promise<string[]> {
  const names = [...new Set(mounts.flatMap((mount) => (mount.type === 'volume' && mount.source) || []))];
  if (names.length === 0 || remoteVolumes === undefined) return [];
  const remote = await remoteVolumes(names, exchange.signal).catch(() => undefined);
  exchange.signal.throwIfAborted();
  if (remote === undefined)
    return names.map((name) => `cannot ask the managers whether volume ${name} is on another node; using this node's`);
  return remote.map(({ name, hostnames, isStale, isPerNode }) => {
    const place = `volume ${name} is on ${hostnames.join(', ')}`;
    const refuse = (choice: string): AppError =>
      new AppError(
        'conflict',
        `${place}; run the container there with ${command('--node', hostnames[0] ?? '', 'run')}, or ${choice}`,
      );
    const isLocal = volumes.find(name) !== undefined;
    if (!isLocal && !isPerNode) throw refuse(`create a separate volume here with ${command('volume', 'create', name)}`);
    if (!isLocal || !isStale) return `${place}; this container gets a separate volume of that name`;
    // Allow the outdated local copy of the volume only if the user selected this node with `--node`, as `volume backup` does.
    if (exchange.header('tallship-node-selected') === '')
      throw refuse('select this node with --node to use its stale copy');
    return `${place}; this container gets a stale copy`;
  });
}
