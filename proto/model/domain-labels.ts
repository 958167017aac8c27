/** The service labels that route a domain to a service. */
import type { DomainOptions } from '../gen/tallship/v1/DomainOptions.ts';
import { parseCanary } from './canary.ts';
import { pickLabels } from './labels/check.ts';
import { label, readLabel } from './labels/table.ts';
import type { Labels } from './labels/types.ts';

export const domainLabel = label.domain.key;
export const domainPortLabel = label.port.key;

export function withoutDomainLabels(labels: Labels): Record<string, string> {
  return pickLabels(labels, (key) => !key.startsWith(domainLabel));
}

/** What is valid of the labels. Undefined without a valid route. */
export function domainOptionsOf(labels: Labels): DomainOptions | undefined {
  const routes = readLabel(labels, label.domain) ?? [];
  if (routes.length === 0) return undefined;
  const canary = parseCanary(labels);
  return {
    routes,
    port: readLabel(labels, label.port) ?? 0,
    https: readLabel(labels, label.https),
    sticky: readLabel(labels, label.sticky),
    accessLog: readLabel(labels, label.accessLog),
    stripPrefix: readLabel(labels, label.stripPrefix),
    ...(canary && { canary }),
  };
}
