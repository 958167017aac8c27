import {
  domainLabel,
  parseDomainLabels,
  pickDomainLabels,
  withoutDomainLabels,
} from '../../../proto/model/domain-labels.ts';
import { parseRoute } from '../../../proto/model/domain-name.ts';
import type { Fields } from '../fields.ts';
import type { Report } from '../tree.ts';

type Labels = Record<string, string>;

/** Checks the domain labels, and moves those under `labels` to the service, where changing them restarts no task. */
export function convertDomain(
  fields: Fields,
  given: { service: Labels; container: Labels },
  warn: Report,
): typeof given {
  warnOfMisplacedLabels(fields, warn);
  for (const holder of [fields, fields.table('deploy')]) if (holder !== undefined) warnOfSplitDomains(holder, warn);
  const moved = pickDomainLabels(given.container);
  for (const [key, value] of Object.entries(moved))
    if ((given.service[key] ?? value) !== value)
      fields.refuse('labels', `${key} has another value in deploy.labels; set only one of them`);
  const service = { ...moved, ...given.service };
  const holder = Object.keys(moved).length > 0 ? fields : fields.table('deploy');
  for (const problem of parseDomainLabels(service).problems) holder?.refuse('labels', problem);
  return { service, container: withoutDomainLabels(given.container) };
}

function warnOfMisplacedLabels(fields: Fields, warn: Report): void {
  for (const table of [
    fields.table('environment'),
    fields.table('annotations'),
    fields.table('build')?.table('labels'),
  ])
    if (table?.has(domainLabel))
      warn(
        table.positionOf(domainLabel),
        `${table.path}: ${domainLabel} routes nothing here; move it to deploy.labels`,
      );
}

/** Between braces or brackets, YAML ends a value at a comma, and the next domain becomes a label without a value. */
function warnOfSplitDomains(holder: Fields, warn: Report): void {
  const labels = holder.entries('labels');
  const index = labels.findIndex(([key]) => key === domainLabel);
  const [domain, next] = index < 0 ? [] : labels.slice(index);
  if (domain === undefined || next === undefined) return;
  const [key, { at, value }] = next;
  const isBare = value.kind === 'scalar' && value.value === null;
  if (
    isBare &&
    at.line === domain[1].at.line &&
    key.includes('.') &&
    !('problem' in parseRoute(key.replace(/^https?:\/\//, '')))
  )
    warn(at, `${holder.path}.labels: YAML reads ${key} as a label, not as a domain; put quotes around the domains`);
}
