import type { Netlink } from '../host/index.ts';
import type { Firewall } from './firewall.ts';
import type { HostPorts } from './host-ports.ts';
import type { NamespaceReconciler } from './namespace-reconciler.ts';
import type { NetworkModel } from './model.ts';
import type { Networks } from './networks.ts';
import type { Overlays } from './overlays.ts';
import type { PathMonitor } from './path-monitor.ts';
import type { EndpointAllocator } from './endpoint-allocator.ts';
import type { NameServers } from './types.ts';
import type { ResolverSettings } from './resolver-files.ts';
import type { WireguardReconciler } from './wireguard/reconciler.ts';

/** What the parts of the host's network share. */
export interface Context {
  readonly model: NetworkModel;
  readonly networks: Networks;
  readonly places: EndpointAllocator;
  readonly overlays: Overlays;
  readonly wireguard: WireguardReconciler;
  readonly paths: PathMonitor;
  readonly hostPorts: HostPorts;
  readonly firewall: Firewall;
  /** Keeps the host's own namespace. */
  readonly host: NamespaceReconciler;
  readonly home: Netlink;
  readonly nameServers: NameServers;
  /** For containers that set nothing else; what is empty here too is the host's. */
  readonly dns: ResolverSettings;
  /** Folder of the containers' namespace files. */
  readonly namespaces: string;
  readonly report: (message: string, details: object) => void;
}
