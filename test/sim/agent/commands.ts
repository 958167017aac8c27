/** Docker's container commands on a simulated host. Call them with `SimulatedHost.command`. */
import type { ContainerCommand } from '../../../agent/engine-api/containers/commands.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { SimProcess } from '../machine/process.ts';
import { Violation } from '../violation.ts';
import type { Containers } from './containers.ts';
import { containerCommands, runContainerCommand, type WorkerNode } from './product.ts';
import type { FakeRuntime } from './runtime.ts';

export { containerCommands, type ContainerCommand };

interface CommandHost {
  readonly process: SimProcess;
  readonly agent: { readonly node: InstanceType<typeof WorkerNode>; readonly runtime: FakeRuntime };
  readonly started: Promise<void>;
  readonly containers: Containers;
  readonly report: (violation: Violation) => void;
}

export function runCommand(host: CommandHost, command: ContainerCommand, id: string): Promise<string> {
  const { process, agent, containers, report } = host;
  const { promise, resolve } = Promise.withResolvers<string>();
  const onEnd = (): void => resolve('the agent has died');
  const findRunner = (taskId: string) => host.started.then(() => agent.node.worker.runnerOf(taskId));
  const isTrue = expectation(containers, command, id);
  process.onEnd.add(onEnd);
  process.machine.world.tell(process.machine.name, `docker ${command} ${id}`);
  containers.commands.set(id, [...(containers.commands.get(id) ?? []), command]);
  void process.run(async () => {
    try {
      await runContainerCommand({ runtime: agent.runtime, findRunner }, command, id);
      if (!isTrue())
        report(new Violation('an exit code 0 is true', `${command} ${id}: ${containers.find(id)?.status}`));
      resolve('');
    } catch (error) {
      if (!(error instanceof AppError))
        report(new Violation('no internal error', `${command} ${id}: ${String(error)}`));
      resolve(error instanceof Error ? error.message : String(error));
    }
  });
  return promise.finally(() => process.onEnd.delete(onEnd));
}

/** Returns a check of what a successful command must have done since this call. */
function expectation(containers: Containers, command: ContainerCommand, id: string): () => boolean {
  const [pid, starts] = [containers.find(id)?.pid, containers.startsOf(id)];
  return () => {
    const container = containers.find(id);
    const hasStarted = containers.startsOf(id) > starts;
    switch (command) {
      case 'restart':
        return hasStarted;
      case 'start':
      case 'unpause':
        return hasStarted || container?.status === 'running';
      case 'stop':
      case 'kill':
        return container === undefined || container.pid === 0 || container.pid !== pid;
      case 'pause':
        return container?.status === 'paused';
      case 'rm':
      case 'rm -f':
        return container === undefined;
    }
  };
}
