import { randomBytes } from 'node:crypto';
import type { Network } from '../../proto/gen/tallship/v1/Network.ts';
import type { NodeAddress } from '../../proto/gen/tallship/v1/NodeAddress.ts';
import { SerialQueue, type Reconciler } from '../../proto/base/index.ts';
import { formatAddress, formatCidr, overlaps, sizeOf, type Cidr } from '../../proto/model/network/cidr.ts';
import { subnetsOverlap } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { bridgeNameOption, iccOption } from '../../proto/model/network/network-options.ts';
import { createLink, hasIpv6 } from '../host/index.ts';
import { detourDevice } from './detours/addressing.ts';
import type { BaseContext } from './base-context.ts';
import { selectPeers } from './namespaces/increments.ts';
import { familyOf, parseSubnet, parseSubnets, subnetHas, type Family } from './ip.ts';
import { readAddresses, readLinks } from './namespaces/kernel.ts';
import type { NetworkModel } from './model.ts';
import { defaultPools, nextSubnet, uniqueLocalSubnet, type AddressPool } from './address-pool.ts';
import { attempted, tap, startReconciler } from './start-reconciler.ts';
import { defaultNetworkName, drivers, gatewayNetworkName, isGatewayName } from './records.ts';
import type { Driver, NetworkRecord, SubnetRecord } from './records.ts';
import { hostCidr, readUplinks } from './underlay/uplinks.ts';

/** A request for a local network. */
export interface NetworkRequest {
  readonly name: string;
  /** The network driver (default: `bridge`). */
  readonly driver?: string;
  /** The network's subnets. If none is given, a subnet is chosen from the address pools. */
  readonly subnets?: readonly (Pick<SubnetRecord, 'cidr'> & Partial<SubnetRecord>)[];
  /** Adds an IPv6 subnet if none is given. */
  readonly ipv6?: boolean;
  readonly internal?: boolean;
  readonly attachable?: boolean;
  readonly options?: Readonly<Record<string, string>>;
  readonly labels?: Readonly<Record<string, string>>;
}

const isPredefined = (name: string): boolean =>
  [defaultNetworkName, 'host', 'none'].includes(name) || isGatewayName(name);
const subnetDrivers: readonly string[] = ['bridge', 'macvlan'];
const deviceNameMax = 15;

/** Validates requests for networks, and turns them into records. */
export class Networks {
  readonly #context: BaseContext;
  readonly #model: NetworkModel;
  readonly #pools: readonly AddressPool[];
  /** Serializes network changes, because each change checks the names and subnets of the other networks. */
  readonly #queue = new SerialQueue();
  readonly #relocation: Reconciler;
  /**
   * The nodes whose addresses have not yet been checked for overlap with the built-in bridges. Undefined means that all nodes must be
   * checked.
   */
  #uncheckedNodes: NodeAddress[] | undefined;

  /** Bridge networks take their subnets from the pools of their family, or else from the default private ranges. */
  constructor(context: BaseContext, pools: readonly AddressPool[] = []) {
    const { cluster, underlay, peers } = context.model.changes;
    this.#context = context;
    this.#model = context.model;
    this.#pools = pools;
    this.#relocation = startReconciler(context, 'a built-in bridge overlaps a host network', {
      inputs: [
        ...[cluster, underlay].map((input) => tap(input, () => (this.#uncheckedNodes = undefined))),
        tap(peers, ({ after, nodeIds }) => this.#uncheckedNodes?.push(...selectPeers(after, nodeIds))),
      ],
      reconcile: () => this.#queue.run(() => this.#relocatePredefined()),
    });
  }

  /** Resolves when the built-in bridges have been checked against the current host networks and nodes. */
  async relocated(): Promise<void> {
    await attempted(this.#relocation.applied());
  }

  stop(): void {
    void this.#relocation.stop();
  }

  async createPredefined(): Promise<void> {
    for (const [name, driver] of [
      [defaultNetworkName, 'bridge'],
      ['host', 'host'],
      ['none', 'none'],
    ] as const)
      if (this.#model.findNetwork(name) === undefined)
        await this.#create({ name, driver, options: driver === 'bridge' ? { [bridgeNameOption]: 'ts0' } : {} });
  }

  /**
   * Gives an unused built-in bridge a new subnet if it overlaps a host network or a node that appeared after its creation. The agent does
   * this itself, because users cannot re-create built-in bridges.
   */
  async #relocatePredefined(): Promise<void> {
    const taken = [...parseSubnets(this.#model.uplinks.connected), ...this.#nodeAddresses(this.#uncheckedNodes)];
    this.#uncheckedNodes = [];
    for (const network of [...this.#model.networks.values()].filter(({ name }) => isPredefined(name))) {
      const { name } = network;
      const own = parseSubnets(network.subnets.map(({ cidr }) => cidr));
      if (!own.some((subnet) => taken.some((other) => overlaps(subnet, other)))) continue;
      this.#uncheckedNodes = undefined;
      const subnets = await this.#subnets('bridge', [], { name, ipv6: own.length > 1 });
      if (this.#model.sandboxesOn(network.id).length === 0) await this.#model.saveNetwork({ ...network, subnets });
    }
  }

  /**
   * Returns the name of the first gateway bridge that overlaps none of a container's networks. That bridge may not exist yet. An overlap
   * would give the container two routes to one subnet, and it would reach only one of the networks.
   */
  gatewayNameFor(attachments: readonly { readonly network: string }[]): string {
    if (attachments.some(({ network }) => network === gatewayNetworkName)) return gatewayNetworkName;
    const networks = attachments.map(({ network }) => this.#model.network(network));
    for (let number = 0; ; number += 1) {
      const name = `${gatewayNetworkName}${number || ''}`;
      const known = this.#model.findNetwork(name);
      if (known === undefined || !networks.some((network) => networksOverlap(network, known))) return name;
    }
  }

  /** A container's gateway bridge, which is created when it is first needed. Its subnet avoids all networks of this host. */
  gateway(attachments: readonly { readonly network: string }[]): Promise<NetworkRecord> {
    return this.#queue.run(async () => {
      const name = this.gatewayNameFor(attachments);
      const options = { [bridgeNameOption]: name, [iccOption]: 'false' };
      return this.#model.findNetwork(name) ?? this.#create({ name, driver: 'bridge', ipv6: hasIpv6(), options });
    });
  }

  create(requested: NetworkRequest): Promise<NetworkRecord> {
    return this.#queue.run(() => this.#createChecked(requested));
  }

  async #createChecked(requested: NetworkRequest): Promise<NetworkRecord> {
    if (requested.name.trim() === '' || /[/\p{Cc}]/u.test(requested.name))
      throw new AppError(
        'invalid',
        `network name "${requested.name}" must not be blank or contain slashes or control characters`,
      );
    if (isPredefined(requested.name))
      throw new AppError('forbidden', `operation is not permitted on predefined ${requested.name} network`);
    if (this.#model.findNetwork(requested.name)?.name === requested.name)
      throw new AppError(
        'alreadyExists',
        `network with name ${requested.name} already exists: choose another name, or remove it first`,
      );
    const { driver = 'bridge' } = requested;
    if (driver === 'overlay')
      throw new AppError(
        'failedPrecondition',
        `network ${requested.name}: overlay networks must be created on a manager`,
      );
    if (driver === 'host' || driver === 'none')
      throw new AppError('forbidden', `only one network with driver ${driver} is allowed, and it already exists`);
    return this.#create(requested);
  }

  /** Creates or updates the record of a cluster network. */
  adopt(network: Network): Promise<NetworkRecord> {
    return this.#queue.run(() => this.#adoptNow(network));
  }

  async #adoptNow(network: Network): Promise<NetworkRecord> {
    const { spec } = network;
    const driver = driverOf(spec.driver, spec.name);
    const known = this.#model.networks.get(network.id);
    const requests = network.subnets.length > 0 || !subnetDrivers.includes(driver) ? network.subnets : spec.subnets;
    // Keep the subnets of a known network. They never change, and validating them again would report an overlap with themselves.
    const subnets = known?.subnets ?? (await this.#subnets(driver, requests, spec));
    const record: NetworkRecord = {
      id: network.id,
      name: spec.name,
      driver,
      scope: 'cluster',
      createdAtMs: network.createdAtMs,
      subnets,
      internal: spec.internal,
      attachable: spec.attachable,
      options: spec.driverOptions,
      labels: spec.labels,
      device: known?.device ?? (await this.#device(driver, network.id, spec.driverOptions)),
      vni: network.vni,
      mtu: mtuOption(spec.driverOptions),
      // An encrypted network stays encrypted, because a leader of an earlier version would omit the field.
      ...(network.encrypted === true || known?.encrypted ? { encrypted: true } : {}),
      ...(network.singleInterface === true && { singleInterface: true }),
    };
    if (JSON.stringify(known) !== JSON.stringify(record)) await this.#model.saveNetwork(record);
    return record;
  }

  /** Returns the network, or throws if it is predefined or has containers. */
  removable(reference: string): NetworkRecord {
    const network = this.#model.findNetwork(reference);
    if (network === undefined) throw new AppError('notFound', `network ${reference} not found`);
    if (network.scope === 'local' && isPredefined(network.name))
      throw new AppError('forbidden', `${network.name} is a pre-defined network and cannot be removed`);
    const users = this.#model.sandboxesOn(network.id).map(({ request }) => request.containerName);
    if (users.length > 0)
      throw new AppError(
        'forbidden',
        `error while removing network: network ${network.name} has active endpoints: disconnect ${users.join(', ')} first`,
      );
    return network;
  }

  async #create(requested: NetworkRequest): Promise<NetworkRecord> {
    const id = randomBytes(32).toString('hex');
    const driver = driverOf(requested.driver ?? 'bridge', requested.name);
    const options = requested.options ?? {};
    const record: NetworkRecord = {
      id,
      name: requested.name,
      driver,
      scope: 'local',
      createdAtMs: this.#context.clock.now(),
      subnets: await this.#subnets(driver, requested.subnets ?? [], requested),
      internal: requested.internal ?? false,
      attachable: requested.attachable ?? false,
      options,
      labels: requested.labels ?? {},
      device: await this.#device(driver, id, options),
      vni: 0,
      mtu: mtuOption(options),
    };
    await this.#model.saveNetwork(record);
    return record;
  }

  async #subnets(
    driver: Driver,
    requests: NonNullable<NetworkRequest['subnets']>,
    { name, ipv6 = false }: Pick<NetworkRequest, 'name' | 'ipv6'>,
  ): Promise<SubnetRecord[]> {
    if (driver === 'overlay') return requests.map((requested) => ({ range: '', gateway: '', ...requested }));
    if (!subnetDrivers.includes(driver)) return [];
    const given = requests.map((requested) => checkedSubnet(name, requested));
    const ours = this.#ownSubnets();
    const used = [...ours, ...(await this.#hostSubnets())];
    // Check a macvlan network only against the other networks, because it is meant to share the host's subnet.
    for (const { cidr } of given) refuseOverlap(name, cidr, driver === 'macvlan' ? ours : used);
    const chosen = [...given];
    if (!given.some(({ cidr }) => !cidr.includes(':')))
      chosen.push(checkedSubnet(name, { cidr: await this.#freeSubnet(name, 'ipv4', used) }));
    if (ipv6 && !given.some(({ cidr }) => cidr.includes(':')))
      chosen.push(checkedSubnet(name, { cidr: await this.#freeSubnet(name, 'ipv6', used) }));
    return chosen;
  }

  async #freeSubnet(name: string, family: Family, used: readonly UsedSubnet[]): Promise<string> {
    const own = this.#pools.filter(({ base }) => familyOf(base) === family);
    if (family === 'ipv6' && own.length === 0) return uniqueLocalSubnet(randomBytes(7).toString('hex'));
    const pools = own.length === 0 ? defaultPools : own;
    const { connected, networks } = await readUplinks(this.#context.hostNetlink, (link) => this.#model.ownsLink(link));
    const taken = [...used.map((each) => each.subnet), ...parseSubnets(connected), ...this.#nodeAddresses()];
    // Avoid routed networks if possible, but otherwise ignore them. A VPN may route all private address space, and the host must still be
    // able to run containers.
    const subnet = nextSubnet([...taken, ...parseSubnets(networks)], pools) ?? nextSubnet(taken, pools);
    if (subnet !== undefined) return subnet;
    throw new AppError(
      'exhausted',
      `network ${name}: all address pools are exhausted: specify a subnet or remove unused networks`,
    );
  }

  #nodeAddresses(nodes: readonly NodeAddress[] = this.#model.nodes): Cidr[] {
    const all = nodes.flatMap(({ network, addresses }) => [network.vtepAddress, network.ingressIpv4, ...addresses]);
    return parseSubnets(all.map(hostCidr));
  }

  #ownSubnets(): UsedSubnet[] {
    return [...this.#model.networks.values()].flatMap(({ name, subnets }) =>
      subnets.flatMap(({ cidr }) => usedSubnet(`network ${name}`, cidr)),
    );
  }

  async #hostSubnets(): Promise<UsedSubnet[]> {
    const addresses = await readAddresses(this.#context.hostNetlink);
    return addresses
      .filter(({ address }) => !address.startsWith('fe80:') && !/\/(32|128)$/.test(address))
      .flatMap(({ address }) => usedSubnet(`this host's address ${address}`, address));
  }

  async #device(driver: Driver, id: string, options: Readonly<Record<string, string>>): Promise<string> {
    if (driver === 'macvlan') return this.#parent(options['parent'] ?? '');
    if (driver !== 'bridge') return '';
    const wanted = options[bridgeNameOption] ?? `ts-${randomBytes(6).toString('hex').slice(0, 11)}`;
    if (wanted === detourDevice) throw new AppError('invalid', `bridge name ${wanted} is reserved`);
    const taken = [...this.#model.networks.values()].some((network) => network.device === wanted && network.id !== id);
    if (taken || wanted.length > deviceNameMax || !/^[\w.-]+$/.test(wanted))
      throw new AppError(
        'invalid',
        `bridge name ${wanted} is ${taken ? 'in use by another network' : 'not a valid interface name'}`,
      );
    return wanted;
  }

  /** Checks that a macvlan network's parent interface exists. A missing interface such as `eth0.50` is created as VLAN 50 of `eth0`. */
  async #parent(name: string): Promise<string> {
    if (name === '')
      throw new AppError('invalid', 'a macvlan network requires the parent option: the host interface to attach to');
    const links = await readLinks(this.#context.hostNetlink);
    if (links.some((link) => link.name === name)) return name;
    const [, base = '', vlan = ''] = /^(.+)\.(\d+)$/.exec(name) ?? [];
    const below = links.find((link) => link.name === base);
    if (below === undefined) throw new AppError('notFound', `parent interface ${name} does not exist on this host`);
    const kind = { kind: 'vlan', parentIndex: below.index, vlanId: Number(vlan) } as const;
    await this.#context.hostNetlink.applyAll([createLink({ name, kind, up: true })]);
    return name;
  }
}

export function networksOverlap(one: NetworkRecord, other: NetworkRecord): boolean {
  return one.subnets.some((a) => other.subnets.some((b) => subnetsOverlap(a.cidr, b.cidr)));
}

function driverOf(text: string, network: string): Driver {
  const driver = drivers.find((each) => each === (text === '' ? 'bridge' : text));
  if (driver === undefined)
    throw new AppError(
      'notFound',
      `network ${network}: plugin "${text}" not found; available drivers: ${drivers.join(', ')}`,
    );
  return driver;
}

function mtuOption(options: Readonly<Record<string, string>>): number {
  const text = options['com.docker.network.driver.mtu'] ?? options['mtu'] ?? '0';
  if (!/^\d+$/.test(text)) throw new AppError('invalid', `invalid MTU "${text}": expected a number`);
  return Number(text);
}

function checkedSubnet(network: string, requested: NonNullable<NetworkRequest['subnets']>[number]): SubnetRecord {
  const subnet = parseSubnet(requested.cidr);
  if (subnet === undefined)
    throw new AppError(
      'invalid',
      `network ${network}: invalid subnet "${requested.cidr}": expected CIDR notation, such as 10.1.0.0/24`,
    );
  const { gateway = '', range = '' } = requested;
  if (gateway !== '' && !subnetHas(subnet, gateway))
    throw new AppError('invalid', `network ${network}: gateway ${gateway} is not in subnet ${requested.cidr}`);
  const part = range === '' ? undefined : parseSubnet(range);
  if (range !== '' && (part === undefined || part.prefix < subnet.prefix || !overlaps(part, subnet)))
    throw new AppError('invalid', `network ${network}: range ${range} is not in subnet ${requested.cidr}`);
  const first = formatAddress({ family: subnet.family, value: subnet.base + (sizeOf(subnet) > 2n ? 1n : 0n) });
  const reserved = Object.entries(requested.reserved ?? {});
  const outside = reserved.find(([, address]) => !subnetHas(subnet, address));
  if (outside !== undefined)
    throw new AppError(
      'invalid',
      `network ${network}: auxiliary address ${outside[1]} is not in subnet ${requested.cidr}`,
    );
  return {
    cidr: formatCidr(subnet),
    gateway: gateway === '' ? first : gateway,
    range,
    ...(reserved.length === 0 ? {} : { reserved: Object.fromEntries(reserved) }),
  };
}

interface UsedSubnet {
  readonly owner: string;
  readonly subnet: Cidr;
}

function usedSubnet(owner: string, cidr: string): UsedSubnet[] {
  const subnet = parseSubnet(cidr);
  return subnet === undefined ? [] : [{ owner, subnet }];
}

function refuseOverlap(name: string, cidr: string, used: readonly UsedSubnet[]): void {
  const subnet = parseSubnet(cidr);
  const other = used.find((each) => subnet !== undefined && overlaps(each.subnet, subnet));
  if (other === undefined) return;
  const theirs = formatCidr(other.subnet);
  throw new AppError(
    'forbidden',
    `network ${name}: subnet ${cidr} overlaps ${theirs} of ${other.owner}: choose another`,
  );
}
