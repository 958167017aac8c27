import type { Clock, Notifier } from '../../proto/base/index.ts';
import type { Netlink } from '../host/index.ts';
import type { Firewall } from './firewall.ts';
import type { NamespaceReconciler } from './namespace-reconciler.ts';
import type { NetworkModel } from './model.ts';
import type { Networks } from './networks.ts';
import type { Overlays } from './overlays.ts';
import type { PathMonitor } from './path-monitor.ts';
import type { WireguardReconciler } from './wireguard/reconciler.ts';

/** What exists before any component. */
export interface BaseContext {
  readonly model: NetworkModel;
  /** A socket in the host's namespace. */
  readonly hostNetlink: Netlink;
  readonly runDirectory: string;
  /** The directory of the namespace files. */
  readonly namespaces: string;
  /** Reports the name of a container's bridge port that is missing from the kernel. */
  readonly lostPorts: Notifier<string>;
  readonly clock: Clock;
  readonly report: (message: string, details: object) => void;
}

/** The components that containers and diagnostics use. */
export interface Context extends BaseContext {
  readonly networks: Networks;
  readonly overlays: Overlays;
  readonly wireguard: WireguardReconciler;
  readonly paths: PathMonitor;
  readonly firewall: Firewall;
  /** Reconciles the host's own namespace. */
  readonly host: NamespaceReconciler;
}
