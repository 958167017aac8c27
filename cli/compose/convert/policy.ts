import {
  allowFromLabel,
  allowToLabel,
  isPolicyLabel,
  parsePolicyLabels,
  pickPolicyLabels,
} from '../../../proto/model/policy-labels.ts';
import type { Fields } from '../fields.ts';
import type { Conversion } from '../project.ts';

type Labels = Record<string, string>;

/** Checks the policy labels, and moves those under `labels` to the service, where changing them restarts no task. */
export function convertPolicy(
  fields: Fields,
  given: { service: Labels; container: Labels },
  { stack, warn }: Pick<Conversion, 'stack' | 'warn'>,
): typeof given {
  const deploy = fields.table('deploy');
  for (const table of [
    fields.table('environment'),
    fields.table('annotations'),
    fields.table('build')?.table('labels'),
  ])
    for (const key of [allowFromLabel, allowToLabel])
      if (table?.has(key))
        warn(table.positionOf(key), `${table.path}: ${key} protects nothing here; move it to deploy.labels`);
  for (const holder of [fields, deploy]) if (holder !== undefined) refuseSplitRules(holder);
  const moved = pickPolicyLabels(given.container);
  // No error, because the override from `network policy suggest` must apply to any file.
  for (const [key, value] of Object.entries(moved))
    if ((given.service[key] ?? value) !== value)
      warn(fields.positionOf('labels'), `${fields.path}.labels: ${key} is replaced by the value in deploy.labels`);
  const service = { ...moved, ...given.service };
  const holder = Object.keys(moved).length > 0 ? fields : deploy;
  for (const problem of parsePolicyLabels(service, stack).problems) holder?.refuse('labels', problem);
  const container = Object.fromEntries(Object.entries(given.container).filter(([key]) => !isPolicyLabel(key)));
  return { service, container };
}

/** Between braces or brackets, YAML ends a value at a comma, and the next rule becomes a label without a value. */
function refuseSplitRules(holder: Fields): void {
  const labels = holder.entries('labels');
  for (const [index, [key, { at, value }]] of labels.entries()) {
    const [previousKey, previous] = labels[index - 1] ?? [];
    if (previous?.at.line !== at.line || (previousKey !== allowFromLabel && previousKey !== allowToLabel)) continue;
    if (value.kind === 'scalar' && value.value === null && !isPolicyLabel(key))
      holder.refuse('labels', `YAML reads ${key} as a label, not as a rule; put quotes around all of ${previousKey}`);
  }
}
