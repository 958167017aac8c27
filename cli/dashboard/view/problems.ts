/** Filters of the leader's list of problems and risks. None of them judges anything. */
import {
  concernsService,
  concernsStack,
  isOfNodes,
  isOfService,
  type ServiceScope,
} from '../../../proto/model/health/problem-scope.ts';
import { contactOf, quorumLostKind } from '../../../proto/model/health/quorum.ts';
import type { Flow, Health, Host, Named, Problem, ProblemList, Service } from '../api.ts';
import type { Selection } from './graph.ts';
import { isFaulty, worstHealth } from './health.ts';
import { counted } from './text.ts';

/** The services that the page marks for an entry. That of the backups names none, but affects those whose data was not saved. */
function markedBy({ kind, serviceIds, affected }: Problem): readonly string[] {
  return kind === 'backup-failed' ? (affected?.serviceIds ?? []) : serviceIds;
}

/**
 * The selection under which the maps show one of the leader's problems. Undefined for a problem that the maps do not show, such as a late
 * backup.
 */
export function selectionOf(entry: Problem): Selection | undefined {
  const { kind, nodeIds } = entry;
  const [[serviceId], [nodeId, ...otherNodes]] = [markedBy(entry), nodeIds];
  if (nodeId !== undefined && kind.startsWith('link-')) return { kind: 'tunnels', from: [nodeId], to: otherNodes };
  if (serviceId !== undefined && !kind.startsWith('node-')) return { kind: 'service', id: serviceId };
  return nodeId === undefined ? undefined : { kind: 'host', id: nodeId };
}

export function ofService(entries: readonly Problem[], id: string): Problem[] {
  return entries.filter((entry) => markedBy(entry).includes(id));
}

function scopeOf({ id, stack, progress }: Service): ServiceScope {
  return { id, stack, isPaused: progress?.state.endsWith('paused') === true };
}

/** The entries that say that a service is faulty. */
export function ofServiceOrDeploy(entries: readonly Problem[], service: Service): Problem[] {
  return entries.filter((entry) => isOfService(entry, scopeOf(service)) || markedBy(entry).includes(service.id));
}

/** The entries of a service, and those of the hosts and disks that it uses. */
export function aroundService(entries: readonly Problem[], service: Service): Problem[] {
  return entries.filter((entry) => concernsService(entry, scopeOf(service)));
}

/** The entries that `stack status` has for a group of services, but that colour none of them, such as a full disk of their host. */
export function ofGroup(entries: readonly Problem[], services: readonly Service[]): Problem[] {
  const scopes = services.map(scopeOf);
  return entries.filter(
    (entry) =>
      markedBy(entry).length === 0 &&
      !scopes.some((scope) => isOfService(entry, scope)) &&
      scopes.some((scope) => concernsService(entry, scope) || concernsStack(entry, scope.stack ?? '')),
  );
}

/** The entries that `tsctl node inspect` has for a host: its own, and those of its links. */
export function aroundHost(entries: readonly Problem[], { id }: Named): Problem[] {
  return entries.filter((entry) => entry.nodeIds.includes(id) && (entry.kind === quorumLostKind || isOfNodes(entry)));
}

/** The entries that colour a host. That of a link does not, because the fault may be at the other end. */
export function ofHost(entries: readonly Problem[], host: Named): Problem[] {
  return aroundHost(entries, host).filter(({ kind }) => !kind.startsWith('link-'));
}

/** The entries that say that the link between two hosts fails. A host that is down takes its links with it. */
export function ofLink(entries: readonly Problem[], from: string, to: string): Problem[] {
  return entries.filter(({ kind, nodeIds }) =>
    kind.startsWith('link-')
      ? nodeIds.includes(from) && nodeIds.includes(to)
      : (kind === 'node-down' || kind === quorumLostKind) && (nodeIds.includes(from) || nodeIds.includes(to)),
  );
}

/** The entries that can account for the failures of a flow: those of the services and the hosts at its ends, and of the link between them. */
export function ofFlow(entries: readonly Problem[], { from, to }: Pick<Flow, 'from' | 'to'>): Problem[] {
  const isOfEnd = ({ kind, serviceIds, nodeIds }: Problem): boolean =>
    [from, to].some(
      ({ id, hostId }) =>
        serviceIds.includes(id) || (/^(network-fault|kernel-table-)/.test(kind) && nodeIds.includes(hostId)),
    );
  return [...entries.filter(isOfEnd), ...ofLink(entries, from.hostId, to.hostId)];
}

/** Gives an object the severity of the worst of its problems, and no fault if it has none. It stays as it is if they are unknown. */
export function rated<T extends { readonly health: Health }>(object: T, problems: readonly Problem[] | undefined): T {
  if (problems === undefined) return object;
  if (problems.length > 0) return { ...object, health: worstHealth(problems) };
  return isFaulty(object) ? { ...object, health: 'unknown' } : object;
}

export interface Incident {
  readonly cause: Problem;
  readonly consequences: readonly Problem[];
}

/** Puts each consequence under its cause. An entry whose cause is not among `entries` stands by itself. */
export function incidentsOf(entries: readonly Problem[]): Incident[] {
  const ids = new Set(entries.map(({ id }) => id));
  const byCause = Map.groupBy(entries, ({ causedBy }) => (causedBy && ids.has(causedBy) ? causedBy : undefined));
  return (byCause.get(undefined) ?? []).map((cause) => ({ cause, consequences: byCause.get(cause.id) ?? [] }));
}

/** Counts what the list has, such as `2 problems` and `1 risk`. */
export function countsOf({ problems, risks, unchecked }: ProblemList): string[] {
  return [
    problems.length > 0 && counted(problems.length, 'problem'),
    risks.length > 0 && counted(risks.length, 'risk'),
    unchecked.length > 0 && `${counted(unchecked.length, 'check')} could not run`,
  ].filter((text) => text !== false);
}

export interface Badge {
  readonly text: string;
  readonly title: string;
  readonly health: Health;
}

/** The badges of the tabs. That of the topology counts every problem, as the panel does. The others count the problems that colour a link or a host. */
export function badgesOf(problems: readonly Problem[], hosts: readonly Named[]): Partial<Record<string, Badge>> {
  const ofHosts = new Set(hosts.flatMap((host) => ofHost(problems, host)));
  const tabs = [
    ['topology', 'problem', problems],
    ['links', 'link problem', problems.filter((one) => selectionOf(one)?.kind === 'tunnels')],
    ['hosts', 'host problem', problems.filter((one) => ofHosts.has(one) || selectionOf(one)?.kind === 'host')],
  ] as const;
  return Object.fromEntries(
    tabs
      .filter(([, , own]) => own.length > 0)
      .map(([tab, noun, own]) => [
        tab,
        { text: String(own.length), title: counted(own.length, noun), health: worstHealth(own) },
      ]),
  );
}

/** Without a quorum, gives a host the state that the list has for it, because a host can answer while its reports are missing. */
export function withContact(host: Host, problems: readonly Problem[] = []): Host {
  const loss = problems.find(({ kind }) => kind === quorumLostKind);
  if (loss === undefined) return host;
  const contact = contactOf(loss, { id: host.id, isManager: host.role !== 'worker' });
  if (host.state !== 'no contact' || contact === 'no contact') return host;
  return contact === undefined ? { ...host, state: 'unknown' } : { ...host, state: contact, health: 'ok' };
}

/** Takes the entry about the lost quorum, and the gap that it causes, out of a list. The page shows that entry in its banner. */
export function withoutQuorumEntry(list: ProblemList): { list: ProblemList; quorum?: Problem | undefined } {
  const quorum = list.problems.find(({ kind }) => kind === quorumLostKind);
  return { list: { ...list, problems: list.problems.filter((one) => one !== quorum), gap: '' }, quorum };
}
