import type { Node } from '../objects.ts';

/** The version of everything that is stored. Data without a marker is version 1. See deploy/docs/upgrading.md#format-versions. */
export const formatVersion = 7;

/**
 * The last format version whose fields the code tests the cluster version for. Later fields are written unconditionally, and the store
 * leaves them out until the cluster has their version.
 */
export const lastHandGatedVersion = 5;

/** The version of gRPC calls and Raft streams. It changes only when an older peer would misread them; added fields do not count. */
export const protocolVersion = 1;

/** The gRPC metadata key for the protocol version that a call requires. */
export const protocolKey = 'ts-protocol';

/**
 * The node capabilities through which an agent reports its format version. An older leader drops unknown fields, but it stores
 * capabilities. There is a capability for each version, because a version 2 manager looks for exactly `format-2`.
 */
export const formatCapabilities = Array.from({ length: formatVersion - 1 }, (_, index) => `format-${index + 2}`);

/** The format version of a node's state directory, or 0 if the node has not reported it yet. */
export function versionOf({ description: { capabilities } }: Node): number {
  let version = Math.min(capabilities.length, 1);
  for (const name of capabilities)
    if (name.startsWith('format-')) version = Math.max(version, Number(name.slice(7)) || 0);
  return version;
}

/**
 * Whether a node is known to have a format version below `version`. It is false for a node that has not reported its version; where that
 * guess would do harm, compare `versionOf` instead.
 */
export function isOlderThan(node: Node, version: number): boolean {
  const own = versionOf(node);
  return own > 0 && own < version;
}

export function newerFormatMessage(subject: string, found: number): string {
  return `${subject} has format version ${found}, but this Tallship reads up to version ${formatVersion}; it was left unchanged. Upgrade Tallship on this host`;
}
