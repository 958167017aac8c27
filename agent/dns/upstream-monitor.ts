import { readFileSync } from 'node:fs';
import type { Clock } from '../../proto/base/index.ts';
import { isNamespace } from '../host/index.ts';
import type { ForwardServer, NameServerOptions } from '../network/index.ts';
import { testUpstream } from './diagnostics.ts';

/** DNS servers answer this name themselves (RFC 6761), so a domain that is slow or broken does not affect the test. */
const testName = 'localhost';
/** The servers are tested once lookups have failed for this long without a success. */
const failingMs = 15_000;
/** How long a container counts as affected after its last failed lookup. */
const affectedMs = 15 * 60_000;
/**
 * How long an outage is kept after its last failed lookup. An outage of the host's servers outlasts the pause of a daily job, so that its
 * acknowledgement does too. A container's own servers can be tested only while the container exists.
 */
const keptMs = { ofHost: 25 * 3600_000, ofContainer: 90_000 } as const;
const stub = { address: '127.0.0.53', serversFile: '/run/systemd/resolve/resolv.conf' };
/** The names whose lookups say nothing about the servers: a service that has yet to start, and names that a stub may answer itself. */
const localName = /^[^.]*$|^tasks\.[^.]*$|\.arpa$/i;

type Client = Pick<NameServerOptions, 'containerId' | 'namespace' | 'forwardTo'>;

interface Outage {
  readonly firstAtMs: number;
  /** The last failed lookup. */
  last: { readonly client: Client; readonly atMs: number };
  /** When each container's lookup last failed. */
  readonly failedAtMs: Map<string, number>;
  /** The servers that were tested, once none of them has answered. */
  silent?: string[];
  test?: Promise<void> | undefined;
}

export interface SilentServers {
  readonly addresses: string[];
  /** The containers whose lookups have failed recently. */
  readonly containerIds: string[];
}

/** Finds the lists of upstream DNS servers of which none answers. A server is tested only after containers' lookups have failed. */
export class UpstreamMonitor {
  readonly #clock: Clock;
  readonly #outages = new Map<string, Outage>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  noteAnswer(servers: readonly ForwardServer[], name: string): void {
    if (this.#outages.size > 0 && !localName.test(name)) this.#outages.delete(keyOf(servers));
  }

  /** Records a lookup that no server has answered, or only with an error such as SERVFAIL. */
  noteFailure(client: Client, name: string): void {
    if (localName.test(name)) return;
    const [key, atMs] = [keyOf(client.forwardTo()), this.#clock.now()];
    const last = { client, atMs };
    const outage = this.#outages.get(key) ?? { firstAtMs: atMs, last, failedAtMs: new Map<string, number>() };
    outage.last = last;
    outage.failedAtMs.set(client.containerId, atMs);
    this.#outages.set(key, outage);
  }

  /** Starts the tests that are due, and returns the latest result without waiting for them. */
  next(): SilentServers[] {
    const nowMs = this.#clock.now();
    for (const [key, outage] of this.#outages) {
      const { client, atMs } = outage.last;
      const servers = client.forwardTo();
      const isOld = nowMs - atMs > (servers.some(({ inside }) => inside) ? keptMs.ofContainer : keptMs.ofHost);
      for (const [id, failedMs] of outage.failedAtMs) if (nowMs - failedMs > affectedMs) outage.failedAtMs.delete(id);
      if (isOld || keyOf(servers) !== key) this.#outages.delete(key);
      else if (atMs - outage.firstAtMs >= failingMs) outage.test ??= this.#test(key, outage, servers);
    }
    return [...this.#outages.values()].flatMap(({ silent, failedAtMs }) =>
      silent === undefined ? [] : { addresses: silent, containerIds: [...failedAtMs.keys()] },
    );
  }

  /** Resolves when the tests that `next` has started have ended. */
  async settled(): Promise<void> {
    for (const { test } of Array.from(this.#outages.values())) await test;
  }

  async #test(key: string, outage: Outage, servers: readonly ForwardServer[]): Promise<void> {
    const { namespace } = outage.last.client;
    const test = (all: readonly ForwardServer[]): ReturnType<typeof testUpstream>[] =>
      all.map((server) => testUpstream(namespace, server, testName, this.#clock));
    const tested = await Promise.all([servers, serversBehindStub(servers)].map((all) => Promise.all(test(all))));
    const silent = tested.find((all) => all.length > 0 && all.every(({ status }) => status === undefined));
    outage.test = undefined;
    // No server answers through the namespace of a container that has stopped, so such a test proves nothing.
    if (silent !== undefined && servers.some(({ inside }) => inside) && !isNamespace(namespace)) return;
    if (silent !== undefined) outage.silent = silent.map(({ address }) => address);
    else if (this.#outages.get(key) === outage) this.#outages.delete(key);
  }
}

/** The servers that systemd-resolved asks, if `servers` is its stub. The stub answers a test itself, even if they are dead. */
export function serversBehindStub(servers: readonly ForwardServer[]): ForwardServer[] {
  if (keyOf(servers) !== keyOf([{ address: stub.address, inside: false }])) return [];
  try {
    const lines = readFileSync(stub.serversFile, 'utf8').matchAll(/^nameserver (\S+)/gm);
    return Array.from(lines, ([, address = '']) => ({ address, inside: false }));
  } catch {
    // Another program listens on the stub's address.
    return [];
  }
}

function keyOf(servers: readonly ForwardServer[]): string {
  return servers.map(({ address, inside }) => `${address}/${inside}`).join();
}
