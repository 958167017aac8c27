/** The remedy for a service whose constraints no node meets. */
import { acceptsTasks } from '../../../proto/model/cluster/shutdown.ts';
import { suggest } from '../../../proto/model/health/remedy.ts';
import type { Node, Service } from '../../../proto/model/index.ts';
import {
  attributeOf,
  parseConstraint,
  strandingConstraint,
  unmetConstraints,
} from '../../../proto/model/services/constraint.ts';
import type { View } from '../../store/index.ts';
import { nameOf } from '../check.ts';
import type { Advice } from './advice.ts';

const labelPrefix = 'node.labels.';

/** Gives a node the labels that the spec asks for. A node that has had the service's tasks comes first, because it may have their data. */
export function labelAdvice(view: View, spec: Service['spec']): Advice | undefined {
  const nodes = view.list('NODE');
  if (strandingConstraint(nodes, spec) === undefined) return undefined;
  const used = new Set(view.tasksOfService(view.byName('SERVICE', spec.name)?.id ?? '').map(({ nodeId }) => nodeId));
  const ranked = nodes.filter(acceptsTasks).toSorted((a, b) => Number(used.has(b.id)) - Number(used.has(a.id)));
  for (const node of ranked) {
    const labels = missingLabels(node, spec.task.placement.constraints);
    if (labels === undefined) continue;
    const flags = labels.flatMap((label) => ['--label-add', label]);
    return { remedy: suggest('node update', ...flags, nameOf(node)), purpose: `give ${spec.name} a node` };
  }
  return undefined;
}

/** The labels with which a node would meet the constraints. None replaces a value, because other services may depend on that. */
function missingLabels(node: Node, constraints: readonly string[]): string[] | undefined {
  const added = unmetConstraints(node, constraints).flatMap((text): [string, string][] => {
    const one = parseConstraint(text);
    if (typeof one === 'string' || !one.equal || !one.attribute.startsWith(labelPrefix)) return [];
    return attributeOf(node, one.attribute) === '' ? [[one.attribute.slice(labelPrefix.length), one.value]] : [];
  });
  const labelled = { ...node, spec: { ...node.spec, labels: { ...node.spec.labels, ...Object.fromEntries(added) } } };
  return unmetConstraints(labelled, constraints).length === 0 ? added.map((label) => label.join('=')) : undefined;
}

/** What to suggest instead of a rollback to a spec that no node can run. `inspect` stands in if no label would help. */
export function insteadOfRollback(view: View, spec: Service['spec'], inspect: Advice['remedy']): Advice | undefined {
  const unmet = strandingConstraint(view.list('NODE'), spec);
  if (unmet === undefined) return undefined;
  return { remedy: inspect, ...labelAdvice(view, spec), hint: `a rollback also needs a node that meets ${unmet}` };
}
