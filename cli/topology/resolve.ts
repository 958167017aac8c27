import { isIP } from 'node:net';
import { stackOf } from '../../proto/model/stacks/stack.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Agents } from './agents.ts';
import { explainKnownName, explainUnknownName, isVisibleService, type FailedLookup } from './trace/explain-name.ts';
import { shortName, supportsDiagnosis, type Host, type Topology } from './model.ts';
import { networkOwnerOf } from './sidecars.ts';
import { findContainers, sharedAddresses } from './trace/trace-path.ts';
import { serviceLookup } from './workloads.ts';

export function findHost({ hosts }: Topology, reference: string): Host | undefined {
  return hosts.find(({ name, nodeId }) => name === reference || nodeId === reference);
}

export function requireHost(topology: Topology, reference: string): Host {
  const host = findHost(topology, reference);
  if (host !== undefined) return host;
  throw new AppError(
    'notFound',
    `no node "${reference}" was found; from a node, trace to another node or to an IP address`,
  );
}

export function requireDiagnosis(topology: Topology, { name, seen }: Host): void {
  if ('error' in seen) throw new AppError('unavailable', `cannot trace from ${name}: ${seen.error}`);
  if (!supportsDiagnosis(topology, name))
    throw new AppError('failedPrecondition', `upgrade ${name} to trace from it, or trace from one of its containers`);
}

/**
 * If the destination is a sidecar, returns the name of the service or container whose network it uses. A service of the source's stack
 * can be named without the stack's prefix. Another service's alias wins, as it does in DNS.
 */
export function ownerOfDestination(lookup: FailedLookup): string | undefined {
  const { topology, workloads, from, name } = lookup;
  if (from.containerId === '' || isVisibleService(lookup)) return undefined;
  const { services } = workloads;
  const source = serviceLookup(workloads)(from.container);
  const names = [name, ...(source === undefined ? [] : [`${stackOf(source.spec)}_${name}`])];
  const service = names.find((one) => services.some(({ spec }) => spec.name === one));
  const [task] = findContainers(topology, name);
  const ofService = service === undefined ? undefined : networkOwnerOf(services, service);
  return ofService === service ? task?.sidecar && shortName(task.container) : ofService;
}

/**
 * Resolves a name as the source container would. It also accepts the name of a task or a node, which the container's DNS server does not
 * know.
 */
export async function addressesOf(agents: Agents, lookup: FailedLookup): Promise<readonly string[]> {
  const { topology, from, name } = lookup;
  if (from.containerId === '') requireDiagnosis(topology, requireHost(topology, from.host));
  if (isIP(name) !== 0) return [name];
  if (from.containerId === '') return [requireHost(topology, name).address];
  // Programs find this name in /etc/hosts. It is how a sidecar reaches the container whose network it uses.
  if (name === 'localhost') return ['127.0.0.1'];
  const host = findHost(topology, name);
  // Ignore loopback addresses for a node's name, because a host's resolver may map its own name to one.
  const resolved = (await agents.resolve(from, name)).filter(
    (address) => host === undefined || !address.startsWith('127.'),
  );
  if (resolved.length > 0) return resolved;
  const problem = explainKnownName(lookup);
  if (problem !== undefined) throw new AppError('notFound', problem);
  const [other] = findContainers(topology, name);
  const shared = other === undefined ? [] : sharedAddresses(topology, from, other);
  if (shared.length > 0) return shared;
  if (host !== undefined) return [host.address];
  throw new AppError('notFound', explainUnknownName(lookup, (await agents.audit(from, name)).resolvers[0]));
}

/**
 * Chooses a name's IPv4 addresses if it has any, because many containers have no IPv6 route. The IPv6 addresses are then reported as
 * untested.
 */
export function preferIpv4(all: readonly string[]): { addresses: readonly string[]; untested: string[] } {
  const ipv4 = all.filter((address) => isIP(address) === 4);
  if (ipv4.length === 0) return { addresses: all, untested: [] };
  const ipv6 = all.filter((address) => !ipv4.includes(address));
  return { addresses: ipv4, untested: ipv6.map((address) => `IPv6 address ${address}`) };
}
