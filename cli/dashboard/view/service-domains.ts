/** What the map says about the domains of a service. */
import type { Health, Service } from '../api.ts';
import { isFaulty, worstFirst } from './health.ts';
import type { Model } from './model.ts';
import { ofService, rated } from './problems.ts';
import { requestHealth } from './requests.ts';
import { domainHealth } from './rows.ts';

export interface HarmedDomain {
  readonly name: string;
  readonly state: string;
  readonly health: Health;
}

/** The domains that are red or amber on the Domains tab, worst first. */
export function harmedDomains({ domainsOf, problems = [] }: Model, services: readonly Service[]): HarmedDomain[] {
  const domains = services
    .flatMap(({ id }) => domainsOf(id))
    .map((domain) => ({ name: domain.name, state: domain.route.state, health: domainHealth(domain, problems) }));
  return worstFirst(domains.filter(isFaulty));
}

/** The colour for a service's share of errors. It is red or amber only while a listed problem concerns the service or its domains. */
export function errorHealth(model: Model, service: Service): Health {
  const errors = { health: requestHealth(service.requests) };
  const isUnlisted =
    model.problems !== undefined &&
    ofService(model.problems, service.id).length + harmedDomains(model, [service]).length === 0;
  return (isUnlisted ? rated(errors, []) : errors).health;
}
