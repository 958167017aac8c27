import { Backoff } from '../../proto/base/index.ts';
import type { Container } from './container.ts';
import { restartBackoff } from './restart-policy.ts';
import type { AwaitedStreams } from './streams.ts';

/** What the runtime must remember of a container beyond what it shows. */
export interface InternalState {
  /** A stop by hand: `unless-stopped` stays down after it, also over restarts of the agent. */
  readonly stoppedByHand: boolean;
  /** Start time of process 1 in clock ticks since boot: with the number it names a process for ever. */
  readonly pidTicks: string;
  /** Set from a host shutdown until the next agent handles the exit: conmon's exit file does not survive a reboot. */
  readonly shutdownExit?: Pick<Container, 'exitCode' | 'finishedAt'> | undefined;
  /** Anonymous volumes, removed with the container. */
  readonly anonymousVolumes: readonly string[];
}

/** A container's cell in memory: the snapshot that is shown, and those who wait for it to change. */
export class Unit {
  readonly id: string;
  #container: Container;
  #private: InternalState;
  /** Set while process 1 lives; resolves when its end has been dealt with. */
  #running: PromiseWithResolvers<void> | undefined;
  #nextEnd = Promise.withResolvers<void>();
  /** Resolves when the container has been removed. */
  readonly removed = Promise.withResolvers<void>();
  /** Set while a restart is scheduled. */
  cancelRestart: (() => void) | undefined;
  readonly restartBackoff = new Backoff(restartBackoff);
  /** Stopped by hand only to be started again: `autoRemove` must wait. */
  comesBack = false;
  /** Clients that attached before the start. */
  readonly awaited = new Set<AwaitedStreams>();
  /** Ends the health checks of the current run. */
  healthChecks: AbortController | undefined;

  constructor(
    container: Container,
    hidden: InternalState = { stoppedByHand: false, pidTicks: '', anonymousVolumes: [] },
  ) {
    this.id = container.id;
    this.#container = container;
    this.#private = hidden;
  }

  get container(): Container {
    return this.#container;
  }

  get hidden(): InternalState {
    return this.#private;
  }

  change(change: Partial<Container>, hidden: Partial<InternalState> = {}): void {
    this.#container = Object.freeze({ ...this.#container, ...change });
    this.#private = { ...this.#private, ...hidden };
  }

  get alive(): boolean {
    return this.#running !== undefined;
  }

  /** Process 1 has been made. */
  began(): void {
    this.#running ??= Promise.withResolvers<void>();
  }

  /** Resolves at once when nothing runs. */
  async gone(): Promise<void> {
    await this.#running?.promise;
  }

  /** Its end has been dealt with: files, network and notes are in order. */
  ended(): void {
    const running = this.#running;
    this.#running = undefined;
    running?.resolve();
    this.#nextEnd.resolve();
    this.#nextEnd = Promise.withResolvers<void>();
  }

  nextEnd(): Promise<void> {
    return this.#nextEnd.promise;
  }
}
