import type { ResolverTest, Service } from '../../../proto/model/index.ts';
import { closestWord } from '../../../proto/base/text/closest-word.ts';
import { attachedNetworks, observationOf, shortName, type Topology } from '../model.ts';
import { findContainers, type TraceEndpoint } from './trace-path.ts';
import { noHealthyTask, type Workloads } from '../workloads.ts';

/** A name that a container cannot resolve. The pure functions in this file explain why. */

export interface FailedLookup {
  readonly topology: Topology;
  readonly workloads: Workloads;
  readonly from: TraceEndpoint;
  readonly name: string;
}

interface Named {
  readonly label: string;
  readonly names: readonly string[];
  readonly networks: readonly string[];
  /** The service's names that the source container can resolve. Empty if the two share no network. */
  readonly visible: readonly string[];
  readonly service: Service;
}

function servicesOf({ topology, workloads, from }: FailedLookup): Named[] {
  const own = attachedNetworks(topology, from).flatMap(({ id, name }) => [id, name]);
  return workloads.services.map((service) => {
    const { name, task } = service.spec;
    const shared = task.networks.filter(({ network }) => own.includes(network));
    return {
      label: `service ${name}`,
      names: [name, ...task.networks.flatMap(({ aliases }) => aliases)],
      networks: task.networks.map(
        ({ network }) => workloads.networks.find(({ id }) => id === network)?.spec.name ?? network,
      ),
      visible: shared.flatMap(({ aliases }) => [...aliases, name]),
      service,
    };
  });
}

/** Whether the name is that of a service, or its alias, on a network of the source. */
export function isVisibleService(lookup: FailedLookup): boolean {
  return servicesOf(lookup).some(({ visible }) => visible.includes(lookup.name));
}

/**
 * Explains why the name of a known service or container does not resolve. Returns undefined for other names, and for a container that the
 * source can reach by address.
 */
export function explainKnownName(lookup: FailedLookup): string | undefined {
  const { topology, workloads, from, name } = lookup;
  const source = shortName(from.container);
  const own = attachedNetworks(topology, from);
  const matches = (each: string): boolean => each.toLowerCase() === name.toLowerCase().replace(/^tasks\./, '');
  const apart = (label: string, networks: readonly string[]): string =>
    `${source} shares no network with ${label}: it is on ${listOf(own.map((each) => each.name))}, and ${label} is on ${listOf(networks)}; attach both to one overlay network`;
  const services = servicesOf(lookup).filter(({ names }) => names.some(matches));
  const visible = services.find((each) => each.visible.some(matches));
  if (visible !== undefined)
    return (
      noHealthyTask(workloads, visible.service) ??
      `${source} gets no address for ${visible.label} from its DNS server at 127.0.0.11, although they share a network`
    );
  const [hidden] = services;
  if (hidden !== undefined) {
    if (hidden.visible.length === 0) return apart(hidden.label, hidden.networks);
    return `"${name}" is an alias on a network to which ${source} is not attached; use "${hidden.visible[0]}"`;
  }
  const [other] = findContainers(topology, name);
  const theirs = other === undefined ? [] : attachedNetworks(topology, other);
  if (other === undefined || theirs.some(({ id }) => own.some((each) => each.id === id))) return undefined;
  return apart(
    shortName(other.container),
    theirs.map((each) => (each.driver === 'bridge' ? `${each.name} of ${other.host}` : each.name)),
  );
}

const listOf = (networks: readonly string[]): string => networks.join(', ') || 'no network';

/**
 * Explains why a name that belongs to no service or container does not resolve. `resolver` holds the upstream servers' responses, unless
 * the agent is too old to ask them.
 */
export function explainUnknownName(lookup: FailedLookup, resolver: ResolverTest | undefined): string {
  const { topology, from, name } = lookup;
  const start = `${shortName(from.container)} cannot resolve the name "${name}"`;
  const services = servicesOf(lookup);
  const close = closestWord(name, [
    ...services.flatMap(({ visible }) => visible),
    ...services.flatMap(({ names }) => names),
    ...containerNames(topology),
  ]);
  const upstream = resolver === undefined ? [] : [describeResolver(resolver)];
  const isLocal = !name.includes('.');
  if (close !== undefined && isLocal) {
    // Also mention a broken upstream server, because with a working server a search domain might have completed the name.
    const isBroken = resolver?.servers.some(({ status = '' }) => !['NOERROR', 'NXDOMAIN'].includes(status));
    return `${start}; did you mean "${close}"?${isBroken ? ` Also, ${upstream.join()}` : ''}`;
  }
  const details = [...(isLocal ? ['no service or container has this name'] : []), ...upstream];
  const cause = details.length === 0 ? start : `${start}: ${details.join(', and ')}`;
  return close === undefined ? cause : `${cause}; or did you mean "${close}"?`;
}

export function containerNames({ hosts }: Topology): string[] {
  const containers = hosts.flatMap((host) => observationOf(host)?.containers ?? []);
  return containers.flatMap((one) => [one, ...(one.sidecars ?? [])]).map(({ name }) => shortName(name));
}

export function describeResolver({ servers }: Pick<ResolverTest, 'servers'>): string {
  if (servers.length === 0) return 'it has no upstream DNS server, as on internal networks';
  return servers
    .map(
      ({ address, status }) =>
        `upstream DNS server ${address} ${status === undefined ? 'does not answer' : `answers ${status}`}`,
    )
    .join(', ');
}
