import { isOlderThan } from '../../proto/model/cluster/format-version.ts';
import type { Node } from '../../proto/model/index.ts';
import { namesInterfaces } from '../../proto/model/network/interface-name.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { ifFound } from '../base/if-found.ts';

/** The part of the `Engine` client that the functions in this file need. */
interface Agent {
  json<Response>(method: string, path: string): Promise<Response>;
}

export function isVersion1(node: Node | undefined): boolean {
  return node !== undefined && isOlderThan(node, 2);
}

/**
 * Awaits a request, and returns undefined if the agent lacks the route. Use it for requests that are sent before the node's version is
 * known. The route must name no object, so that `notFound` can only mean a missing route.
 */
export const ifRouteExists = ifFound;

/**
 * Throws `unsupported` if the node is too old for `volume backup` or `volume restore`. Call it after such a request fails with `notFound`.
 * Without `node`, the version is unknown, so this tries another route of version 2.
 */
export async function requireVolumeData(agent: Agent, node: Node | undefined, action: string): Promise<void> {
  const isTooOld =
    node === undefined
      ? (await ifRouteExists(agent.json('GET', '/content/host?path=/'))) === undefined
      : isVersion1(node);
  if (isTooOld) throw new AppError('unsupported', `the volume's node is too old for \`volume ${action}\`; upgrade it`);
}

/**
 * Throws if bandwidth limits are requested and the agent does not support them. An older agent would silently ignore the unknown
 * `HostConfig` keys.
 */
export async function requireBandwidthLimits(
  agent: Agent,
  limits: { readonly InboundBitsPerSecond?: number; readonly OutboundBitsPerSecond?: number },
): Promise<void> {
  if (!limits.InboundBitsPerSecond && !limits.OutboundBitsPerSecond) return;
  if ((await agent.json<{ BandwidthLimit?: boolean }>('GET', '/info')).BandwidthLimit === true) return;
  throw new AppError('unsupported', "the node's tsagent is too old for bandwidth limits; upgrade and restart it");
}

/** Throws if an endpoint names its interface and the agent would ignore that option. */
export async function requireInterfaceNames(
  agent: Agent,
  endpoints: readonly { readonly DriverOpts?: Readonly<Record<string, string>> | undefined }[],
): Promise<void> {
  if (!namesInterfaces(endpoints.map(({ DriverOpts }) => ({ driverOptions: DriverOpts })))) return;
  if ((await agent.json<{ InterfaceNames?: boolean }>('GET', '/info')).InterfaceNames === true) return;
  throw new AppError('unsupported', "the node's tsagent is too old to name interfaces; upgrade and restart it");
}

/**
 * Reads the cluster ID from `/info`, for an agent that lacks `/tallship/cluster`. Such an agent gets the ID from its manager, which needs a
 * leader.
 */
export async function clusterIdFromInfo(agent: Agent): Promise<string> {
  return (await agent.json<{ Swarm?: { Cluster?: { ID: string } } }>('GET', '/info')).Swarm?.Cluster?.ID ?? '';
}

/** The error for a version 1 agent, which cannot relay the Control API. */
export function noControlRelay(): AppError {
  return new AppError('unsupported', 'tsagent is too old; upgrade and restart it');
}

/** The error for a host with a version 1 tsctl, which rejects `dial-stdio` as a usage error. */
export function noSshAccess(): AppError {
  return new AppError('unsupported', "the host's version of Tallship does not support SSH access; upgrade it");
}
