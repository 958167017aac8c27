import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { openSocket, runOrThrow } from '../host/index.ts';
import type { BoundSocket, SocketOptions } from '../host/index.ts';
import type { Context } from './context.ts';
import { gatewayEndpointOf } from './host-plan.ts';
import { providesGateway } from './records.ts';
import { relayTcp, relayUdp } from './relay.ts';
import type { Relay } from './relay.ts';

interface Target {
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
}

interface Fallback {
  readonly namespace: string;
  readonly ipv4: string;
  readonly ipv6: string;
  readonly targets: readonly Target[];
}

/** Above the ephemeral range, and the same after an agent restart, so that tracked UDP flows find the new relay. */
const firstRelayPort = 64_000;
const targetsMax = 128;
export const isRelayPort = (port: number): boolean => firstRelayPort <= port && port < firstRelayPort + targetsMax;
const table = 'ip6 tallship-fallback';

/**
 * Serves IPv6 clients of a published port whose program listens on IPv4 only. The kernel decides for each new flow, inside the container:
 * if an IPv6 socket is listening, it gets the flow with the client's address. Otherwise a relay passes it to the container's IPv4 address.
 */
export class Ipv6Fallback implements Disposable {
  readonly #context: Context;
  readonly #active = new Map<string, { readonly key: string; readonly relays: Relay[] }>();
  readonly #lock = new KeyedLock();
  #closed = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Failures are only logged: the port still works for IPv4, and for programs that listen on IPv6. */
  async sync(containerId: string): Promise<void> {
    await this.#lock
      .run(containerId, () => this.#syncNow(containerId))
      .catch((error: unknown) =>
        this.#context.report('failed to set up the IPv6-to-IPv4 relay for published ports', {
          container: containerId,
          error,
        }),
      );
  }

  async syncAll(): Promise<void> {
    await Promise.all(this.#context.model.sandboxes.keys().map((id) => this.sync(id)));
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    for (const containerId of this.#active.keys()) this.#release(containerId);
  }

  async #syncNow(containerId: string): Promise<void> {
    const desired = this.#desired(containerId);
    const key = JSON.stringify(desired);
    if (this.#active.get(containerId)?.key === key) return;
    // Leftover rules are harmless: they redirect from one closed port to another.
    this.#release(containerId);
    if (desired === undefined || this.#closed) return;
    const { namespace, ipv4, ipv6, targets } = desired;
    const relays: Relay[] = [];
    this.#active.set(containerId, { key, relays });
    let relayPort = firstRelayPort;
    const isTarget = (wanted: number): boolean => targets.some(({ port }) => port === wanted);
    const rules = targets.slice(0, targetsMax).map(({ protocol, port }) => {
      while (isTarget(relayPort)) relayPort++;
      const socket = bindOrAnyPort({
        namespace,
        protocol,
        address: ipv6,
        port: relayPort++,
        listens: protocol === 'tcp',
      });
      relays.push((protocol === 'tcp' ? relayTcp : relayUdp)(socket.descriptor, { address: () => ipv4, port }));
      return `ip6 daddr ${ipv6} ${protocol} dport ${port} dnat to [${ipv6}]:${socket.port}`;
    });
    await runOrThrow('nft', ['-f', '-'], { networkNamespace: namespace, input: ruleset(rules), timeoutMs: 60_000 });
  }

  #desired(containerId: string): Fallback | undefined {
    const { model } = this.#context;
    const sandbox = model.sandboxes.get(containerId);
    if (sandbox?.request.mode !== 'networks') return undefined;
    const mesh = model.published.find(({ serviceId }) => serviceId === sandbox.serving)?.ports ?? [];
    const targets = [
      ...sandbox.ports,
      ...mesh.map(({ protocol, targetPort, hostIp }) => ({
        protocol: protocol.toLowerCase(),
        containerPort: targetPort,
        hostIp,
      })),
    ].flatMap(({ protocol, containerPort: port, hostIp }): Target[] =>
      (protocol === 'tcp' || protocol === 'udp') && !hostIp.includes('.') ? [{ protocol, port }] : [],
    );
    if (targets.length === 0) return undefined;
    const { ipv4, ipv6 } = gatewayEndpointOf(
      sandbox,
      new Set(
        model.networks
          .values()
          .filter(providesGateway)
          .map(({ id }) => id),
      ),
    );
    return ipv4 === '' || ipv6 === '' ? undefined : { namespace: sandbox.path, ipv4, ipv6, targets };
  }

  #release(containerId: string): void {
    for (const relay of this.#active.get(containerId)?.relays ?? []) relay.close();
    this.#active.delete(containerId);
  }
}

function bindOrAnyPort(options: SocketOptions): BoundSocket {
  try {
    return openSocket(options);
  } catch {
    return openSocket({ ...options, port: 0 });
  }
}

/** `socket transparent` matches only if a socket exists. The priority lets the container's own DNAT rules go first. */
function ruleset(rules: readonly string[]): string {
  return `add table ${table}
    flush table ${table}
    table ${table} {
      chain prerouting {
        type nat hook prerouting priority 50
        socket transparent 0 accept
        socket transparent 1 accept
        ${rules.join('\n')}
      }
    }\n`;
}
