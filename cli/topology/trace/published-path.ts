import type { CaptureResult, ProbeTarget } from '../../../proto/model/index.ts';
import { hostNamed, observationOf, outerAddresses, shortName, supportsDiagnosis, type Topology } from '../model.ts';
import { gatewaysOf, parseTarget, type PublishedRoute, type TraceEndpoint, type TracePath } from './trace-path.ts';

/**
 * One route that a connection to a published port may take. Only a capture shows which of a port's routes it took. The functions in this
 * file are pure.
 */

export interface Candidate extends PublishedRoute {
  readonly to: TraceEndpoint;
}

function targetsOf(topology: Topology, host: string, { address, port }: ProbeTarget): { name: string; port: number }[] {
  const { publishedPorts = [], addresses = [], networks = [] } = hostNamed(topology, host) ?? {};
  const isOwn = addresses.includes(address) || networks.some(({ gateways }) => gateways?.includes(address));
  return publishedPorts
    .filter((each) => each.protocol === 'tcp' && each.port === port)
    .filter(({ hostIp }) => hostIp === '' || hostIp === address || !isOwn)
    .flatMap(({ targets }) => targets.map(parseTarget))
    .filter(({ name }) => name.includes(':') === address.includes(':'));
}

/** The containers that a host reaches at an address. An overlay's own addresses do not count, because they mean nothing to the host. */
function containersAt(topology: Topology, host: string, address: string): TraceEndpoint[] {
  const seen = hostNamed(topology, host);
  if (seen === undefined) return [];
  return seen.containers
    .filter((container) => outerAddresses(seen, container).includes(address))
    .map(({ id, name }) => ({ host, containerId: id, container: name }));
}

export function candidatesOf(topology: Topology, { entry, address }: TracePath, port: number): Candidate[] {
  if (entry === undefined) return [];
  const targetsOn = (host: string): { name: string; port: number }[] => targetsOf(topology, host, { address, port });
  const localTo = (host: string): Candidate[] =>
    targetsOn(host).flatMap(({ name: taskAddress, port: targetPort }) =>
      containersAt(topology, host, taskAddress).map((to) => {
        const gateway = gatewaysOf(topology, to).find(({ outer }) => outer === taskAddress);
        return { to, taskAddress, targetPort, ...(gateway && { gateway }) };
      }),
    );
  const remote = targetsOn(entry).flatMap(({ name: meshAddress }) =>
    topology.hosts
      .filter((host) => observationOf(host)?.ingressAddresses?.includes(meshAddress))
      .flatMap(({ name }) => localTo(name).map((candidate) => ({ ...candidate, meshAddress }))),
  );
  return [...localTo(entry), ...remote].filter(({ to }) => supportsDiagnosis(topology, to.host));
}

/** The backends of a published port that none of the paths in `taken` reached. A backend that cannot be traced is named by its address. */
export function untestedBackends(
  topology: Topology,
  path: TracePath,
  port: number,
  taken: readonly TracePath[],
): string[] {
  if (path.entry === undefined) return [];
  const candidates = candidatesOf(topology, path, port);
  const missed = candidates.filter(({ to }) => !taken.some((each) => each.to?.containerId === to.containerId));
  const unknown = targetsOf(topology, path.entry, { address: path.address, port }).filter(
    ({ name }) => !candidates.some(({ meshAddress, taskAddress }) => (meshAddress ?? taskAddress) === name),
  );
  return [
    ...new Set([
      ...missed.map(({ to }) => `${shortName(to.container)} on ${to.host}`),
      ...unknown.map(({ name }) => name),
    ]),
  ];
}

/** Completes the path to a published port with the candidate route on which the probe got furthest. */
export function withRouteTaken(
  topology: Topology,
  path: TracePath,
  candidates: readonly Candidate[],
  captures: ReadonlyMap<string, CaptureResult>,
): TracePath {
  const saw = (host = '', address = ''): boolean =>
    captures.get(host)?.hops.some(({ target }) => target === address) === true;
  // Whether the probe was forwarded to some address. If that matches no candidate, it went to a task that has started since, or to a node
  // that could not be observed.
  const wentElsewhere = captures
    .get(path.entry ?? '')
    ?.hops.some((hop) => hop.place === 'host' && hop.way === 'there' && hop.leaving && hop.target !== path.address);
  const taken =
    candidates.find(({ to, taskAddress }) => saw(to.host, taskAddress)) ??
    candidates.find(({ meshAddress }) => saw(path.entry, meshAddress)) ??
    (wentElsewhere ? undefined : candidates[0]);
  if (taken === undefined) return path;
  const { to, ...published } = taken;
  const encrypted = published.meshAddress !== undefined && hostNamed(topology, to.host)?.encryption?.all === true;
  return { ...path, to, published, encrypted };
}
