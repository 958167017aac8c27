import type { RenewalPort } from '../../../agent/worker/index.ts';
import { untilAborted } from '../../../proto/base/index.ts';
import type { LeaseStandby } from '../../../proto/gen/tallship/v1/LeaseStandby.ts';
import type { Machine } from '../machine/machine.ts';
import { Pipe } from '../machine/network.ts';
import { requireProcess, type SimProcess } from '../machine/process.ts';

const ports = new WeakMap<Machine, SimulatedRenewalPort>();

/** A host's transfer port, as far as leases use it. */
export class SimulatedRenewalPort implements RenewalPort {
  /** No connection begins to or from this host. One that has begun is subject to the network's lines. */
  isBlocked = false;
  readonly #machine: Machine;
  #served: { readonly process: SimProcess; readonly renews: (ownerId: string) => boolean } | undefined;

  constructor(machine: Machine) {
    this.#machine = machine;
    ports.set(machine, this);
  }

  serveRenewals(renews: (ownerId: string) => boolean): void {
    this.#served = { process: requireProcess(), renews };
  }

  requestRenewal({ nodeId, address }: LeaseStandby, signal: AbortSignal): Promise<void> {
    const { network, world, name: ownerId } = this.#machine;
    const caller = requireProcess();
    const machine = network.machines.find((one) => one.address === address && one.name === nodeId);
    const peer = machine && ports.get(machine);
    const served = peer === undefined || peer.isBlocked || this.isBlocked ? undefined : peer.#served;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    if (served !== undefined)
      new Pipe(network, this.#machine, served.process).send(() => {
        const isRenewed = served.renews(ownerId);
        world.tally.add(isRenewed ? 'renewals by a standby' : 'renewals that a standby refused');
        new Pipe(network, served.process.machine, caller).send(() =>
          isRenewed ? resolve() : reject(new Error('the connection was closed')),
        );
      });
    return untilAborted(promise, signal);
  }
}
