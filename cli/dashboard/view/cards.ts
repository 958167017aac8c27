import type { Health, Service } from '../api.ts';
import { zones, type CardLine, type MapNode } from './graph.ts';
import { shortName, type Group } from './groups.ts';
import { isFaulty, worstFirst, worstHealth } from './health.ts';
import { describeLastRun } from './jobs.ts';
import { describeFlows, type Connection, type Model } from './model.ts';
import { ofGroup } from './problems.ts';
import { describeErrors, requestFigures, requestsOf } from './requests.ts';
import { describeProgress, phaseOf } from './rollout.ts';
import { errorHealth, harmedDomains } from './service-domains.ts';
import { counted } from './text.ts';

/**
 * The card for a collapsed group of services. The card lists the faults and denials of its services' traffic, except for traffic that is
 * drawn as an edge to another card.
 */
export function cardOf(model: Model, { id, name, members }: Group<Service>, onCards: ReadonlySet<string>): MapNode {
  const own = new Map(members.map((service) => [service.id, service]));
  const isOneStack = members.every(({ stack }) => stack === members[0]?.stack);
  const nameOf = (service: Service): string => (isOneStack ? shortName(service) : service.name);
  const hidden = model.connections.filter(({ from, to }) => {
    const ends = [from.id, to.id];
    return ends.some((end) => own.has(end)) && ends.every((end) => own.has(end) || !onCards.has(end));
  });
  const connectionLine = (connection: Connection): CardLine => ({
    mark: connection.denial ?? connection.health,
    name: [connection.from, connection.to]
      .map((peer) => {
        const service = own.get(peer.id);
        return service ? nameOf(service) : peer.name;
      })
      .join(' → '),
    detail: describeFlows(connection.flows).replace(/^\d+ |,.*/g, ''),
  });
  const serviceLine = (service: Service): CardLine => ({
    mark: service.progress && !isFaulty(service) ? 'rollout' : service.health,
    name: nameOf(service),
    detail: service.progress
      ? describeProgress(service.progress)
      : service.job
        ? describeLastRun(service.job)
        : service.state.replace(' running', ''),
  });
  const [failing, faultyLines] = [worstFirst(members.filter(isFaulty)), hidden.filter(isFaulty)];
  const denied = hidden.filter(({ denial }) => denial !== undefined);
  const { rolling = [], quiet = [] } = Object.groupBy(
    members.filter((service) => !isFaulty(service)),
    ({ progress }) => (progress ? 'rolling' : 'quiet'),
  );
  const erring = members.flatMap((service) => errorLine(model, service) ?? []);
  // The errors of a service that has a problem are a symptom of it, and no further fault.
  const unexplained = members.flatMap((service) => (isFaulty(service) ? [] : (errorLine(model, service) ?? [])));
  const faults = [...failing, ...unexplained, ...faultyLines];
  const shared = worstFirst(ofGroup(model.problems ?? [], members));
  const [harmed] = harmedDomains(model, members);
  const [note] = [
    ...(faults.length > 0 ? [`${faults.length} failing`] : []),
    ...(shared.length > 0 ? [counted(shared.length, 'problem')] : []),
    ...(harmed ? [`domain ${harmed.state}`] : []),
    ...rolling.flatMap(({ progress }) => (progress ? phaseOf(progress) : [])),
    ...denied.map(({ denial }) => (denial === 'denied' ? 'traffic denied' : 'would be denied')),
  ];
  return {
    kind: 'group',
    id,
    name,
    detail: note ?? counted(members.length, 'service'),
    health: worstHealth([...members, ...faults, ...shared, ...(harmed ? [harmed] : [])]),
    dots: members.map(({ health }) => health),
    members: [...own.keys()],
    zone: zones.cards,
    lines: [
      ...failing.map(serviceLine),
      ...erring,
      ...faultyLines.map(connectionLine),
      ...shared.map(({ health, title }) => ({ mark: health, name: title, detail: '' })),
      ...rolling.map(serviceLine),
      ...denied.map(connectionLine),
      ...domainLines(
        model,
        members.filter((service) => errorLine(model, service) === undefined),
      ),
      ...quiet.map(serviceLine),
    ],
  };
}

/** The line for a service whose requests fail, in place of the coloured edge from its domain. */
function errorLine(model: Model, service: Service): (CardLine & { health: Health }) | undefined {
  const { id, name, domains, requests } = service;
  const health = errorHealth(model, service);
  const isInMaintenance = model.domainsOf(id).some(({ route }) => route.state === 'maintenance');
  if (requests === undefined || !isFaulty({ health }) || isInMaintenance) return undefined;
  return { mark: health, health, name: domains[0] ?? name, detail: describeErrors(requests) };
}

/** A line for the first domain, or for the one that a problem harms most, and a line for the requests to all of them. */
function domainLines(model: Model, services: readonly Service[]): CardLine[] {
  const [domain, ...more] = services.flatMap(({ domains }) => domains);
  const requests = requestsOf(services);
  const lines: CardLine[] = [];
  const others = more.length > 0 ? `+${more.length}` : '';
  const [harmed] = harmedDomains(model, services);
  if (harmed !== undefined)
    lines.push({ mark: harmed.health, name: harmed.name, detail: `${harmed.state} ${others}`.trim() });
  else if (domain !== undefined) lines.push({ mark: 'domain', name: domain, detail: others });
  if (requests !== undefined) lines.push({ mark: 'requests', name: requestFigures(requests).join(' · '), detail: '' });
  return lines;
}
