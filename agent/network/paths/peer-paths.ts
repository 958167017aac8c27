import { statSync } from 'node:fs';
import type { NodeAddress } from '../../../proto/gen/tallship/v1/NodeAddress.ts';
import type { TracerRequest } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { EchoProbe, VxlanProbe, echoPacket, notePathMtu, pathMtu, sendEchoes } from '../../host/index.ts';
import type { VxlanSource, VxlanTarget } from '../../host/index.ts';
import { encryptsAll, ingressVni, vxlanPortOf } from '../namespaces/host-plan.ts';
import type { NetworkModel } from '../model.ts';
import type { PeerPath } from './path-meter.ts';
import { unfragmentedMtu } from '../wireguard/addressing.ts';
import type { TunnelState } from '../wireguard/plan.ts';
import type { WireguardReconciler } from '../wireguard/reconciler.ts';

interface EncryptedTunnel extends TunnelState {
  readonly namespace: string;
}

/** Sends probes to other nodes: ARP over clear VXLAN, and ICMP inside WireGuard, where no host firewall applies. */
export class PeerPaths implements Disposable {
  readonly #wireguard: WireguardReconciler;
  readonly #model: NetworkModel;
  #source: VxlanSource | undefined;
  #probe: VxlanProbe | undefined;
  /** The echo probe in the WireGuard namespace. `inode` identifies that namespace, which can be replaced under the same path. */
  #echoes: { readonly probe: EchoProbe; readonly inode: number } | undefined;

  constructor(model: NetworkModel, wireguard: WireguardReconciler) {
    this.#model = model;
    this.#wireguard = wireguard;
  }

  /** All paths, ordered by node number and starting after this node. */
  list(): PeerPath[] {
    const cluster = this.#model.cluster();
    const { self, peers } = cluster;
    const interfaceMtu = this.#model.uplinks.dataPathMtu ?? cluster.underlayMtu;
    const source = self && {
      vtep: cluster.localVtep || self.network.vtepAddress,
      port: vxlanPortOf(self),
      vni: ingressVni,
      mac: self.network.ingressMac,
    };
    if (JSON.stringify(source) !== JSON.stringify(this.#source)) this[Symbol.dispose]();
    this.#source = source;
    if (self === undefined || source === undefined) return [];
    const tunnel = this.#tunnel();
    this.#followNamespace(tunnel?.namespace);
    const inside = new Map(tunnel?.peers.map(({ nodeId, tunnelAddress }) => [nodeId, tunnelAddress]));
    const distance = ({ network }: NodeAddress): number => (network.number - self.network.number) & 0xffff;
    return peers
      .filter(({ network }) => network.vtepAddress !== '' && network.ingressIpv4 !== '')
      .toSorted((a, b) => distance(a) - distance(b))
      .flatMap((peer) => {
        const address = inside.get(peer.nodeId);
        return [
          ...(encryptsAll(cluster) ? [] : [this.#clearPath(peer, source, interfaceMtu)]),
          ...(tunnel === undefined || address === undefined
            ? []
            : [this.#encryptedPath(peer, source, tunnel, address)]),
        ];
      });
  }

  /** Sends ICMP echo requests marked with `token` to a peer, so that packet captures on both nodes can count them. */
  async sendTracers({ nodeId, encrypted, token, count }: TracerRequest): Promise<void> {
    const { self, peers } = this.#model.cluster();
    const peer = peers.find((each) => each.nodeId === nodeId);
    const tunnel = this.#tunnel();
    const address = tunnel?.peers.find((each) => each.nodeId === nodeId)?.tunnelAddress;
    const burst = { count, waitMs: 500 };
    if (encrypted && tunnel !== undefined && peer !== undefined && address !== undefined) {
      const { received } = await sendEchoes(address, { ...burst, id: token, namespace: tunnel.namespace });
      // If no reply came, test the WireGuard port with empty datagrams, which WireGuard ignores. Without a session, WireGuard itself sends
      // a packet only every five seconds.
      if (received === 0) await this.#open().sendEmpty(peer.network.vtepAddress, tunnel.port, { ...burst, count: 5 });
    } else if (!encrypted && !encryptsAll(this.#model.cluster()) && self !== undefined && peer !== undefined) {
      const packet = echoPacket(self.network.ingressIpv4, peer.network.ingressIpv4, token);
      await this.#open().sendOneWay(targetOf(peer), packet, burst);
    } else {
      throw new AppError('notFound', `this node has no ${encrypted ? 'encrypted' : 'clear'} path to node ${nodeId}`);
    }
  }

  #clearPath(peer: NodeAddress, source: VxlanSource, interfaceMtu: number): PeerPath {
    const { nodeId } = peer;
    const target = targetOf(peer);
    const { vtep } = target;
    return {
      key: [nodeId, vtep, target.ipv4, source.vtep, source.port, interfaceMtu].join(),
      nodeId,
      vtep,
      encrypted: false,
      interfaceMtu,
      send: (burst) => this.#open().send(target, burst),
      kernelMtu: () => pathMtu(vtep),
      lowerKernelMtu: (mtu) => notePathMtu(source.vtep, vtep, mtu),
    };
  }

  #encryptedPath(peer: NodeAddress, source: VxlanSource, tunnel: EncryptedTunnel, address: string): PeerPath {
    const { nodeId, network, dataPathMtu = Infinity } = peer;
    const { namespace, tunnelAddress, mtu: interfaceMtu } = tunnel;
    const isTooSmall = unfragmentedMtu(dataPathMtu, network.vtepAddress) < interfaceMtu;
    return {
      key: [nodeId, network.vtepAddress, address, tunnelAddress, interfaceMtu, dataPathMtu].join(),
      nodeId,
      vtep: network.vtepAddress,
      encrypted: true,
      interfaceMtu,
      send: (burst) => {
        // WireGuard's packets reach such a peer only in fragments, and a switch on the way reports no MTU. Each probe of a size renews this.
        if (isTooSmall && burst.bytes !== undefined) notePathMtu(source.vtep, network.vtepAddress, dataPathMtu);
        return this.#echoes?.probe.send(address, burst) ?? sendEchoes(address, { ...burst, namespace });
      },
      kernelMtu: () => pathMtu(address, namespace),
      lowerKernelMtu: (mtu) => notePathMtu(tunnelAddress, address, mtu, namespace),
    };
  }

  /** Keeps the probes' socket in the current WireGuard namespace. */
  #followNamespace(namespace: string | undefined): void {
    const inode = namespace === undefined ? undefined : statSync(namespace, { throwIfNoEntry: false })?.ino;
    if (inode === this.#echoes?.inode) return;
    this.#echoes?.probe[Symbol.dispose]();
    this.#echoes = undefined;
    if (namespace === undefined || inode === undefined) return;
    try {
      this.#echoes = { probe: new EchoProbe(namespace), inode };
    } catch {
      // Ignore a failure to open the shared socket. Each probe then opens its own socket until the next call, and `PathMeter` handles any
      // failure of those.
    }
  }

  /** Runs `bind` without the probes' UDP socket in its way, because that socket's port may be in a range that a container publishes. */
  yieldPort<T>(bind: () => T): T {
    return this.#probe === undefined ? bind() : this.#probe.yieldPort(bind);
  }

  #tunnel(): EncryptedTunnel | undefined {
    const { tunnel, namespace } = this.#wireguard;
    return tunnel === undefined || namespace === undefined ? undefined : { ...tunnel, namespace };
  }

  #open(): VxlanProbe {
    if (this.#source === undefined) throw new AppError('failedPrecondition', 'this node has no data path');
    return (this.#probe ??= new VxlanProbe(this.#source));
  }

  [Symbol.dispose](): void {
    this.#probe?.[Symbol.dispose]();
    this.#probe = this.#source = undefined;
    this.#followNamespace(undefined);
  }
}

function targetOf({ network }: NodeAddress): VxlanTarget {
  return { vtep: network.vtepAddress, mac: network.ingressMac, ipv4: network.ingressIpv4 };
}
