/**
 * A host's upgrade is unfinished while the host keeps its previous release, to which it can be rolled back. Meanwhile its state directory
 * keeps that release's format version, and so does the cluster if the host is a manager.
 */
import { buildName } from '../../base/version.ts';
import type { Node } from '../objects.ts';
import { formatVersion } from './format-version.ts';

/** The directories of a host's release, and of its previous release. `deploy/install` creates both. */
export const releaseDirectory = '/usr/lib/tallship';
export const previousReleaseDirectory = previousReleaseOf(releaseDirectory);

export function previousReleaseOf(directory: string): string {
  return `${directory}.previous`;
}

/** The oldest format version in which this release can keep a host's data. */
export const oldestReversibleVersion = formatVersion - 1;

/** The upgrade command finishes an upgrade that is `reversible`. Only the user ends a `trial`. */
export type UnfinishedUpgrade = 'reversible' | 'trial';

export function upgradeCapability(state: UnfinishedUpgrade): string {
  return `upgrade-${state}`;
}

export function unfinishedUpgradeOf({ description }: Node): UnfinishedUpgrade | undefined {
  return (['trial', 'reversible'] as const).find((one) => description.capabilities.includes(upgradeCapability(one)));
}

/** The hostnames of the nodes that an unfinished upgrade has not reached. */
export function notUpgraded(all: readonly Node[]): string[] {
  const nodes = all.filter(({ status }) => status.hasLeft !== true);
  const builds = new Set(nodes.filter(unfinishedUpgradeOf).map(({ description }) => buildName(description)));
  const others = nodes.filter(({ description }) => builds.size > 0 && !builds.has(buildName(description)));
  return others.map(({ description }) => description.hostname).toSorted();
}
