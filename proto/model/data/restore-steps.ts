/** Works out what a restore needs if placement constraints tie the data's services to a node that is lost. */
import { isGlobal, type Node, type Service } from '../index.ts';
import { suggest, type Remedy } from '../health/remedy.ts';
import { lackingPlacement, unmetConstraints } from '../services/constraint.ts';
import { groupKeyOf } from '../services/service-options.ts';

export interface RestoreSteps {
  /** The arguments of `backup restore`. */
  readonly restore: readonly string[];
  /** The commands that let the services start on the restored data. */
  readonly updates: readonly Remedy[];
}

/** Whether a node that is up and not drained suits all the services. */
export function hasSuitableNode(services: readonly Service[], nodes: readonly Node[]): boolean {
  return nodes
    .filter(({ status, spec }) => status.state === 'READY' && spec.availability !== 'DRAIN')
    .some((node) => services.every(({ spec }) => lackingPlacement(node, spec.task) === undefined));
}

/** The command that removes the constraints which keep a service off `node`, if there are any. */
export function releaseOf({ spec }: Service, node: Node): Remedy | undefined {
  const flags = unmetConstraints(node, spec.task.placement.constraints).flatMap((one) => ['--constraint-rm', one]);
  // A global service would run on every node without its constraints.
  return flags.length === 0 || isGlobal(spec.mode)
    ? undefined
    : suggest('service update', '--detach', ...flags, spec.name);
}

/** Names a node only if the restore would find none by itself. It is the node for which the fewest constraints have to go. */
export function restoreStepsOf(source: string, services: readonly Service[], nodes: readonly Node[]): RestoreSteps {
  const plain = { restore: [source], updates: [] };
  // A member of a group must not be sent to a node that may have another member's copy.
  if (hasSuitableNode(services, nodes) || services.some((one) => groupKeyOf(one) !== undefined)) return plain;
  const wordsOf = (updates: readonly Remedy[]): number => updates.flatMap(({ args }) => args).length;
  const [best] = nodes
    .filter(({ status, spec }) => status.state === 'READY' && spec.availability === 'ACTIVE')
    .map((node) => ({
      hostname: node.description.hostname,
      updates: [...new Set(services)].map((one) => releaseOf(one, node)).filter((one) => one !== undefined),
    }))
    .filter(({ updates }) => updates.length > 0)
    .toSorted((a, b) => wordsOf(a.updates) - wordsOf(b.updates) || a.hostname.localeCompare(b.hostname));
  return best === undefined ? plain : { restore: ['--to', best.hostname, source], updates: best.updates };
}
