import type { WorkerNodeOptions } from '../../../agent/worker-node.ts';
import type { NetworkState } from '../../../proto/gen/tallship/v1/NetworkState.ts';
import type { Network } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { KeyedLock } from '../machine/modules/keyed-lock.ts';
import { requireProcess } from '../machine/process.ts';

const programMsMax = 300;

type HostNetwork = WorkerNodeOptions['network'];

/** The network state of a host's kernel. It outlives the agent, but not a reboot. */
export class FakeKernel implements HostNetwork {
  readonly networks = new Map<string, NetworkState>();
  /** Networks that were programmed during the current session. */
  upToDate = new Set<string>();
  /** The interfaces that the host lacks. A network with one of them as its parent cannot be programmed. */
  readonly absentInterfaces = new Set<string>();
  /** As in the real network, the changes of one network are serialized. */
  readonly #lock = new KeyedLock();

  clusterNetworks(): readonly string[] {
    return [...this.networks.keys()];
  }

  async applyNetwork({ spec }: Network, state: NetworkState): Promise<void> {
    const { upToDate } = this;
    await this.#lock.run(state.networkId, () => program('program a network', programMsMax));
    const { parent = '' } = spec.driverOptions;
    if (this.absentInterfaces.has(parent))
      throw new AppError('notFound', `parent interface ${parent} does not exist on this host`);
    const known = state.incremental ? this.networks.get(state.networkId) : undefined;
    const merge = <T extends { id: string }>(old: readonly T[] | undefined, removed: string[], changed: T[]): T[] => {
      const replaced = new Set([...removed, ...changed.map(({ id }) => id)]);
      return [...(old ?? []).filter(({ id }) => !replaced.has(id)), ...changed];
    };
    const endpoints = merge(known?.endpoints, state.removedEndpointIds, state.endpoints);
    const services = merge(known?.services, state.removedServiceIds, state.services);
    this.networks.set(state.networkId, { ...state, endpoints, services });
    upToDate.add(state.networkId);
  }

  async removeNetwork(networkId: string): Promise<void> {
    await this.#lock.run(networkId, () => program('remove a network', 10));
    this.networks.delete(networkId);
  }

  applyNodes(): Promise<void> {
    return program(undefined, 10);
  }

  applyPublished(): Promise<void> {
    return program(undefined, programMsMax);
  }

  serve(_containerId: string, serviceId: string | undefined): Promise<void> {
    return program(serviceId === undefined ? 'unpublish' : 'publish', 10);
  }
}

function program(effect: string | undefined, durationMsMax: number): Promise<void> {
  const process = requireProcess();
  return process.perform(effect, () => process.machine.world.between(0, durationMsMax));
}
