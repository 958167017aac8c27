import type { Steps } from '../../proto/base/sliced-work.ts';
import {
  compareTaskStates,
  formatAddress,
  isFinal,
  parseAddress,
  type Endpoint,
  type Network,
  type Node,
  type Service,
  type Task,
} from '../../proto/model/index.ts';
import { claimKeyOf, SlotClaims, type ChangeEvent, type Model, type View } from '../store/index.ts';
import { owingNetworks } from './kept-addresses.ts';
import { isCoordinated, NetworkAddresses } from './network-addresses.ts';
import { NumberPool } from './number-pool.ts';
import { PortRegistry } from './port-registry.ts';

/** The lowest VXLAN network identifier (VNI) that is allocated. Other software on the hosts tends to use lower VNIs. */
const vniFirst = 4096;
/** A network sends multicast with its VNI plus 2 ** 23, and the agents use the four highest VNIs themselves. */
const vniLast = 2 ** 23 - 5;
const nodeNumberLast = 65_534;
const proxyInputs: ReadonlySet<string> = new Set(['SERVICE', 'NODE', 'NETWORK', 'INGRESS_SETTINGS']);
const adviceInputs: ReadonlySet<string> = new Set(['SERVICE', 'NODE', 'NETWORK', 'CLUSTER']);

/** Indexes all allocations, so that a new one takes constant time, and tracks the pending work. */
export class AllocatorModel implements Model {
  readonly networks = new Map<string, NetworkAddresses>();
  readonly vnis = new NumberPool(vniFirst, vniLast);
  readonly nodeNumbers = new NumberPool(1, nodeNumberLast);
  readonly ports = new PortRegistry();
  readonly macs = new Set<string>();
  /** Maps the ID of a service that cannot be allocated to the reason. The service's tasks wait until the entry is removed. */
  readonly blocked = new Map<string, string>();
  /** The advice for each full network, by its ID. It is kept until something changes that it is derived from. */
  readonly advice = new Map<string, string>();
  /** Static addresses by service. They are never allocated dynamically, even while the service has no task. */
  readonly #staticAddresses = new Map<string, readonly string[]>();
  /**
   * Maps the ID of each quarantined endpoint to its network's ID. A quarantined endpoint is released, but its addresses cannot be reused
   * yet, because hosts may still associate them with it.
   */
  readonly quarantine = new Map<string, string>();

  readonly claims = new SlotClaims();
  /** The tasks whose endpoints have been freed since the claims were last refreshed. */
  readonly #freedTaskIds = new Set<string>();

  /** The cached IPv4 subnet of the routing mesh. Undefined when the subnet must be computed again. */
  meshSubnet: string | undefined;
  /** How many nodes are in each host network. */
  readonly #hostNetworks = new Map<string, number>();

  /** The IDs of the objects that the allocator must process, by kind. An ID stays in its set until the object can be allocated. */
  readonly todo = {
    nodes: new Set<string>(),
    networks: new Set<string>(),
    services: new Set<string>(),
    tasks: new Set<string>(),
    /** Tasks that may have ended, whose endpoints must then be released. */
    ended: new Set<string>(),
    /** Nodes that may be down or removed, whose standalone containers then lose their endpoints. */
    goneNodes: new Set<string>(),
    /**
     * The pending work on the endpoints that the ingress proxies use. `isStale` requests a new plan. `waits` means that the last plan is
     * waiting for an address to become free or a task to end, so every endpoint change sets `isStale`.
     */
    proxies: { isStale: true, waits: false },
  };

  static *build(view: View): Steps<AllocatorModel> {
    const model = new AllocatorModel();
    for (const network of view.list('NETWORK')) model.#network(network, undefined);
    for (const node of view.list('NODE')) model.#node(node, undefined);
    for (const service of view.list('SERVICE')) model.#service(service, undefined);
    for (const endpoint of view.list('ENDPOINT')) {
      yield model.#endpoint(endpoint);
      const isOrphan = endpoint.taskId !== '' && view.get('TASK', endpoint.taskId) === undefined;
      if (!endpoint.released && isOrphan) model.todo.ended.add(endpoint.taskId);
    }
    for (const task of view.list('TASK')) yield model.#task(task);
    yield* model.refreshClaims(view);
    return model;
  }

  observe(event: ChangeEvent): void {
    const isGone = event.action === 'removed';
    const { proxies } = this.todo;
    this.claims.observe(event);
    if (adviceInputs.has(event.kind)) this.advice.clear();
    proxies.isStale ||= proxyInputs.has(event.kind) || (proxies.waits && event.kind === 'ENDPOINT');
    switch (event.kind) {
      case 'NETWORK':
        return this.#network(isGone ? undefined : event.object, event.previous);
      case 'NODE':
        return this.#node(isGone ? undefined : event.object, event.previous);
      case 'SERVICE':
        return this.#service(isGone ? undefined : event.object, event.previous);
      case 'ENDPOINT':
        return isGone ? this.#endpointGone(event.object) : this.#endpoint(event.object);
      case 'TASK':
        return isGone ? this.#taskGone(event.object) : this.#task(event.object);
      case 'CLUSTER':
        this.meshSubnet = undefined;
        return;
      default:
        return;
    }
  }

  /** Updates the slots' claims, and the addresses that the networks owe to them. */
  *refreshClaims(view: View): Steps {
    for (const task of [...this.#freedTaskIds].flatMap((id) => view.get('TASK', id) ?? [])) this.claims.mark(task);
    this.#freedTaskIds.clear();
    for (const { key, before, claim } of yield* this.claims.refresh(view)) {
      if (before !== undefined) this.settleClaim(before.holder);
      if (claim === undefined) continue;
      for (const id of owingNetworks(claim, view)) this.networks.get(id)?.owed.set(key, claim.heldUntilMs);
    }
  }

  /** Stops keeping addresses for a task's slot on the task's networks. */
  settleClaim(task: Task): void {
    const { proxies } = this.todo;
    for (const { network } of task.spec.networks)
      if (this.networks.get(network)?.owed.delete(claimKeyOf(task))) proxies.isStale ||= proxies.waits;
  }

  #network(now: Network | undefined, before: Network | undefined): void {
    if (now === undefined) {
      if (before === undefined) return;
      this.networks.delete(before.id);
      this.vnis.release(before.vni);
      this.todo.networks.delete(before.id);
      return;
    }
    if (now.vni !== 0) this.vnis.reserve(now.vni);
    if (isCoordinated(now) && now.subnets.length > 0) this.openNetwork(now);
    const isDone = !isCoordinated(now) || now.subnets.length > 0;
    if (!isDone) this.todo.networks.add(now.id);
  }

  /** Starts allocating addresses in a network whose subnets are known. */
  openNetwork({ id, spec, subnets }: Pick<Network, 'id' | 'spec' | 'subnets'>): void {
    const statics = (): string[] => [...this.#staticAddresses.values()].flat();
    if (!this.networks.has(id)) this.networks.set(id, new NetworkAddresses(spec.name, subnets, statics));
  }

  isStatic(address: string): boolean {
    return this.#staticAddresses.values().some((own) => own.includes(address));
  }

  #countHostNetwork(cidr: string, by: 1 | -1): void {
    const before = this.#hostNetworks.get(cidr) ?? 0;
    if (before === 0 || before + by === 0) this.meshSubnet = undefined;
    if (before + by === 0) this.#hostNetworks.delete(cidr);
    else this.#hostNetworks.set(cidr, before + by);
  }

  #node(now: Node | undefined, before: Node | undefined): void {
    for (const cidr of now?.description.networks ?? []) this.#countHostNetwork(cidr, 1);
    for (const cidr of before?.description.networks ?? []) this.#countHostNetwork(cidr, -1);
    if (before !== undefined && now?.status.state !== 'READY') this.todo.goneNodes.add(before.id);
    if (now === undefined) {
      if (before !== undefined) this.nodeNumbers.release(before.network.number);
    } else if (now.network.number === 0) {
      this.todo.nodes.add(now.id);
    } else {
      this.nodeNumbers.reserve(now.network.number);
    }
  }

  #service(now: Service | undefined, before: Service | undefined): void {
    if (before !== undefined) {
      this.ports.release(before);
      this.#staticAddresses.delete(before.id);
      for (const address of before.virtualAddresses)
        if (!now?.virtualAddresses.some(({ networkId }) => networkId === address.networkId))
          this.networks.get(address.networkId)?.rememberVirtual(before.spec.name, address);
    }
    if (now !== undefined) {
      this.ports.reserve(now);
      const fixed = fixedAddresses(now);
      if (fixed.length > 0) this.#staticAddresses.set(now.id, fixed);
    }
    for (const { networkId, ...taken } of now?.virtualAddresses ?? []) this.networks.get(networkId)?.reserve(taken);
    const isChanged = now?.specVersion !== before?.specVersion || now?.retained.length !== before?.retained.length;
    if (now !== undefined && (now.removing || isChanged)) this.todo.services.add(now.id);
  }

  #endpoint(endpoint: Endpoint): void {
    this.networks.get(endpoint.networkId)?.reserve(endpoint);
    this.macs.add(endpoint.mac);
    if (endpoint.released) this.quarantine.set(endpoint.id, endpoint.networkId);
    else {
      // Take an endpoint out of the quarantine of released addresses if it is in use again, as happens when its node comes back.
      this.quarantine.delete(endpoint.id);
      if (endpoint.containerName !== '') this.todo.goneNodes.add(endpoint.nodeId);
    }
  }

  #endpointGone(endpoint: Endpoint): void {
    this.networks.get(endpoint.networkId)?.release(endpoint);
    this.macs.delete(endpoint.mac);
    this.#freedTaskIds.add(endpoint.taskId);
    this.quarantine.delete(endpoint.id);
  }

  #taskGone(task: Task): void {
    this.claims.mark(task);
    this.todo.ended.add(task.id);
  }

  #task(task: Task): void {
    this.claims.mark(task);
    if (isFinal(task.status.state)) this.todo.ended.add(task.id);
    else if (task.status.state === 'NEW' && compareTaskStates(task.desiredState, 'RUNNING') <= 0)
      this.todo.tasks.add(task.id);
  }
}

export function fixedAddresses({ spec, removing }: Service): string[] {
  const texts = removing ? [] : spec.task.networks.flatMap(({ ipv4, ipv6 }) => [ipv4, ipv6]);
  return texts.map(parseAddress).flatMap((address) => (address === undefined ? [] : formatAddress(address)));
}
