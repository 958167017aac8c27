import type { Node } from './objects.ts';

/** The version of everything that is stored. Data without a marker is version 1. See deploy/docs/upgrading.md. */
export const formatVersion = 2;

/** The version of gRPC calls and Raft streams. It changes only when an older peer would misread them; added fields do not count. */
export const protocolVersion = 1;

/** The gRPC metadata key for the protocol version that a call requires. */
export const protocolKey = 'ts-protocol';

/** Agents report their format as a capability, because version 1 managers drop unknown fields but store those. */
export const formatCapability = `format-${formatVersion}`;

/** Whether a node runs an earlier format version. One that has not described itself yet does not count. */
export function needsUpgrade({ description: { capabilities } }: Node): boolean {
  return capabilities.length > 0 && !capabilities.includes(formatCapability);
}

export function newerFormatMessage(subject: string, found: number): string {
  return `${subject} has format version ${found}, but this Tallship reads up to version ${formatVersion}; it was left unchanged. Upgrade Tallship on this host`;
}
