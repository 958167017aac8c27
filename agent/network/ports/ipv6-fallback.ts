import type { Input, Reconciler } from '../../../proto/base/index.ts';
import { countOf, hasTarget, numbersOf, portMax, type PortRange } from '../../../proto/model/network/port-range.ts';
import { Netlink, openSocket, type BoundSocket, type SocketOptions } from '../../host/index.ts';
import type { BaseContext } from '../base-context.ts';
import { innerAddress } from '../gateway/addresses.ts';
import { attempted, startReconciler, whenChanged } from '../start-reconciler.ts';
import { bindingRanges } from './binding-ranges.ts';
import { fallbackRequests, type RelayedPort } from './fallback-rules.ts';
import { relayTcp, relayUdp, type Relay } from './relay.ts';

type Target = Omit<RelayedPort, 'relayPort'>;

interface Fallback {
  readonly namespace: string;
  readonly ipv4: string;
  readonly ipv6: string;
  readonly ranges: readonly PortRange[];
}

/**
 * The first port that the IPv6 relays listen on. The ports lie above the ephemeral range and stay the same after an agent restart, so that
 * UDP flows in conntrack find the new relay.
 */
const firstRelayPort = 64_000;
const targetsMax = 128;

/**
 * Serves IPv6 clients of a published port whose program listens on IPv4 only. The kernel decides for each new flow, inside the container:
 * if an IPv6 socket is listening, it gets the flow with the client's address. Otherwise a relay passes it to the container's IPv4 address.
 */
export class Ipv6Fallback {
  readonly #context: BaseContext;
  readonly #containerId: string;
  readonly #reconciler: Reconciler;
  readonly #relays: Relay[] = [];

  constructor(context: BaseContext, containerId: string, recordChanges: Input) {
    this.#context = context;
    this.#containerId = containerId;
    this.#reconciler = startReconciler(context, 'failed to set up the IPv6-to-IPv4 relay for published ports', {
      inputs: [whenChanged([recordChanges, context.model.changes.published], () => this.#desired())],
      reconcile: () => this.#reconcile(),
      // Back off to a long interval, because every attempt fails on a kernel without nft_socket.
      backoff: { firstMs: 500, maxMs: 300_000 },
    });
  }

  async attempted(): Promise<void> {
    await attempted(this.#reconciler.applied());
  }

  stop(): void {
    void this.#reconciler.stop();
    this.#closeRelays();
  }

  async #reconcile(): Promise<void> {
    // Close the old relays. Their rules may stay behind, which is harmless because they redirect from one closed port to another.
    this.#closeRelays();
    const desired = this.#desired();
    if (desired === undefined) return;
    const { namespace, ipv4, ipv6, ranges } = desired;
    const relayPorts = freePorts(ranges);
    const relayed = relayedTargets(ranges).map(({ protocol, port }) => {
      const socket = bindOrAnyPort({
        namespace,
        protocol,
        address: ipv6,
        port: relayPorts.next().value ?? 0,
        listens: protocol === 'tcp',
      });
      const target = { address: () => ipv4, port, clock: this.#context.clock };
      this.#relays.push((protocol === 'tcp' ? relayTcp : relayUdp)(socket.descriptor, target));
      return { protocol, port, relayPort: socket.port };
    });
    using netlink = Netlink.open(namespace, 'netfilter');
    await netlink.transact(fallbackRequests(ipv6, relayed));
  }

  #desired(): Fallback | undefined {
    const { model } = this.#context;
    const sandbox = model.sandboxes.get(this.#containerId);
    if (sandbox === undefined) return undefined;
    const { ports = [], retained } = model.published.find(({ serviceId }) => serviceId === sandbox.serving) ?? {};
    const old = retained?.groups.find(({ containerIds }) => containerIds.includes(this.#containerId));
    const mesh = old?.ports ?? ports;
    const ranges = [...bindingRanges(sandbox.ports), ...mesh].filter(
      ({ protocol, hostIp }) => protocol !== 'sctp' && !hostIp.includes('.'),
    );
    if (ranges.length === 0) return undefined;
    const { ipv4, ipv6 } = model.gatewayAddresses(this.#containerId);
    return ipv4 === '' || ipv6 === ''
      ? undefined
      : { namespace: sandbox.path, ipv4, ipv6: innerAddress(sandbox.endpoints, ipv6), ranges };
  }

  #closeRelays(): void {
    for (const relay of this.#relays.splice(0)) relay.close();
  }
}

/** The container ports that get a relay. If there are too many, the shortest ranges come first, so that a long one takes only what is left. */
export function relayedTargets(ranges: readonly PortRange[]): Target[] {
  const total = ranges.reduce((sum, range) => sum + countOf(range), 0);
  return (total > targetsMax ? ranges.toSorted((a, b) => countOf(a) - countOf(b)) : ranges)
    .flatMap((range) => {
      const protocol = range.protocol.toLowerCase() === 'tcp' ? 'tcp' : 'udp';
      return numbersOf(range, 'targetPort', targetsMax).map((port): Target => ({ protocol, port }));
    })
    .slice(0, targetsMax);
}

/** The ports for relays, from `firstRelayPort` up and then down. They avoid the published ports, which the container's program may bind. */
export function* freePorts(ranges: readonly PortRange[]): Generator<number, undefined> {
  const isFree = (port: number): boolean => !ranges.some((range) => hasTarget(range, port));
  for (let port = firstRelayPort; port <= portMax; port++) if (isFree(port)) yield port;
  for (let port = firstRelayPort - 1; port > 0; port--) if (isFree(port)) yield port;
}

function bindOrAnyPort(options: SocketOptions): BoundSocket {
  try {
    return openSocket(options);
  } catch {
    return openSocket({ ...options, port: 0 });
  }
}
