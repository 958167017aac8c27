import { uptime } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod';
import type { BaseContext } from '../base-context.ts';
import { canonical } from '../ip.ts';
import { MultiIndex } from '../multi-index.ts';
import { RecordStore } from '../record-store.ts';
import { addressesOf, isOverlay } from '../records.ts';

/** The time since the boot. The kernel measures a socket's silence on such a clock, which nobody sets and which outlasts the agent. */
export const uptimeMs = (): number => uptime() * 1000;

const departureShape = z.object({
  networkId: z.string(),
  address: z.string(),
  endpointId: z.string(),
  leftAtMs: z.number(),
  /** When the address began to lead to another container. Absent while it leads nowhere. */
  reusedAtMs: z.number().optional(),
});

/** An endpoint that an address of an overlay network has stopped leading to. The times are those of `uptimeMs`. */
export type Departure = Readonly<z.infer<typeof departureShape>>;

/** The container that this host delivers an address's packets to. */
interface Holder {
  readonly networkId: string;
  readonly address: string;
  readonly endpointId: string;
  readonly mac: string;
}

const keyOf = (networkId: string, address: string): string => `${networkId} ${address}`;

/**
 * Follows which container holds each address of the overlay networks, and records the departures until their connections have ended. The
 * host knows its own containers better than the managers do, so only the other nodes' are taken from a network's state.
 */
export class Departures {
  readonly #context: BaseContext;
  readonly #store: RecordStore<readonly Departure[]>;
  readonly #pending = new Map<string, Departure>();
  /** By network ID and address. */
  readonly #holders = new Map<string, Map<string, Holder>>();
  readonly #localByContainer = new Map<string, readonly Holder[]>();
  readonly #local = new MultiIndex<Holder>(({ networkId, address }) => [keyOf(networkId, address)]);
  readonly #subscriptions: readonly (() => void)[];
  #isChanged = false;

  constructor(context: BaseContext) {
    const { model, runDirectory } = context;
    this.#context = context;
    this.#store = new RecordStore({ directory: join(runDirectory, 'departures'), durable: false });
    for (const containerId of model.sandboxes.keys()) this.#followContainer(containerId);
    for (const [networkId, index] of model.states) this.#followState(networkId, index.lastEndpoints.keys());
    const stored = this.#store.readAll((value) => z.array(departureShape).safeParse(value).data).get('pending') ?? [];
    // Drop a departure from an address that has had a holder since an unknown time. The previous agent may have ended before it saved the
    // change, which then comes again.
    for (const one of stored)
      if (one.reusedAtMs !== undefined || this.holderOf(one.networkId, one.address) === undefined)
        this.#pending.set(keyOf(one.networkId, one.address), one);
    this.#subscriptions = [
      model.changes.sandbox.subscribe(({ containerId }) => this.#followContainer(containerId)),
      model.changes.state.subscribe(({ networkId }) =>
        this.#followState(networkId, model.states.get(networkId)?.changedAddresses ?? []),
      ),
      model.changes.network.subscribe((networkId) => model.networks.has(networkId) || this.#holders.delete(networkId)),
    ];
  }

  list(): Departure[] {
    return [...this.#pending.values()];
  }

  at(networkId: string, address: string): Departure | undefined {
    return this.#pending.get(keyOf(networkId, address));
  }

  /** The ID of the endpoint that holds an address. */
  holderOf(networkId: string, address: string): string | undefined {
    return this.#holders.get(networkId)?.get(address)?.endpointId;
  }

  /** Forgets departures that have no connection left. One that has changed since it was read stays. */
  settle(departures: readonly Departure[]): void {
    for (const one of departures)
      if (this.at(one.networkId, one.address) === one) this.#set(one.networkId, one.address, undefined);
    this.#save();
  }

  stop(): void {
    for (const unsubscribe of this.#subscriptions) unsubscribe();
  }

  #followContainer(containerId: string): void {
    const { model } = this.#context;
    const before = this.#localByContainer.get(containerId) ?? [];
    const after = (model.sandboxes.get(containerId)?.endpoints ?? []).flatMap(({ endpoint }) => {
      const { networkId, endpointId, mac } = endpoint;
      if (!this.#isOverlay(networkId)) return [];
      return addressesOf(endpoint).map((address) => ({ networkId, address: canonical(address), endpointId, mac }));
    });
    if (after.length === 0) this.#localByContainer.delete(containerId);
    else this.#localByContainer.set(containerId, after);
    for (const holder of before) this.#local.replace(holder, undefined);
    for (const holder of after) this.#local.replace(undefined, holder);
    for (const { networkId, address } of [...before, ...after]) this.#review(networkId, address);
    this.#save();
  }

  #followState(networkId: string, addresses: Iterable<string>): void {
    if (!this.#isOverlay(networkId)) return;
    for (const address of addresses) this.#review(networkId, address);
    this.#save();
  }

  #isOverlay(networkId: string): boolean {
    const network = this.#context.model.networks.get(networkId);
    return network !== undefined && isOverlay(network);
  }

  #review(networkId: string, address: string): void {
    const holders = this.#holders.get(networkId) ?? new Map<string, Holder>();
    this.#holders.set(networkId, holders);
    const before = holders.get(address);
    const local = this.#local.get(keyOf(networkId, address));
    const remote = local.length === 0 ? this.#remoteHolder(networkId, address) : undefined;
    const after = local.find(({ mac }) => mac === before?.mac) ?? local[0] ?? remote;
    if (after === undefined) holders.delete(address);
    else holders.set(address, after);
    if (before?.mac === after?.mac) return;
    const [known, nowMs] = [this.at(networkId, address), uptimeMs()];
    // A remote endpoint that gets its address back is the same container, whereas a local one has a new namespace.
    if (known !== undefined && known.endpointId === remote?.endpointId) return this.#set(networkId, address, undefined);
    const departure = before ? { networkId, address, endpointId: before.endpointId, leftAtMs: nowMs } : known;
    if (departure !== undefined) this.#set(networkId, address, { ...departure, ...(after && { reusedAtMs: nowMs }) });
  }

  #remoteHolder(networkId: string, address: string): Holder | undefined {
    const { states, nodeId } = this.#context.model;
    const endpoint = states.get(networkId)?.endpointAt(address);
    if (endpoint === undefined || endpoint.nodeId === nodeId) return undefined;
    return { networkId, address, endpointId: endpoint.id, mac: endpoint.mac };
  }

  #set(networkId: string, address: string, departure: Departure | undefined): void {
    if (departure === undefined) this.#pending.delete(keyOf(networkId, address));
    else this.#pending.set(keyOf(networkId, address), departure);
    this.#isChanged = true;
  }

  #save(): void {
    if (!this.#isChanged) return;
    this.#isChanged = false;
    this.#store.write('pending', this.list()).catch((error: unknown) => {
      this.#context.report('failed to record the tasks that are gone', { error });
    });
  }
}
