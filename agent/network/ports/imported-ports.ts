import { closeSync } from 'node:fs';
import type { Reconciler } from '../../../proto/base/index.ts';
import type { PublishedService } from '../../../proto/gen/tallship/v1/PublishedService.ts';
import { expandPorts } from '../../../proto/model/network/port-range.ts';
import { importedStacks, KernelError, openSocket } from '../../host/index.ts';
import type { BaseContext } from '../base-context.ts';
import type { NetworkModel } from '../model.ts';
import { startReconciler } from '../start-reconciler.ts';

const retryMs = 2000;

/** The routing mesh's TCP ports of the services that the stacks own. */
export function portsOfStacks(
  { published, states }: Pick<NetworkModel, 'published' | 'states'>,
  stacks: readonly string[],
): { address: string; port: number }[] {
  // A leader of format version 5 names a service's stack only in the states of the service's networks.
  const ownerOf = ({ stack, serviceId }: PublishedService): string | undefined =>
    stack ?? [...states.values()].map(({ services }) => services.get(serviceId)?.stack).find(Boolean);
  return stacks
    .flatMap((stack) => published.filter((service) => ownerOf(service) === stack))
    .flatMap(({ ports }) => expandPorts(ports.filter(({ protocol }) => protocol === 'TCP')))
    .map(({ hostIp, publishedPort: port }) => ({ address: hostIp || '0.0.0.0', port }));
}

/**
 * Binds the routing mesh's TCP ports of the stacks that were imported from this host's Docker. Docker could otherwise start the old
 * containers on those ports, and they would get the visitors whenever the stack has no ready task. The sockets do not listen, so such
 * connections are refused.
 */
export class ImportedPorts {
  readonly #context: BaseContext;
  readonly #reconciler: Reconciler;
  /** By address and port. */
  readonly #descriptors = new Map<string, number>();

  constructor(context: BaseContext) {
    this.#context = context;
    this.#reconciler = startReconciler(context, 'failed to reserve the ports of imported stacks', {
      inputs: [context.model.changes.published],
      reconcile: async () => this.#holdPortsOf(importedStacks()),
    });
  }

  async stop(): Promise<void> {
    await this.#reconciler.stop();
    this.#holdPortsOf([]);
  }

  /** Returns when to try again, if another program has one of the ports. */
  #holdPortsOf(stacks: readonly string[]): number | undefined {
    const ports = portsOfStacks(this.#context.model, stacks);
    const wanted = new Map(ports.map((target) => [`${target.address} ${target.port}`, target]));
    for (const [key, descriptor] of this.#descriptors) {
      if (wanted.has(key)) continue;
      closeSync(descriptor);
      this.#descriptors.delete(key);
    }
    let isTaken = false;
    for (const [key, target] of wanted) {
      if (this.#descriptors.has(key)) continue;
      try {
        this.#descriptors.set(key, openSocket({ ...target, protocol: 'tcp', isExclusive: true }).descriptor);
      } catch (error) {
        // A port on another node's address cannot be bound here, by Docker either.
        if (!(error instanceof KernelError && ['EADDRINUSE', 'EADDRNOTAVAIL'].includes(error.errno))) throw error;
        isTaken ||= error.errno === 'EADDRINUSE';
      }
    }
    return isTaken ? retryMs : undefined;
  }
}
