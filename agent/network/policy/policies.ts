import { join } from 'node:path';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { isEqual } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { Netlink, deleteConntrackEntries } from '../../host/index.ts';
import type { BaseContext } from '../base-context.ts';
import { canonical } from '../ip.ts';
import { carriesMulticast } from '../multicast/flood-plan.ts';
import { overlayNamespaceOf, type Overlays } from '../namespaces/overlays.ts';
import { attempted } from '../start-reconciler.ts';
import { RecordStore } from '../record-store.ts';
import {
  addressesOf,
  endpointsOf,
  isGatewayName,
  outerOf,
  type EndpointRecord,
  type SandboxRecord,
} from '../records.ts';
import type { AttachmentRequest } from '../types.ts';
import { gatewayDenial, overlayDenial, type Denial } from './denials.ts';
import { gatewayTables } from './gateway-rules.ts';
import type { Guard } from './guard.ts';
import { reviewGateway, reviewOverlay } from './open-connections.ts';
import { overlayTables, type RejectFamily } from './overlay-rules.ts';
import { PacketFilter, type Attempts, type FilterPlan } from './packet-filter.ts';
import { findRejectFamily } from './support.ts';

/** The key of the host's namespace in the maps that are otherwise keyed by network ID. */
const hostId = 'host';
const endpointTimeoutMs = 30_000;
const denialsMax = 4096;

/** Enforces network policies: a `PacketFilter` for each overlay that has any, and one for the gateway bridges. */
export class Policies {
  readonly #context: BaseContext;
  readonly #overlays: Overlays;
  readonly #filters = new Map<string, PacketFilter>();
  /**
   * Stores a record for each namespace that may have policy tables, listing its endpoints that have a policy. The managers release the
   * endpoints of a node that they consider lost, but its containers must keep their policies until they have stopped.
   */
  readonly #store: RecordStore<readonly NetworkEndpoint[]>;
  readonly #stored: Map<string, readonly NetworkEndpoint[]>;
  readonly #subscriptions: (() => void)[];
  #denials: Denial[] = [];
  #dropped = 0;
  #rejectFamily: RejectFamily | undefined;

  constructor(context: BaseContext, overlays: Overlays) {
    const { model, runDirectory } = context;
    this.#context = context;
    this.#overlays = overlays;
    this.#store = new RecordStore({ directory: join(runDirectory, 'policies'), durable: false });
    this.#stored = this.#store.readAll<readonly NetworkEndpoint[]>((value) =>
      Array.isArray(value) ? value : undefined,
    );
    this.#subscriptions = [
      model.changes.state.subscribe(({ networkId }) => this.#onNetworkChange(networkId)),
      model.changes.network.subscribe((networkId) => this.#onNetworkChange(networkId)),
      ...[model.changes.cluster, model.changes.peers].map((one) =>
        one.subscribe(() => this.#filters.get(hostId)?.markDirty()),
      ),
      model.changes.sandbox.subscribe(({ containerId }) => this.#onSandboxChange(containerId)),
    ];
    for (const id of new Set([...model.states.keys(), ...this.#stored.keys()])) this.#onNetworkChange(id);
  }

  /**
   * Waits for one attempt to apply the policies of these networks. Failures are logged and retried but not thrown, because the network's
   * other containers may have no policy and must not be held up.
   */
  async attempted(networkIds: readonly string[]): Promise<void> {
    await attempted(this.#applied(networkIds));
  }

  /**
   * Waits until the policy of each attachment has arrived, and throws after a timeout. A task can be assigned before the network state that
   * carries its policy.
   */
  async expectEndpoints(attachments: readonly AttachmentRequest[]): Promise<void> {
    const { model, clock } = this.#context;
    const findMissing = (): AttachmentRequest | undefined =>
      attachments.find(
        ({ hasPolicy, network, endpointId = '' }) =>
          hasPolicy === true &&
          model.states.get(model.findNetwork(network)?.id ?? '')?.endpoints.has(endpointId) !== true,
      );
    if (findMissing() === undefined) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancellations = [
      clock.after(endpointTimeoutMs, resolve),
      model.changes.state.subscribe(() => findMissing() ?? resolve()),
    ];
    await promise;
    for (const cancel of cancellations) cancel();
    const missing = findMissing();
    if (missing === undefined) return;
    const { name } = model.network(missing.network);
    throw new AppError('unavailable', `this host has not received the container's policy for network ${name}`);
  }

  /** Resolves when the policy rules for a saved container are in the kernel. It rejects only if that container has a policy. */
  async protect(sandbox: SandboxRecord, { isNew = false } = {}): Promise<void> {
    if (this.#filters.size === 0) return;
    const networkIds = sandbox.endpoints.map(({ endpoint }) => endpoint.networkId);
    if (this.#overlayGuards(sandbox).length === 0) return this.attempted(networkIds);
    await this.#applied(networkIds);
    const addresses = new Set(
      this.#gatewayGuards(sandbox).flatMap(({ record }) => addressesOf(record.endpoint).map(canonical)),
    );
    if (!isNew || addresses.size === 0) return;
    // Delete the conntrack entries of the new container's addresses, because connections of their previous owner would count as
    // established.
    using netlink = Netlink.open(undefined, 'netfilter');
    await deleteConntrackEntries(
      netlink,
      ({ source, replySource }) => addresses.has(source) || addresses.has(replySource),
      'all',
    );
  }

  /**
   * Throws if the container has a network policy. A policy belongs to the endpoints that the managers assigned, and would not cover another
   * interface.
   */
  refuseNetworkChange(sandbox: SandboxRecord): void {
    if (this.#overlayGuards(sandbox).length === 0) return;
    throw new AppError(
      'failedPrecondition',
      `container ${sandbox.request.containerName} has a network policy; change the networks of its service instead`,
    );
  }

  /** Returns the denied or audited attempts since the last call, and how many records were lost. */
  async takeDenials(): Promise<{ readonly denials: readonly Denial[]; readonly dropped: number }> {
    for (const filter of Array.from(this.#filters.values())) await filter.collect();
    const taken = { denials: this.#denials, dropped: this.#dropped };
    [this.#denials, this.#dropped] = [[], 0];
    return taken;
  }

  /** Stops all packet filters, but leaves their rules in the kernel. */
  stop(): void {
    for (const unsubscribe of this.#subscriptions) unsubscribe();
    for (const filter of this.#filters.values()) filter.stop();
  }

  /** Waits for the filters of these networks and of the host. If one fails, the error is thrown only after all have finished. */
  async #applied(networkIds: readonly string[]): Promise<void> {
    const runs = [...networkIds, hostId].flatMap((id) => this.#filters.get(id)?.applied() ?? []);
    await Promise.allSettled(runs);
    await Promise.all(runs);
  }

  #onNetworkChange(id: string): void {
    const { networks, states } = this.#context.model;
    if (states.get(id)?.hasPolicies() !== true && !this.#stored.has(id) && !this.#filters.has(id)) return;
    if (networks.has(id)) this.#filter(id).markDirty();
    else if (id !== hostId) this.#forget(id);
    this.#updateHost();
  }

  #onSandboxChange(containerId: string): void {
    if (this.#filters.size === 0) return;
    const sandbox = this.#context.model.sandboxes.get(containerId);
    for (const [id, filter] of this.#filters) {
      const isRelevant = sandbox === undefined || endpointsOf(id, [sandbox]).length > 0;
      if (isRelevant) filter.markDirty();
    }
    this.#updateHost();
  }

  #updateHost(): void {
    const isUsed = (): boolean =>
      this.#context.model.sandboxes.values().some((one) => this.#gatewayGuards(one).length > 0);
    if (this.#filters.has(hostId) || this.#stored.has(hostId) || isUsed()) this.#filter(hostId).markDirty();
  }

  #filter(id: string): PacketFilter {
    const { model, namespaces } = this.#context;
    const filter =
      this.#filters.get(id) ??
      new PacketFilter(this.#context, {
        onUnused: () => this.#forget(id),
        ...(id === hostId
          ? { name: 'the host', path: undefined, families: ['inet', 'bridge'], plan: () => this.#planHost() }
          : {
              name: `network ${model.network(id).name}`,
              path: join(namespaces, overlayNamespaceOf(id)),
              families: ['bridge', 'netdev'],
              plan: () => this.#planOverlay(id),
            }),
      });
    this.#filters.set(id, filter);
    return filter;
  }

  #forget(id: string): void {
    // Keep the packet filter while the network has policies, because the network's next container may need it.
    if (this.#context.model.states.get(id)?.hasPolicies() === true) return;
    this.#filters.get(id)?.stop();
    this.#filters.delete(id);
    this.#stored.delete(id);
    // Ignore a failure to remove the record, because a leftover record only makes the next agent look for tables.
    void attempted(this.#store.remove(id));
  }

  async #planOverlay(id: string): Promise<FilterPlan> {
    const { model } = this.#context;
    const rejectFamily = (this.#rejectFamily ??= await findRejectFamily());
    await this.#overlays.applied([id]);
    const sandboxes = model.sandboxesOn(id);
    const guards = sandboxes
      .flatMap((one) => this.#overlayGuards(one))
      .filter(({ record }) => record.endpoint.networkId === id);
    const endpoints = [...(model.states.get(id)?.endpoints.values() ?? [])];
    const tasks = guards.map(({ task }) => task);
    const isEnforced = [...endpoints, ...tasks].some(({ policy }) => policy?.audit === false);
    const network = model.networks.get(id);
    const tables = overlayTables({
      endpoints,
      guards,
      isEnforced,
      rejectFamily,
      ports: endpointsOf(id, sandboxes),
      carriesMulticast: network !== undefined && carriesMulticast(network),
    });
    const describe = overlayDenial(id, [...tasks, ...endpoints]);
    if (model.networks.has(id)) await this.#save(id, tasks);
    return {
      tables,
      guards,
      containerIds: new Set(sandboxes.map(({ request }) => request.containerId)),
      review: (changed) => reviewOverlay(changed, guards, model.states.get(id)),
      onAttempts: (attempts) => this.#note(attempts, describe),
    };
  }

  async #planHost(): Promise<FilterPlan> {
    const { model } = this.#context;
    const guards = [...model.sandboxes.values()].flatMap((one) => this.#gatewayGuards(one));
    const containerIds = new Set(model.sandboxes.keys());
    const describe = gatewayDenial(guards);
    await this.#save(hostId, []);
    const nodes = model.cluster();
    return {
      tables: gatewayTables(guards, nodes),
      guards,
      containerIds,
      review: (changed) => reviewGateway(changed, nodes),
      onAttempts: (attempts) => this.#note(attempts, describe),
    };
  }

  async #save(id: string, tasks: readonly NetworkEndpoint[]): Promise<void> {
    if (isEqual(this.#stored.get(id), tasks)) return;
    this.#stored.set(id, tasks);
    await this.#store.write(id, tasks);
  }

  #note(attempts: Attempts | undefined, describe: (attempts: Attempts) => Denial | undefined): void {
    const denial = attempts && describe(attempts);
    if (denial === undefined || this.#denials.length >= denialsMax) this.#dropped++;
    else this.#denials.push(denial);
  }

  #overlayGuards(sandbox: SandboxRecord): Guard[] {
    return sandbox.endpoints.flatMap((record) => {
      const task = this.#taskOf(record);
      return task?.policy === undefined ? [] : [{ sandbox, record, task, policy: task.policy }];
    });
  }

  #gatewayGuards(sandbox: SandboxRecord): Guard[] {
    const [guard] = this.#overlayGuards(sandbox);
    const records = sandbox.endpoints.map(outerOf).filter(({ endpoint }) => isGatewayName(endpoint.networkName));
    return guard === undefined ? [] : records.map((record) => ({ ...guard, record }));
  }

  #taskOf({ endpoint: { networkId, endpointId } }: EndpointRecord): NetworkEndpoint | undefined {
    const current = this.#context.model.states.get(networkId)?.endpoints.get(endpointId);
    return current ?? this.#stored.get(networkId)?.find(({ id }) => id === endpointId);
  }
}
