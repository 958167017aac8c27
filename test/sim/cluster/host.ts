import { createRandom, systemClock } from '../../../proto/base/index.ts';
import type { TaskState } from '../../../proto/gen/tallship/v1/TaskState.ts';
import type { Task } from '../../../proto/model/index.ts';
import { NotLeaderError, type CallOptions, type Implementation } from '../../../proto/rpc/index.ts';
import { SimulatedAgent } from '../control-plane/agent.ts';
import type { Machine } from '../machine/machine.ts';
import { connect } from '../machine/modules/rpc.ts';
import type { SimProcess } from '../machine/process.ts';

export interface HostOptions {
  readonly machine: Machine;
  /** `host:port` of all managers. */
  readonly managers: readonly string[];
  readonly fate: (task: Task) => TaskState;
}

/** A host that runs containers, with an agent that speaks to the managers over the simulated network. */
export class Host {
  readonly machine: Machine;
  readonly agent: SimulatedAgent;
  readonly #process: SimProcess;
  readonly #managers: readonly string[];
  #manager: string | undefined;

  constructor({ machine, managers, fate }: HostOptions) {
    this.machine = machine;
    this.#managers = managers;
    // One process for all lives: the simulated agent itself knows what a power failure or a restart takes.
    this.#process = machine.start(machine.name);
    const service = this.#createService();
    this.agent = new SimulatedAgent({
      nodeId: machine.name,
      address: machine.address,
      clock: systemClock,
      random: createRandom(Math.floor(machine.world.random() * 2 ** 32)),
      dispatcher: () => service,
      fate,
      onStop: () => undefined,
    });
  }

  do(action: (agent: SimulatedAgent) => void): void {
    this.#process.run(() => action(this.agent));
  }

  powerOff(): void {
    if (!this.agent.isOn) return;
    this.do((agent) => agent.powerOff());
    this.machine.isOn = false;
  }

  powerOn(): void {
    if (this.agent.isOn) return;
    this.machine.isOn = true;
    this.do((agent) => agent.powerOn());
  }

  /** What the agent takes for its manager: calls that go to the leader, as far as anybody knows it. */
  #createService(): Implementation<'Dispatcher'> {
    return {
      CheckClaim: async (request) => this.#ask((client) => client.checkClaim(request)),
      Session: async (stream, { signal }) =>
        this.#ask(async (client) => {
          const call = client.session({ signal });
          const send = async (): Promise<void> => {
            for await (const message of stream) await call.write(message);
            call.end();
          };
          // The other direction tells when the stream has ended.
          send().catch(() => undefined);
          for await (const message of call) await stream.write(message);
        }),
      GetNetworkState: async (request, { signal }) =>
        this.#ask((client) => client.getNetworkState(request, { signal, timeoutMs: 5000 } satisfies CallOptions)),
      AcceptTunnel: () => Promise.reject(new Error('simulated hosts have no tunnels')),
      FetchContent: () => {
        throw new Error('simulated hosts store no content');
      },
      ReplicateContent: (request) => this.#ask((client) => client.replicateContent(request)),
      RenewLease: (request) => this.#ask((client) => client.renewLease(request, { timeoutMs: 4000 })),
      Leave: (request) => this.#ask((client) => client.leave(request)),
    };
  }

  async #ask<T>(action: (client: ReturnType<typeof connect<'Dispatcher'>>) => Promise<T>): Promise<T> {
    const address = this.#manager ?? this.machine.world.pick(this.#managers) ?? '';
    this.#manager = address;
    try {
      return await action(connect('Dispatcher', { address }));
    } catch (error) {
      if (this.#manager === address) this.#manager = error instanceof NotLeaderError ? error.leader : undefined;
      throw error;
    }
  }
}
