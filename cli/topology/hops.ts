import type { Listener, ProbeResult, HopObservation } from '../../proto/model/index.ts';
import { shortName } from './model.ts';
import type { TraceEndpoint, TracePath } from './trace-path.ts';

/** PURE. The places that a connection's packets should pass: where they were seen, and so where they were lost. */

type Direction = HopObservation['way'];

/** Whether packets passed a station, only came to it, or were not seen at all. */
type Passed = 'passed' | 'stuck' | 'missed';

export interface Hop {
  readonly kind: 'container' | 'network' | 'tunnel' | 'host';
  readonly host: string;
  readonly name: string;
  readonly there: Passed;
  readonly back: Passed;
}

type Plan = Pick<Hop, 'kind' | 'host' | 'name'> & {
  readonly place: HopObservation['place'];
  readonly id: string;
  /** Whether packets must have left it, rather than come to it, on the way there and on the way back. */
  readonly leaves: Readonly<Record<Direction, boolean>>;
};

const through = { there: true, back: true };
const begins = { there: true, back: false };
const ends = { there: false, back: true };

function planOf({ from, to, network }: TracePath): Plan[] {
  const container = (endpoint: TraceEndpoint, leaves: Plan['leaves']): Plan => {
    const { host, containerId: id } = endpoint;
    return { kind: 'container', place: 'container', host, id, name: shortName(endpoint.container), leaves };
  };
  const overlay = (host: string): Plan[] =>
    network.driver === 'overlay'
      ? [{ kind: 'network', place: 'network', host, id: network.id, name: network.name, leaves: through }]
      : [];
  const device = (host: string, kind: 'host' | 'tunnel', leaves: Plan['leaves']): Plan => {
    return { kind, place: 'host', host, id: '', name: '', leaves };
  };
  const bridge =
    network.driver === 'overlay' || network.driver === 'macvlan' ? [] : [device(from.host, 'host', through)];
  if (to === undefined) return [container(from, begins), ...overlay(from.host), ...bridge];
  const between =
    from.host !== to.host && network.driver === 'overlay'
      ? [device(from.host, 'tunnel', begins), device(to.host, 'tunnel', ends), ...overlay(to.host)]
      : [];
  return [container(from, begins), ...overlay(from.host), ...bridge, ...between, container(to, ends)];
}

/** `seen`: what each host saw, by its name. */
export function hopsOf(way: TracePath, seen: ReadonlyMap<string, readonly HopObservation[]>): Hop[] {
  return planOf(way).map(({ kind, host, name, place, id, leaves }) => {
    const here = (seen.get(host) ?? []).filter(
      (each) => each.place === place && each.id === id && each.tunnelled === (kind === 'tunnel'),
    );
    const passed = (direction: Direction): Passed => {
      const found = here.filter((each) => each.way === direction);
      if (found.some(({ leaving }) => leaving === leaves[direction])) return 'passed';
      return found.length > 0 ? 'stuck' : 'missed';
    };
    return { kind, host, name, there: passed('there'), back: passed('back') };
  });
}

export interface Outcome extends Pick<ProbeResult, 'outcome'> {
  /** In the other container. */
  readonly listeners: readonly Listener[];
}

/** In a sentence, why there was no answer; undefined when there was one. */
export function explain(
  way: TracePath,
  port: number,
  { outcome, listeners }: Outcome,
  stations: readonly Hop[],
): string | undefined {
  if (outcome === 'answered') return undefined;
  const lost =
    lossOn(way, 'there', stations) ?? (outcome === 'silent' ? lossOn(way, 'back', stations.toReversed()) : undefined);
  const arrived = stations.at(-1)?.there === 'passed';
  if (outcome === 'refused' && arrived && way.to !== undefined)
    return refusal(shortName(way.to.container), port, listeners);
  if (way.to === undefined && way.network.id !== '')
    return `no container on network ${way.network.name} has this address`;
  if (lost !== undefined) return lost;
  if (outcome === 'unreachable') return `the destination is unreachable from ${way.from.host}`;
  return outcome === 'refused'
    ? `${way.address} refused the connection`
    : 'packets pass in both directions, but no connection is established';
}

function refusal(name: string, port: number, listeners: Outcome['listeners']): string {
  if (listeners.some((each) => each.port === port && each.loopback))
    return `${name} listens on port ${port} on loopback only (127.0.0.1): bind the application to 0.0.0.0`;
  const open = listeners.filter(({ loopback }) => !loopback).map((each) => each.port);
  const hint = open.length === 0 ? 'none' : [...new Set(open)].toSorted((a, b) => a - b).join(', ');
  return `nothing listens on port ${port} in ${name}; listening ports: ${hint}`;
}

/** `stations` in the order in which packets pass them on this way. */
function lossOn({ dataPathPort }: TracePath, direction: Direction, stations: readonly Hop[]): string | undefined {
  const at = stations.findIndex((each) => each[direction] !== 'passed');
  const hop = stations[at];
  if (hop === undefined) return undefined;
  const { kind, host, name } = hop;
  const [before, sender] = [stations[at - 1], stations[0]];
  if (at === 0)
    return direction === 'there'
      ? `no packets leave ${name}: no route to the destination`
      : `${name} receives the packets but does not reply`;
  if (kind === 'tunnel' && before?.kind === 'tunnel')
    return `packets from ${before.host} do not reach ${host}: is the data path port (${dataPathPort}/udp) open between them?`;
  if (kind === 'tunnel') return `${host} sends no packets to the other host: check its firewall and routes`;
  if (hop[direction] === 'stuck')
    return `${kind === 'network' ? `network ${name} on ${host}` : host} does not forward the packets`;
  if (before?.kind === 'tunnel')
    return `${host} drops incoming VXLAN packets: does its firewall allow the data path port (${dataPathPort}/udp)?`;
  return `packets are lost on ${host} between ${describe(before)} and ${describe(hop)}${kind === 'network' && before === sender ? ': is the interface attached to the bridge?' : ''}`;
}

function describe(hop: Hop | undefined): string {
  if (hop === undefined) return 'the source';
  return hop.kind === 'host' || hop.kind === 'tunnel' ? 'the host' : `${hop.kind} ${hop.name}`;
}
