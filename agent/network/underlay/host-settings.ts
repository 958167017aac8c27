import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Notifier, type Reconciler } from '../../../proto/base/index.ts';
import type { BaseContext } from '../base-context.ts';
import { configureBridgePorts } from '../containers/endpoints.ts';
import { uplinkPortOf } from '../gateway/addresses.ts';
import { ingressDevice } from '../namespaces/host-plan.ts';
import { families, type Family } from '../ip.ts';
import { attempted, startReconciler, whenChanged } from '../start-reconciler.ts';
import { isBridge, isRouted } from '../records.ts';
import { bridgeCallsIptables, enableForwarding, isForwardingDisabled, tuneGatewayBridge } from './sysctl.ts';

/**
 * Reconciles the host's sysctls and the settings that depend on them. If the agent has to enable IP forwarding, it restricts forwarding to
 * container traffic. Marker files record across agent restarts which address families that applies to. Like the sysctls, the markers do not
 * survive a reboot.
 */
export class HostSettings {
  /** Reports changes of `restricted`. */
  readonly restrictions = new Notifier();
  readonly #context: BaseContext;
  readonly #reads = new Notifier();
  readonly #forwarding: Reconciler;
  readonly #bridgePorts: Reconciler;

  constructor(context: BaseContext, firewallApplied: () => Promise<void>) {
    this.#context = context;
    this.#forwarding = startReconciler(context, 'failed to enable IP forwarding', {
      inputs: [this.#reads],
      reconcile: (signal) => this.#enableForwarding(firewallApplied, signal),
    });
    // Reconfigure the bridge ports whenever bridge-nf-call-iptables changes, because turning it off would otherwise connect containers that
    // must be isolated.
    this.#bridgePorts = startReconciler(
      context,
      'failed to reconfigure bridge ports; container isolation may not be enforced',
      { inputs: [whenChanged([this.#reads], bridgeCallsIptables)], reconcile: () => configureBridgePorts(context) },
    );
  }

  /** Families whose FORWARD policy must be DROP. */
  restricted(): Family[] {
    return families.filter((family) => existsSync(this.#marker(family)));
  }

  /** Sets the sysctls of the agent's interfaces. It is called after every read of the host's namespace, which may have new interfaces. */
  onRead(): void {
    const { model, report } = this.#context;
    this.#reads.notify();
    const bridges = [...model.networks.values()].filter(isBridge);
    try {
      const uplinks = [...model.networks.values()].filter(isRouted).map(uplinkPortOf);
      for (const device of [ingressDevice, ...uplinks, ...bridges.map((network) => network.device)])
        tuneGatewayBridge(device);
    } catch (error) {
      report('failed to set bridge sysctls', { error });
    }
  }

  async attempted(): Promise<void> {
    await attempted(this.#forwarding.applied());
  }

  stop(): void {
    void this.#forwarding.stop();
    void this.#bridgePorts.stop();
  }

  /** Enables IP forwarding where it is off. The firewall is applied first, so that the host is never an open router. */
  async #enableForwarding(firewallApplied: () => Promise<void>, signal: AbortSignal): Promise<void> {
    const disabled = families.filter(isForwardingDisabled);
    if (disabled.length === 0) return;
    for (const family of disabled) writeFileSync(this.#marker(family), '');
    this.restrictions.notify();
    await firewallApplied();
    signal.throwIfAborted();
    for (const family of disabled) enableForwarding(family);
  }

  #marker(family: Family): string {
    return join(this.#context.runDirectory, `enabled-${family}-forwarding`);
  }
}
