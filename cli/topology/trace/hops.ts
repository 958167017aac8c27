import type { CaptureResult, HopObservation } from '../../../proto/model/index.ts';
import { shortName } from '../model.ts';
import type { TraceEndpoint, TraceGateway, TracePath } from './trace-path.ts';

/**
 * Whether a packet is a request or a reply. The pure functions in this file list the hops that a connection's packets should pass, and
 * whether the captures saw them there.
 */

export type Direction = HopObservation['way'];

/** Whether packets passed a hop, only arrived at it, or were not seen. */
type Passed = 'passed' | 'stuck' | 'missed';

export interface Hop {
  readonly kind: 'container' | 'network' | 'gateway' | 'tunnel' | 'host';
  readonly host: string;
  readonly name: string;
  readonly there: Passed;
  readonly back: Passed;
  /** How many packets passed the hop in each direction. Absent for older agents. */
  readonly packets?: Readonly<Record<Direction, number>>;
}

/**
 * Which address a request is going to at a point of its path: the original address, the routing mesh address of the task's node, the
 * address at which that node reaches the task, or the task's address behind a gateway. Each translation leads to the next stage.
 */
type Stage = 'original' | 'mesh' | 'task' | 'inner';

interface PlannedHop extends Pick<Hop, 'kind' | 'host' | 'name'>, Pick<HopObservation, 'place' | 'id'> {
  /** The stage at which a request arrives at this hop. Absent at the hop where the request originates. */
  readonly arrives?: Stage;
  /** The stage at which a request leaves this hop. Absent at the hop where the request is delivered. */
  readonly leaves?: Stage;
}

type Stages = Pick<PlannedHop, 'arrives' | 'leaves'>;

const begins: Stages = { leaves: 'original' };
const ends: Stages = { arrives: 'original' };
const through: Stages = { ...begins, ...ends };

export const meshHop = 'routing mesh';

function container({ host, containerId: id, container: name }: TraceEndpoint, stages: Stages): PlannedHop {
  return { kind: 'container', place: 'container', host, id, name: shortName(name), ...stages };
}

function onHost(host: string, name: string, stages: Stages, kind: Hop['kind'] = 'host'): PlannedHop {
  return { kind, place: 'host', host, id: '', name, ...stages };
}

function gatewayHops({ host }: TraceEndpoint, gateway: TraceGateway | undefined, stages: Stages): PlannedHop[] {
  if (gateway === undefined) return [];
  return [{ kind: 'gateway', place: 'network', host, id: gateway.id, name: gateway.name, ...stages }];
}

function planOf(path: TracePath): PlannedHop[] {
  const { from, to, network, entry } = path;
  if (entry !== undefined) return planToNode(path, entry);
  if (from.containerId === '') return [onHost(from.host, 'host', begins)];
  if (from.containerId === to?.containerId) return [container(from, begins)];
  const isOverlay = network.driver === 'overlay';
  const segment = (host: string): PlannedHop[] => {
    if (isOverlay) return [{ kind: 'network', place: 'network', host, id: network.id, name: network.name, ...through }];
    return network.driver === 'macvlan' ? [] : [onHost(host, '', through)];
  };
  const start = [container(from, begins), ...gatewayHops(from, path.gateway, through), ...segment(from.host)];
  if (to === undefined) return start;
  const tunnel = [onHost(from.host, '', begins, 'tunnel'), onHost(to.host, '', ends, 'tunnel'), ...segment(to.host)];
  return [...start, ...(isOverlay && from.host !== to.host ? tunnel : []), container(to, ends)];
}

function planToNode({ from, to, gateway, published }: TracePath, entry: string): PlannedHop[] {
  const isHost = from.containerId === '';
  const start = isHost ? [] : [container(from, begins), ...gatewayHops(from, gateway, through)];
  if (from.host !== entry) start.push(isHost ? onHost(from.host, 'host', begins) : onHost(from.host, '', through));
  if (to === undefined) return [...start, onHost(entry, 'host', ends)];
  const viaMesh = published?.meshAddress !== undefined;
  return [
    ...start,
    onHost(entry, 'published port', { ...(start.length > 0 ? ends : {}), leaves: viaMesh ? 'mesh' : 'task' }),
    ...(viaMesh ? [onHost(to.host, meshHop, { arrives: 'mesh', leaves: 'task' })] : []),
    ...gatewayHops(to, published?.gateway, { arrives: 'task', leaves: 'inner' }),
    container(to, { arrives: published?.gateway === undefined ? 'task' : 'inner' }),
  ];
}

/** The hops of a path, each with what the captures saw there. `captures` is keyed by hostname. */
export function hopsOf(path: TracePath, captures: ReadonlyMap<string, Pick<CaptureResult, 'hops'>>): Hop[] {
  const stageOf = ({ place, id, target = '' }: HopObservation): Stage => {
    const { gateway } = path.published ?? {};
    // Elsewhere, the same address may be a node's, because an overlay's subnet can overlap a network of the hosts.
    const isBehindGateway = place !== 'host' && (id === gateway?.id || id === path.to?.containerId);
    if (isBehindGateway && target === gateway?.inner) return 'inner';
    if (target === path.published?.taskAddress) return 'task';
    return target === path.published?.meshAddress ? 'mesh' : 'original';
  };
  return planOf(path).map(({ kind, host, name, place, id, arrives, leaves }) => {
    const all = captures.get(host)?.hops ?? [];
    const here = all.filter((each) => each.place === place && each.id === id && each.tunnelled === (kind === 'tunnel'));
    const judge = (direction: Direction, entering?: Stage, exiting?: Stage): [Passed, number] => {
      const count = (leaving: boolean, stage?: Stage): number =>
        countPackets(
          here.filter((each) => each.way === direction && each.leaving === leaving && stageOf(each) === stage),
        );
      const passed = exiting === undefined ? count(false, entering) : count(true, exiting);
      if (passed > 0) return ['passed', passed];
      return [count(false, entering) > 0 ? 'stuck' : 'missed', 0];
    };
    const [[there, requests], [back, replies]] = [judge('there', arrives, leaves), judge('back', leaves, arrives)];
    const isCounted = all.every(({ packets }) => packets !== undefined);
    return { kind, host, name, there, back, ...(isCounted ? { packets: { there: requests, back: replies } } : {}) };
  });
}

/**
 * The number of packets at a hop. It is the maximum of the observations and not their sum, because a packet is seen on each interface that
 * it crosses, such as a bridge and its port.
 */
export function countPackets(observations: readonly HopObservation[]): number {
  return Math.max(0, ...observations.map(({ packets = 1 }) => packets));
}
