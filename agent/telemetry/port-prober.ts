import type { PortProbe } from '../../proto/gen/tallship/v1/PortProbe.ts';
import { countOf, numbersOf, portsTo, type PortRange } from '../../proto/model/network/port-range.ts';
import type { HostNetwork } from '../network/index.ts';

/** A published TCP port of one node. */
export interface PortTarget {
  readonly nodeId: string;
  readonly address: string;
  readonly port: number;
}

/** The most ports that are probed on one node. */
const portsMax = 256;

/** Probes published ports, and reports a port as blocked once it has failed twice in a row. */
export class PortProber {
  readonly #answers: (targets: readonly PortTarget[]) => Promise<boolean[]>;
  #failed = new Set<string>();

  constructor(answers: (targets: readonly PortTarget[]) => Promise<boolean[]>) {
    this.#answers = answers;
  }

  async probe(targets: readonly PortTarget[]): Promise<PortProbe[]> {
    const keyOf = ({ nodeId, port }: PortTarget): string => `${nodeId} ${port}`;
    const answers = targets.length === 0 ? [] : await this.#answers(targets);
    const before = this.#failed;
    const failed = (this.#failed = new Set(targets.filter((_, index) => answers[index] !== true).map(keyOf)));
    return [...Map.groupBy(targets, ({ nodeId }) => nodeId)].map(([nodeId, own]) => ({
      nodeId,
      openPorts: own.filter((one) => !failed.has(keyOf(one))).map(({ port }) => port),
      blockedPorts: own.filter((one) => failed.has(keyOf(one)) && before.has(keyOf(one))).map(({ port }) => port),
    }));
  }
}

/**
 * The routing mesh's ports to probe. A node probes its own port only if it has a task of the service, because its connection to another
 * node's task would pass that node's firewall, and would not show whose fault a failure is. Of its own ports, it probes those
 * with a listener: `openPorts` has them by the service's name, unless all have one. It does not know the listeners of its peer.
 */
export function publishedTargets(
  model: Pick<HostNetwork['model'], 'nodeId' | 'nodes' | 'published' | 'localVtep'>,
  peerId: string | undefined,
  openPorts: ReadonlyMap<string, readonly number[]>,
): PortTarget[] {
  const services = model.published.filter(({ nodeIds, hasPolicy }) => nodeIds.length > 0 && hasPolicy !== true);
  const rangesOf = ({ ports }: (typeof services)[number]): PortRange[] =>
    ports.filter(({ protocol, hostIp }) => protocol === 'TCP' && hostIp === '');
  const targetsOf = (nodeId: string, address: string, ranges: readonly PortRange[]): PortTarget[] =>
    (address === '' ? [] : ranges)
      // Take the shortest ranges first, so that a long one does not use up the limit.
      .toSorted((a, b) => countOf(a) - countOf(b))
      .flatMap((range) => numbersOf(range, 'publishedPort', portsMax))
      .slice(0, portsMax)
      .map((port) => ({ nodeId, address, port }));
  const peer = services.length === 0 ? undefined : model.nodes.find(({ nodeId }) => nodeId === peerId);
  const local = services
    .filter(({ nodeIds }) => nodeIds.includes(model.nodeId))
    .flatMap((service) => {
      const ranges = rangesOf(service);
      return openPorts.get(service.name)?.flatMap((port) => portsTo(ranges, port)) ?? ranges;
    });
  return [
    ...targetsOf(model.nodeId, model.localVtep, local),
    ...(peer === undefined ? [] : targetsOf(peer.nodeId, peer.network.vtepAddress, services.flatMap(rangesOf))),
  ];
}
