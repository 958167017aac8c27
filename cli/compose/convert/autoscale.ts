import { autoscaleLabel, isAutoscaleLabel, parseAutoscale } from '../../../proto/model/autoscale.ts';
import type { Fields } from '../fields.ts';
import type { Report } from '../tree.ts';

type Labels = Record<string, string>;

/** Checks the autoscale label, and moves it from `labels` to the service, where changing it restarts no task. */
export function convertAutoscale(
  fields: Fields,
  given: { service: Labels; container: Labels },
  warn: Report,
): typeof given {
  for (const table of [
    fields.table('environment'),
    fields.table('annotations'),
    fields.table('build')?.table('labels'),
  ])
    if (table?.has(autoscaleLabel))
      warn(
        table.positionOf(autoscaleLabel),
        `${table.path}: ${autoscaleLabel} scales nothing here; move it to deploy.labels`,
      );
  const { moved = [], others = [] } = Object.groupBy(Object.entries(given.container), ([key]) =>
    isAutoscaleLabel(key) ? 'moved' : 'others',
  );
  for (const [key, value] of moved)
    if ((given.service[key] ?? value) !== value)
      fields.refuse('labels', `${key} has another value in deploy.labels; set only one of them`);
  const service = { ...Object.fromEntries(moved), ...given.service };
  const holder = moved.length > 0 ? fields : fields.table('deploy');
  // Between braces or brackets, YAML ends a value at a comma, and the next setting becomes a label.
  const split = Object.keys({ ...given.container, ...service }).find((key) =>
    /^(min|max|cpu|memory|rps|window)(=|$)/.test(key),
  );
  const problems =
    autoscaleLabel in service && split !== undefined
      ? [`YAML reads ${split} as a label; put quotes around all of ${autoscaleLabel}`]
      : parseAutoscale(service).problems;
  for (const problem of problems) holder?.refuse('labels', problem);
  return { service, container: Object.fromEntries(others) };
}
