import { preferReachable } from '../paths/dead-links.ts';

/** The addresses of a published port's containers on this host, and of the other nodes that have some. */
interface Targets {
  readonly local: readonly string[];
  readonly remote: readonly string[];
}

/**
 * PURE. Leaves the `unreachable` nodes out of a published port that has another target. Use the result only to write the rules for new
 * connections. The flows that already go to those nodes are not stale.
 */
export function withReachableNodes<Port extends Targets>(port: Port, unreachable: readonly string[] | undefined): Port {
  if (unreachable === undefined) return port;
  const { local, remote } = port;
  const isReachable = (address: string): boolean => !unreachable.includes(address);
  return { ...port, remote: local.length > 0 ? remote.filter(isReachable) : preferReachable(remote, isReachable) };
}
