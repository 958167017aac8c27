/** Finds out for which servers a container is waiting. No log says that while a server hangs. */
import type { Wait } from '../../../proto/model/network/observation.ts';
import { listConnections } from '../../host/index.ts';
import type { NetworkModel } from '../model.ts';
import { listenersIn } from './probe.ts';

/** A shorter wait is that of any request. */
const waitMsMin = 500;
const waitsMax = 1000;

export async function waitsIn(namespace: string): Promise<Wait[]> {
  const served = new Set(listenersIn(namespace).map(({ port }) => port));
  const waits = (await listConnections(namespace)).flatMap(({ port, peer, peerPort, data, silentMs = 0 }) => {
    // On a server's idle connection, its response is the last data too.
    if (data === undefined || served.has(port)) return [];
    const { sinceSentMs, sinceReceivedMs, hasReceived } = data;
    // The times have the resolution of a jiffy. If they are equal, a delayed ACK shows that a request came last, and not a reply.
    const hasDelayedAck = silentMs < sinceSentMs && sinceSentMs - silentMs < waitMsMin;
    const isAnswered =
      hasReceived && (sinceReceivedMs === sinceSentMs ? !hasDelayedAck : sinceReceivedMs < sinceSentMs);
    // A client that goes on sending to a peer which has never replied, as to a syslog server, expects no reply.
    const isOneWay = !hasReceived && sinceReceivedMs - sinceSentMs > waitMsMin;
    return isAnswered || isOneWay || sinceSentMs < waitMsMin
      ? []
      : { address: peer, port: peerPort, waitedMs: sinceSentMs };
  });
  return waits.slice(0, waitsMax);
}

/** Adds the service at each address, if it is among `serviceIds`. The caller may not be allowed to know of others. */
export function withServices(
  model: Pick<NetworkModel, 'sandboxes' | 'states'>,
  containerId: string,
  waits: readonly Wait[],
  serviceIds: readonly string[],
): Wait[] {
  const { endpoints = [] } = { ...model.sandboxes.get(containerId) };
  const indexes = endpoints.flatMap(({ endpoint }) => model.states.get(endpoint.networkId) ?? []);
  return waits.map((wait) => {
    const serviceId = indexes
      .flatMap((index) => [
        ...[...index.servicesByAddress.get(wait.address)].map(({ id }) => id),
        index.endpointAt(wait.address)?.serviceId ?? '',
      ])
      .find((id) => serviceIds.includes(id));
    return serviceId === undefined ? wait : { ...wait, serviceId };
  });
}
