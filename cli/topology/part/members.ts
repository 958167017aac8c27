import type { ObservedContainer, Task } from '../../../proto/model/index.ts';
import {
  byNumber,
  networksOf,
  nodeIdOf,
  observationOf,
  serviceNameOf,
  shortName,
  withoutPrefix,
  type Host,
  type Topology,
} from '../model.ts';
import { isRetired, taskOfContainer, type Workloads } from '../workloads.ts';

/** A task, or a container without a service. The keys are those of `tasks` in `network topology NAME -o json`. */
export interface Member {
  /** The container's full name. */
  readonly name: string;
  /** Empty for a container without a service. */
  readonly service: string;
  /** Empty for a task that has no node yet. */
  readonly host: string;
  /** The addresses that the host's kernel has, by the network's name. A list is empty if the container was not seen. */
  readonly addresses: Readonly<Record<string, readonly string[]>>;
  /** The full name of the container whose network namespace, and therefore whose addresses, the member uses. Absent if it has its own. */
  readonly networkOwner?: string;
  /** Why the member has no address or gets no traffic. */
  readonly note?: string | undefined;
}

/** The containers that the hosts report, and the tasks that only the managers know, ordered by service, slot and host. */
export function membersOf(topology: Topology, workloads: Workloads): Member[] {
  const seen = observedMembers(topology, workloads);
  const seenIds = new Set(seen.map(({ name }) => name.split('.').at(-1)));
  const hosts = new Map(topology.hosts.map((host) => [nodeIdOf(host), host]));
  const unseen = workloads.tasks
    .filter((task) => !seenIds.has(task.id) && !isRetired(task))
    .map((task) => recordedMember(task, hosts.get(task.nodeId), workloads));
  return [...seen, ...unseen].sort((a, b) => byNumber(labelOf(a), labelOf(b)) || byNumber(a.host, b.host));
}

/** A member's name without IDs: `shop_web.1`, or only the service's name for a task of a global service. */
export function labelOf({ name }: Member): string {
  // The second call removes the node ID, which a task of a global service has in place of a slot.
  return shortName(shortName(name));
}

function observedMembers(topology: Topology, workloads: Workloads): Member[] {
  const networks = networksOf(topology);
  const attachments = Map.groupBy(
    networks.flatMap((network) => network.attachments.map((one) => ({ ...one, network }))),
    ({ host, container }) => `${host} ${container}`,
  );
  const memberOf = (host: string, { name, devices }: ObservedContainer): Member => {
    const service = serviceNameOf(name) ?? '';
    const own = attachments.get(`${host} ${name}`) ?? [];
    const isLeftOut = own.some(({ network, addresses }) =>
      network.virtualAddresses.some(
        ({ address, backends }) =>
          topology.services[withoutPrefix(address)] === service &&
          !backends.some((backend) => addresses.includes(withoutPrefix(backend))),
      ),
    );
    const addresses = Object.fromEntries(own.map((one) => [one.network.name, one.addresses]));
    const member = { name, service, host, addresses };
    const task = taskOfContainer(workloads, name);
    if (task !== undefined && isRetired(task)) return { ...member, note: 'stopping' };
    if (devices.some(({ up }) => !up)) return { ...member, note: 'interface down' };
    return isLeftOut ? { ...member, note: 'not behind the virtual IP' } : member;
  };
  const withSidecars = (host: string, container: ObservedContainer): Member[] => {
    const owner = memberOf(host, container);
    const shared = {
      host,
      addresses: owner.addresses,
      networkOwner: owner.name,
      note: `uses the network of ${owner.service || owner.name}`,
    };
    return [
      owner,
      ...(container.sidecars ?? []).map(({ name }) => ({ name, service: serviceNameOf(name) ?? '', ...shared })),
    ];
  };
  return topology.hosts.flatMap(
    (host) => observationOf(host)?.containers.flatMap((one) => withSidecars(host.name, one)) ?? [],
  );
}

function recordedMember(task: Task, host: Host | undefined, { services, networks }: Workloads): Member {
  const { id, serviceId, serviceName, slot, nodeId, status } = task;
  const attached = services.find((one) => one.id === serviceId)?.spec.task.networks ?? [];
  const own = networks.filter((one) => attached.some(({ network }) => network === one.id));
  const state = status.state === 'RUNNING' ? 'no address of its own' : status.state.toLowerCase();
  return {
    name: `${serviceName}.${slot || nodeId}.${id}`,
    service: serviceName,
    host: host?.name ?? '',
    addresses: Object.fromEntries(own.map(({ spec }) => [spec.name, []])),
    note: host !== undefined && observationOf(host) === undefined ? `${host.name} is unreachable` : state,
  };
}
