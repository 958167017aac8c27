import { parseDomainLabels, pickDomainLabels, withoutDomainLabels } from '../../../proto/model/domain-labels.ts';
import type { Fields } from '../fields.ts';

type Labels = Record<string, string>;

/** Checks the domain labels, and moves those under `labels` to the service, where changing them restarts no task. */
export function convertDomain(fields: Fields, given: { service: Labels; container: Labels }): typeof given {
  const moved = pickDomainLabels(given.container);
  for (const [key, value] of Object.entries(moved))
    if ((given.service[key] ?? value) !== value)
      fields.refuse('labels', `${key} has another value in deploy.labels; set only one of them`);
  const service = { ...moved, ...given.service };
  const holder = Object.keys(moved).length > 0 ? fields : fields.table('deploy');
  for (const problem of parseDomainLabels(service).problems) holder?.refuse('labels', problem);
  return { service, container: withoutDomainLabels(given.container) };
}
