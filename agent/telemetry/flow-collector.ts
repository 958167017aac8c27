import type { Clock, Log } from '../../proto/base/index.ts';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import {
  dnsFailuresPerReportMax,
  FlowTotals,
  isCopy,
  type FlowCounts,
  type NodeReport,
} from '../../proto/model/health/telemetry.ts';
import { isInRange } from '../../proto/model/network/on-demand-ports.ts';
import { toAppError } from '../../proto/rpc/error.ts';
import { TimeSlice } from '../host/index.ts';
import { innerOf } from '../network/gateway/addresses.ts';
import type { HostNetwork } from '../network/index.ts';
import type { SandboxRecord } from '../network/records.ts';
import { FlowNames, type LocalContainer, type NamedFlow, type NetworkView } from './flow-names.ts';
import type { Family, FlowKey, OverlayAddress } from './flow-rules.ts';
import { FlowTable, missingKernelFeature } from './flow-table.ts';
import { MeshFailures } from './mesh-failures.ts';

export interface FlowCollectorOptions {
  readonly view: NetworkView;
  readonly serviceOf: (containerId: string) => string;
  readonly takeDenials?: HostNetwork['takeDenials'];
  readonly listenerHistory?: HostNetwork['listenerHistory'];
  readonly clock: Clock;
  readonly log: Pick<Log, 'warn'>;
}

interface Watched extends LocalContainer {
  sandbox: SandboxRecord;
  readonly tables: Map<Family, FlowTable>;
  /** The response code and name of each DNS lookup that has failed in this interval. */
  readonly failedLookups: Set<string>;
}

/**
 * The maximum number of distinct failed lookups per container and interval, so that one container cannot crowd the others out of a report.
 */
const failedLookupsMax = dnsFailuresPerReportMax / 4;
/** The time slice for reading the containers' counters, after which the event loop gets to handle other I/O. */
const sliceMs = 5;
const installRetryMs = 60_000;
const noCounts = { connections: 0, bytesSent: 0, bytesReceived: 0, refused: 0, unanswered: 0, stalled: 0 };

/** Counts the flows and failed DNS lookups of this node's containers. Its failures never affect a container. */
export class FlowCollector {
  readonly #options: FlowCollectorOptions;
  readonly #lock = new KeyedLock();
  readonly #watched = new Map<string, Watched>();
  readonly #mesh = new MeshFailures();
  /** The last known names of each flow. A flow can outlast the container at its other end, whose address then has no name. */
  readonly #lastNamed = new WeakMap<FlowKey, NamedFlow>();
  /** Containers that stopped in this interval, and may still appear in others' flows. */
  #stopped: LocalContainer[] = [];
  #totals = new FlowTotals();
  #dropped = 0;
  #warning = '';
  #failedAtMs = -Infinity;

  constructor(options: FlowCollectorOptions) {
    this.#options = options;
  }

  /**
   * Starts, updates or stops flow counting for a container. Call this whenever its networks change, including before its first process
   * starts and after it has stopped.
   */
  sync(containerId: string): Promise<void> {
    return this.#lock.run(containerId, async () => {
      const sandbox = this.#options.view.sandboxes.get(containerId);
      const known = this.#watched.get(containerId);
      // Detect a replaced namespace by the holder process of its DNS server, because the namespace's path stays the same.
      if (known !== undefined && known.sandbox.nameServer?.holder !== sandbox?.nameServer?.holder) {
        await this.#read(known, this.#names(), true);
        this.#release(containerId);
        this.#stopped.push(known);
      }
      if (sandbox?.nameServer === undefined) return;
      const watched = this.#watched.get(containerId) ?? {
        sandbox,
        service: this.#options.serviceOf(containerId),
        tables: new Map(),
        failedLookups: new Set(),
      };
      watched.sandbox = sandbox;
      this.#watched.set(containerId, watched);
      for (const family of familiesOf(sandbox)) {
        const table = watched.tables.get(family);
        if (table === undefined) await this.#install(watched, family);
        // Ignore a failed update, which happens if the container has deleted the table. A later read notices that.
        else await table.update(this.#overlayAddresses(sandbox, family), devicesOf(sandbox)).catch(() => undefined);
      }
    });
  }

  noteFailedLookup(containerId: string, name: string, code: string): void {
    const watched = this.#watched.get(containerId);
    if (watched === undefined) return;
    const key = `${code} ${name}`;
    if (watched.failedLookups.size < failedLookupsMax) watched.failedLookups.add(key);
    const source = new FlowNames(this.#options.view, []).container(watched);
    if (watched.failedLookups.has(key)) this.#totals.addDnsFailure({ source, name, code, count: 1 });
    else this.#dropped += 1;
  }

  /** Returns the flows and DNS failures since the previous call. `unreachable` holds the IDs of the nodes whose paths are down. */
  async collect(
    unreachable: ReadonlySet<string>,
  ): Promise<Pick<NodeReport, 'flows' | 'dnsFailures' | 'droppedRecords' | 'flowWarning'>> {
    const names = this.#names();
    this.#stopped = [];
    const slice = new TimeSlice(sliceMs);
    for (const [containerId, watched] of Array.from(this.#watched)) {
      await this.#lock.run(containerId, () => this.#read(watched, names, false));
      if (
        watched.tables.size < familiesOf(watched.sandbox).length ||
        watched.sandbox !== this.#options.view.sandboxes.get(containerId)
      )
        await this.sync(containerId);
      watched.failedLookups.clear();
      await slice.yieldIfOver();
    }
    const lost = await this.#mesh.collect(this.#options.view, names, unreachable).catch(() => undefined);
    for (const flow of lost ?? []) this.#totals.addFlow(flow);
    const denied = await this.#options.takeDenials?.();
    for (const denial of denied?.denials ?? []) this.#totals.addFlow({ ...names.denied(denial), ...noCounts });
    this.#dropped += denied?.dropped ?? 0;
    const { flows, dnsFailures, dropped } = this.#totals.limited();
    const droppedRecords = this.#dropped + dropped + (lost === undefined ? 1 : 0);
    [this.#totals, this.#dropped] = [new FlowTotals(), 0];
    if (this.#watched.values().every(({ sandbox, tables }) => familiesOf(sandbox).every((one) => tables.has(one))))
      this.#warning = '';
    return { flows, dnsFailures, droppedRecords, flowWarning: this.#warning };
  }

  async close(): Promise<void> {
    const ids = new Set([...this.#watched.keys(), ...this.#options.view.sandboxes.keys()]);
    await Promise.all([...ids].map((id) => this.#lock.run(id, async () => this.#release(id))));
  }

  #names(): FlowNames {
    return new FlowNames(this.#options.view, [...this.#stopped, ...this.#watched.values()]);
  }

  #overlayAddresses({ endpoints }: SandboxRecord, family: Family): OverlayAddress[] {
    const gatewayKey = family === 'ipv4' ? 'gatewayIpv4' : 'gatewayIpv6';
    return endpoints
      .filter(({ endpoint }) => this.#options.view.networks.get(endpoint.networkId)?.driver === 'overlay')
      .flatMap(({ endpoint }) =>
        endpoint[family] === '' ? [] : { address: endpoint[family], gateway: endpoint[gatewayKey] },
      );
  }

  #release(containerId: string): void {
    const tables = this.#watched.get(containerId)?.tables;
    for (const table of tables?.values() ?? []) table[Symbol.dispose]();
    tables?.clear();
    this.#watched.delete(containerId);
  }

  async #install({ sandbox, tables }: Watched, family: Family): Promise<void> {
    // Skip the installation for a while after the kernel lacked a feature. `Math.abs` covers a wall clock that was set back.
    if (Math.abs(this.#options.clock.now() - this.#failedAtMs) < installRetryMs) return;
    let table: FlowTable | undefined;
    try {
      table = new FlowTable(sandbox.path, family);
      await table.install(this.#overlayAddresses(sandbox, family), devicesOf(sandbox));
      tables.set(family, table);
    } catch (error) {
      table?.[Symbol.dispose]();
      const missing = table && missingKernelFeature(error);
      // Back off if the kernel lacks a feature, because each attempt makes the kernel run modprobe.
      if (missing !== undefined) this.#failedAtMs = this.#options.clock.now();
      if (this.#warning === '') this.#options.log.warn({ err: error, missing }, 'cannot record flows');
      this.#warning = missing ?? `container ${sandbox.request.containerName}: ${toAppError(error).message}`;
    }
  }

  async #read(watched: Watched, names: FlowNames, last: boolean): Promise<void> {
    for (const [family, table] of watched.tables) {
      const result = await table.read(last).catch(() => undefined);
      this.#dropped += result?.dropped ?? 1;
      for (const { side, key, counts, isHalfOpen, keepsSource } of result?.flows ?? []) {
        const current = names.name(watched, side, key, { keepsSource });
        const otherEnd = side === 'outbound' ? 'destination' : 'source';
        const named = current?.[otherEnd].nodeId === '' ? (this.#lastNamed.get(key) ?? current) : current;
        if (named === undefined) continue;
        // Leave out the probes with which the agents test published ports.
        const mayBeProbe = named.source.kind === 'node' && named.via === 'published';
        if (mayBeProbe && (isHalfOpen || (isRefused(counts) && this.#mayBeIdle(watched, named.port)))) continue;
        if (named[otherEnd].nodeId !== '') this.#lastNamed.set(key, named);
        // Conntrack never sees a reply to a copy, because an answer does not come from the group's address.
        this.#totals.addFlow({ ...named, ...counts, ...(isCopy(named) && { unanswered: 0 }) });
      }
      if (result !== undefined) continue;
      // Forget a table that cannot be read, because a container with CAP_NET_ADMIN can flush it. The next `sync` installs it again.
      table[Symbol.dispose]();
      watched.tables.delete(family);
    }
  }

  /** Whether a container may open a published port only on demand. The other nodes cannot know that, and probe it all the same. */
  #mayBeIdle({ sandbox: { request, serving } }: Watched, port: number): boolean {
    const { view, listenerHistory } = this.#options;
    const ports = view.published.find(({ serviceId }) => serviceId === serving)?.ports ?? [];
    const tcp = ports.filter(({ protocol }) => protocol === 'TCP');
    return isInRange(tcp, port) && listenerHistory?.lastingOf(request.containerId).has(port) !== true;
  }
}

const isRefused = ({ connections, refused }: FlowCounts): boolean => refused > 0 && refused >= connections;
const devicesOf = ({ endpoints }: SandboxRecord): string[] => endpoints.map(({ endpoint }) => endpoint.device);

function familiesOf({ endpoints }: SandboxRecord): Family[] {
  return (['ipv4', 'ipv6'] as const).filter((family) => endpoints.some((record) => innerOf(record)[family] !== ''));
}

/** Removes the flow-counting nftables tables from all running containers. */
export async function removeFlowTables({ sandboxes }: NetworkView): Promise<void> {
  const remove = async (path: string, family: Family): Promise<void> => {
    using table = new FlowTable(path, family);
    await table.remove();
  };
  // Ignore failures, because a container may stop while its table is being removed.
  await Promise.allSettled(
    [...sandboxes.values()].flatMap((sandbox) => familiesOf(sandbox).map((family) => remove(sandbox.path, family))),
  );
}
