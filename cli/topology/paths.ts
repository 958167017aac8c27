import { wireguardPortOf } from '../../proto/model/network/encryption.ts';
import type { PathHealth, PathQuality } from '../../proto/model/index.ts';
import { version1Paths } from '../legacy/observations.ts';
import { dataPathPortOf, hostNamed, observationOf, type Topology } from './model.ts';

/** Pure functions that describe the measured paths between hosts. */

/** A pair of hostnames and the kind of tunnel between them. */
export interface Tunnel {
  readonly from: string;
  readonly to: string;
  readonly encrypted: boolean;
}

export interface HostPath extends PathHealth, Tunnel {}

/** The paths between hosts whose agents answered. */
export function pathsOf({ hosts }: Pick<Topology, 'hosts'>): HostPath[] {
  const reachable = hosts.flatMap(({ seen, ...host }) => ('error' in seen ? [] : [{ ...host, ...seen }]));
  // Without a manager, only this host is visible, and it knows its peers only by address.
  const isLocalView = hosts.length === 1 && hosts[0]?.nodeId === undefined;
  const byId = new Map(reachable.map((host) => [host.nodeId, host]));
  const byVtep = new Map(reachable.map((host) => [host.vtep, host]));
  return reachable.flatMap((host) =>
    (host.isVersion1 ? version1Paths(host, byVtep) : (host.paths ?? [])).flatMap((path) => {
      const to = byId.get(path.nodeId)?.name ?? (isLocalView ? path.vtep : undefined);
      return to === undefined ? [] : [{ from: host.name, to, ...path }];
    }),
  );
}

/** Describes the fault that a path's measurement shows, without guessing at the cause. Undefined if it shows no fault. */
export function pathProblem(topology: Topology, path: HostPath): string | undefined {
  const { to, state, encrypted, blackHole, mtu } = path;
  const over = `over ${encrypted ? 'WireGuard' : 'VXLAN'}`;
  if (state === 'down') {
    const symptom = handshakeProblem(topology, path) ?? `no reply from ${to} ${over}`;
    return [symptom, unassignedAddress(topology, to), describeDetour(topology, path)].filter(Boolean).join('; ');
  }
  if (state === 'lossy') return `${describeLoss(path)} to ${to} ${over}`;
  if (blackHole !== 'unrepaired') return undefined;
  // The host's firewall does not apply in WireGuard's namespace, but a kernel may refuse a path MTU below 1280.
  const firewall = encrypted ? '' : 'allow ICMP on the loopback interface, or ';
  return `MTU black hole: packets above ${mtu} bytes do not reach ${to} ${over}, and the path MTU could not be lowered; ${firewall}lower the host's MTU`;
}

export function describeDetour({ hosts }: Topology, { detourNodeId }: PathHealth): string | undefined {
  if (detourNodeId === undefined) return undefined;
  const via = hosts.find(({ nodeId }) => nodeId === detourNodeId)?.name ?? 'another node';
  return `overlay networks take a detour through ${via}`;
}

/**
 * Says that a node's registered address is on none of its interfaces, if so. That is normal behind 1:1 NAT, so use this only for a node
 * that does not answer at its address.
 */
export function unassignedAddress(topology: Topology, host: string): string | undefined {
  const { vtep = '', addresses = [vtep] } = hostNamed(topology, host) ?? {};
  if (addresses.includes(vtep)) return undefined;
  const moves = addresses.map((address) => `\`tsctl cluster move ${address}\``).join(' or ');
  return `${host} is registered at ${vtep}, which is on none of its interfaces (it has ${addresses.join(', ')}); if its address changed, run ${moves || '`tsctl cluster move ADDRESS`'} on it`;
}

export function handshakeProblem(topology: Topology, { from, to, encrypted }: Tunnel): string | undefined {
  const nodeId = hostNamed(topology, to)?.nodeId;
  const peer = hostNamed(topology, from)?.encryption?.peers.find((each) => each.nodeId === nodeId);
  if (!encrypted || peer === undefined || peer.handshake === 'ok') return undefined;
  if (peer.handshake === 'no key') return `no WireGuard handshake with ${to}: it has published no key`;
  return `the WireGuard handshake with ${to} at ${peer.endpoint} failed`;
}

export function tunnelName({ hosts }: Topology, encrypted: boolean): string {
  const port = dataPathPortOf(hosts);
  return encrypted ? `WireGuard (${wireguardPortOf(port)}/udp)` : `VXLAN (${port}/udp)`;
}

export const percent = (share: number): string => `${Math.round(share * 100)}%`;

export function describeLoss({ sent, loss }: PathQuality): string {
  return `${percent(loss)} packet loss (${Math.round(sent * loss)} of ${sent} probes)`;
}

/** One line on what was measured, and how much was not. Undefined for a single host. */
export function summarizePaths(topology: Topology, paths: readonly HostPath[]): string | undefined {
  const hosts = topology.hosts.filter((host) => observationOf(host) !== undefined).length;
  const total = hosts * (hosts - 1);
  if (total === 0) return undefined;
  const pairs = [...Map.groupBy(paths, ({ from, to }) => `${from} ${to}`).values()];
  const tested = pairs.filter((pair) => pair.every(({ state }) => state !== 'unknown'));
  const up = tested.filter((pair) => pair.every(({ state }) => state === 'up')).length;
  const encrypted = pairs.filter((pair) => pair.some((path) => path.encrypted)).length;
  return [
    `${up} of ${total} up`,
    ...(tested.length < total ? [`${total - tested.length} not tested`] : []),
    ...(encrypted > 0 ? [`${encrypted} with WireGuard`] : []),
    ...describeRanges(paths),
  ].join(', ');
}

/** Describes the range of the paths' round-trip times and that of their MTUs, as far as they were measured. */
export function describeRanges(paths: readonly Pick<PathHealth, 'rttMs' | 'mtu'>[]): string[] {
  const rtt = rangeOf(
    paths.flatMap(({ rttMs }) => rttMs ?? []),
    1,
  );
  const mtu = rangeOf(
    paths.flatMap((path) => path.mtu ?? []),
    0,
  );
  return [...(rtt === '' ? [] : [`round trip ${rtt} ms`]), ...(mtu === '' ? [] : [`packets up to ${mtu} bytes`])];
}

function rangeOf(values: readonly number[], digits: number): string {
  const sorted = values.toSorted((a, b) => a - b);
  return [...new Set([...sorted.slice(0, 1), ...sorted.slice(-1)].map((value) => value.toFixed(digits)))].join('-');
}
