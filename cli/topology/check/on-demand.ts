/** Finds the published TCP ports whose programs may open them only on demand, so that a refused connection is no fault. */
import type { ObservedPort } from '../../../proto/model/index.ts';
import { openPortsOf, requiredPorts } from '../../../proto/model/network/on-demand-ports.ts';
import type { PortRange } from '../../../proto/model/network/port-range.ts';
import { portOfSpec } from '../../../proto/model/routes/routes.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { hostNamed, outerAddresses, type Topology } from '../model.ts';
import { parseTarget, type TraceEndpoint } from '../trace/trace-path.ts';
import { serviceLookup } from '../workloads.ts';
import { concurrentHosts, type CheckContext } from './section.ts';

/** The state of a port that needs no listener. It is `idle` if any of its backends does not listen on it. */
export type Demand = 'open' | 'idle';

interface Publisher extends TraceEndpoint {
  /** The single ports that the container's own host forwards to it. */
  readonly ports: readonly PortRange[];
}

const keyOf = (host: string, hostIp: string | undefined, port: number): string => `${host} ${hostIp} ${port}`;

/** Returns a function that gives the state of a host's port, or undefined for a port that must always accept connections. */
export async function readDemand({
  agents,
  schedule,
  workloads,
  hosts,
}: CheckContext): Promise<(host: string, port: ObservedPort) => Demand | undefined> {
  const { topology } = agents;
  const serviceOf = serviceLookup(workloads);
  const publishers = hosts.flatMap((host) => publishersOn(topology, host)).filter(({ ports }) => ports.length > 1);
  const states = new Map<string, Demand | undefined>();
  await schedule.runApart('reading listeners', publishers, concurrentHosts, async (publisher) => {
    const listening = await agents.listening(publisher).catch((error: unknown) => {
      if (toAppError(error).code === 'cancelled') throw error;
    });
    // Without the list, as for a container that has just stopped, the ports are tested like any others.
    if (listening === undefined) return;
    const service = serviceOf(publisher.container);
    const required = new Set(requiredPorts(publisher.ports, service && portOfSpec(service.spec), listening));
    const open = openPortsOf(listening.listeners);
    for (const { hostIp, publishedPort, targetPort } of publisher.ports) {
      const key = keyOf(publisher.host, hostIp, publishedPort);
      const state = required.has(targetPort) ? undefined : open.has(targetPort) ? 'open' : 'idle';
      states.set(key, states.has(key) ? combined([states.get(key), state]) : state);
    }
  });
  const meshHosts = new Map(
    hosts.flatMap((host) => (hostNamed(topology, host)?.ingressAddresses ?? []).map((one) => [one, host] as const)),
  );
  return (host, { hostIp, port, targets }) => {
    if (states.size === 0) return undefined;
    const serving = targets.map((target) => meshHosts.get(parseTarget(target).name) ?? host);
    return combined(serving.map((one) => states.get(keyOf(one, hostIp, port))));
  };
}

/** The state of a port with several backends. It needs a listener if it does in any of them. */
function combined(states: readonly (Demand | undefined)[]): Demand | undefined {
  if (states.includes(undefined)) return undefined;
  return states.includes('idle') ? 'idle' : states[0];
}

function publishersOn(topology: Topology, host: string): Publisher[] {
  const seen = hostNamed(topology, host);
  if (seen === undefined) return [];
  const routes = seen.publishedPorts
    .filter(({ protocol }) => protocol === 'tcp')
    .flatMap((published) => published.targets.map((target) => ({ published, target: parseTarget(target) })));
  const byAddress = Map.groupBy(routes, ({ target }) => target.name);
  return seen.containers.map((container) => {
    // A port is listed for each address family.
    const own = new Map(
      outerAddresses(seen, container)
        .flatMap((address) => byAddress.get(address) ?? [])
        .map(({ published: { protocol, hostIp, port }, target }) => [
          keyOf(host, hostIp, port),
          { protocol, hostIp, publishedPort: port, targetPort: target.port },
        ]),
    );
    return { host, containerId: container.id, container: container.name, ports: [...own.values()] };
  });
}
