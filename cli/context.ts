import type { Control } from './client/control.ts';
import type { Engine } from './client/engine.ts';
import { hasManager, settingsOf } from './client/settings.ts';
import type { Io } from './io.ts';

/**
 * What every command gets. Connections are made when they are first asked for, and their code is loaded only then: a command that
 * speaks to this host alone never pays for gRPC.
 */
export class Context {
  readonly io: Io;
  /** Set by commands that run a program: its exit code becomes ours. */
  exitCode = 0;
  /** What `--node` says. */
  node: string | undefined;
  #control: Control | undefined;

  constructor(io: Io) {
    this.io = io;
  }

  /** Whether a manager can be asked from here. */
  get hasManager(): boolean {
    return hasManager(settingsOf(this.io));
  }

  async control(): Promise<Control> {
    const { Control } = await import('./client/control.ts');
    this.#control ??= new Control(this.io);
    return this.#control;
  }

  /** The Engine API of the node that the user chose with `--node`, else of this host. */
  async engine(node = this.node): Promise<Engine> {
    const { Engine, localDialer } = await import('./client/engine.ts');
    if (node === undefined) return new Engine(localDialer(this.io), this.io.signal);
    const { tunnelDialer } = await import('./client/tunnel.ts');
    return new Engine(tunnelDialer(await this.control(), node), this.io.signal);
  }

  /** The Engine API of a manager, which serves the cluster's objects in Docker's form. */
  async managerEngine(): Promise<Engine> {
    if (this.node === undefined && settingsOf(this.io).manager === undefined) return this.engine();
    const nodes = await (await this.control()).list('NODE');
    return this.engine(nodes.find(({ manager }) => manager?.leader)?.id);
  }

  close(): void {
    this.#control?.close();
  }
}
