import type { Reconciler } from '../../../proto/base/index.ts';
import { FrameSocket, Netlink, isNamespace } from '../../host/index.ts';
import type { BaseContext } from '../base-context.ts';
import { carriesMulticast, floodDevice } from '../multicast/flood-plan.ts';
import { readLinkIndex } from '../namespaces/kernel.ts';
import { endpointsOf, type NetworkRecord } from '../records.ts';
import { startReconciler } from '../start-reconciler.ts';
import { Claims, claimFrames, claimPeriodMs, decodeClaim, encodeClaim, isAllocated, type Claim } from './claims.ts';
import { LocalInterface } from './local-interface.ts';
import type { NetAdmins } from './net-admins.ts';

/** Leads the traffic for the addresses that containers add on one overlay network to those containers. README.md describes how. */
export class AddedAddresses {
  readonly #context: BaseContext;
  readonly #network: NetworkRecord;
  readonly #path: string;
  readonly #netAdmins: NetAdmins;
  /** Absent if the network's layout has no way to reach all hosts. */
  readonly #socket: FrameSocket | undefined;
  readonly #reconciler: Reconciler;
  /** By container ID. */
  readonly #interfaces = new Map<string, LocalInterface>();
  readonly #claims = new Claims();
  /** This host's last claims. */
  #own: readonly Claim[] = [];
  /** Whether a container here has an added address. */
  #isInUse = false;

  constructor(context: BaseContext, network: NetworkRecord, overlayPath: string, netAdmins: NetAdmins) {
    const { changes } = context.model;
    this.#context = context;
    this.#network = network;
    this.#path = overlayPath;
    this.#netAdmins = netAdmins;
    const onFrame = (payload: Buffer): void => this.#hear([decodeClaim(payload) ?? []].flat());
    if (carriesMulticast(network)) this.#socket = new FrameSocket(overlayPath, claimFrames.etherType, onFrame);
    const isUsed = (): boolean => this.#isInUse || this.#claims.addresses().length > 0;
    this.#reconciler = startReconciler(context, 'failed to follow the addresses that containers have added', {
      inputs: [
        changes.sandbox.filter(({ containerId }) => this.#follow(containerId)),
        netAdmins.changes.filter((containerId) => this.#follow(containerId)),
        changes.state.filter(({ networkId }) => networkId === network.id && isUsed()),
      ],
      reconcile: (signal) => this.#reconcile(signal),
    });
    for (const { request } of context.model.sandboxesOn(network.id)) this.#follow(request.containerId);
  }

  /** Call this when the overlay's interfaces may have been replaced. The socket's filter and the ports' filters refer to them. */
  checkLinks(): void {
    this.#reconciler.markDirty();
  }

  stop(): void {
    void this.#reconciler.stop();
    for (const each of this.#interfaces.values()) each.stop();
    this.#socket?.[Symbol.dispose]();
  }

  /** Starts or stops watching a container, and returns whether it did. */
  #follow(containerId: string): boolean {
    const { model, clock } = this.#context;
    const sandbox = this.#netAdmins.has(containerId) ? model.sandboxes.get(containerId) : undefined;
    const [record] = sandbox === undefined ? [] : endpointsOf(this.#network.id, [sandbox]);
    const known = this.#interfaces.get(containerId);
    if (known?.record === record) return false;
    known?.stop();
    this.#interfaces.delete(containerId);
    if (sandbox !== undefined && record !== undefined && isNamespace(sandbox.path))
      this.#interfaces.set(
        containerId,
        new LocalInterface(clock, sandbox.path, record, () => this.#reconciler.markDirty()),
      );
    return true;
  }

  async #reconcile(signal: AbortSignal): Promise<number | undefined> {
    const { model } = this.#context;
    const errors = await this.#forEachInterface((each) => each.read());
    const floodIndex = signal.aborted ? undefined : await this.#readFloodIndex();
    const index = model.states.get(this.#network.id);
    this.#isInUse = this.#interfaces.values().some(({ added }) => added.length > 0);
    if (signal.aborted) return undefined;
    // A frame that a bridge has forwarded arrives on the bridge itself, so only other agents' frames arrive on this port.
    if (floodIndex !== undefined) this.#socket?.receiveOn(floodIndex);
    if (index === undefined) return undefined;
    this.#announce(floodIndex);
    this.#settle(this.#claims.addresses());
    errors.push(
      ...(await this.#forEachInterface(async (each) => {
        const taken = each.added.filter((address) => isAllocated(this.#network, index, address));
        model.moveAddresses(this.#network, await each.silence(this.#path, taken));
      })),
    );
    const [error] = errors;
    if (error !== undefined && !signal.aborted) throw error;
    return this.#own.length > 0 ? claimPeriodMs : undefined;
  }

  /** Returns the errors, so that one container holds up no other. Those of a container that has left meanwhile do not count. */
  async #forEachInterface(work: (each: LocalInterface) => Promise<void>): Promise<Error[]> {
    const errors: Error[] = [];
    for (const [containerId, each] of Array.from(this.#interfaces))
      await work(each).catch((error: Error) => this.#interfaces.get(containerId) === each && errors.push(error));
    return errors;
  }

  /** The interface for multicast is missing while it is re-created, and on a host that cannot flood. */
  async #readFloodIndex(): Promise<number | undefined> {
    if (this.#socket === undefined) return undefined;
    using netlink = Netlink.open(this.#path);
    return await readLinkIndex(netlink, floodDevice).catch(() => undefined);
  }

  /** Sends this host's claims, and withdraws those that have ended. */
  #announce(floodIndex: number | undefined): void {
    if (this.#socket === undefined) return;
    const held = [...this.#interfaces.values()].flatMap(({ record: { endpoint }, added }) =>
      added
        .filter((address) => this.#isClaimable(address))
        .map((address) => ({ address, endpointId: endpoint.endpointId, isHeld: true })),
    );
    const keyOf = ({ endpointId, address }: Claim): string => `${endpointId} ${address}`;
    const keys = new Set(held.map(keyOf));
    const dropped = this.#own.filter((one) => !keys.has(keyOf(one))).map((one) => ({ ...one, isHeld: false }));
    const claims = [...dropped, ...held];
    this.#own = held;
    if (claims.length === 0) return;
    this.#hear(claims);
    if (floodIndex === undefined) return;
    for (const claim of claims) this.#socket.send(floodIndex, claimFrames.group, encodeClaim(claim));
  }

  /** While a policy is enforced, containers may use only their own addresses. */
  #isClaimable(address: string): boolean {
    const index = this.#context.model.states.get(this.#network.id);
    return index !== undefined && !index.enforcesPolicies() && !isAllocated(this.#network, index, address);
  }

  #hear(claims: readonly Claim[]): void {
    for (const claim of claims) this.#claims.hear(claim, this.#context.clock.now());
    this.#settle(claims.map(({ address }) => address));
  }

  /** Drops the invalid claims to these addresses, and writes their holders to the model. */
  #settle(addresses: readonly string[]): void {
    const { model } = this.#context;
    const index = model.states.get(this.#network.id);
    const moved = addresses.filter((address) => {
      this.#claims.retain(address, (id) => index?.endpoints.has(id) === true && this.#isClaimable(address));
      return index?.setAdded(address, this.#claims.holderOf(address));
    });
    model.moveAddresses(this.#network, moved);
  }
}
