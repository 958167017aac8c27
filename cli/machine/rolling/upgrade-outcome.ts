import { buildName } from '../../../proto/base/version.ts';
import { notUpgraded, unfinishedUpgradeOf } from '../../../proto/model/cluster/upgrade-state.ts';
import type { Node } from '../../../proto/model/index.ts';
import { recoveryProblem } from '../health.ts';

interface UpgradeRun {
  readonly before: readonly Node[];
  readonly after: readonly Node[];
  /** Whether one of the command's hosts already kept a previous release. A host whose agent has never started cannot report that. */
  readonly wasUnfinished: boolean;
  readonly isTrial: boolean | undefined;
}

/**
 * What follows once all hosts of an upgrade command are healthy. A command finishes an upgrade that it has begun itself. It finishes an
 * earlier command's only when the last node is healthy on the new build, so that repairing one host keeps the way back for all.
 */
export function outcomeOf({ before, after, wasUnfinished, isTrial }: UpgradeRun): 'finish' | 'wait' | 'no trial' {
  const nodes = after.filter(({ status }) => status.hasLeft !== true);
  const states = nodes.flatMap((node) => unfinishedUpgradeOf(node) ?? []);
  if (states.length === 0) return isTrial ? 'no trial' : 'finish';
  if (isTrial || states.includes('trial')) return 'wait';
  if (!wasUnfinished && !before.some(unfinishedUpgradeOf)) return 'finish';
  const builds = new Set(nodes.map(({ description }) => buildName(description)));
  return builds.size === 1 && !nodes.some(recoveryProblem) ? 'finish' : 'wait';
}

/** What to say once the upgrade of all of `nodes` that had an unfinished one is finished. */
export function describeFinished(nodes: readonly Node[]): string {
  const others = notUpgraded(nodes);
  return others.length === 0 ? 'The upgrade is finished.' : `Not upgraded: ${others.join(', ')}.`;
}
