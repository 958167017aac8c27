import { note, type Io } from '../base/io.ts';
import { LiveLines } from './live-lines.ts';

export interface ServiceLine {
  readonly name: string;
  readonly summary: string;
  /** What the service is waiting for, or an empty string. Only a terminal shows it. */
  readonly detail: string;
  /** Whether the line describes a step instead of a service, and so leaves the screen when that step is over. */
  readonly isStep?: boolean;
}

/**
 * The progress of a command's services, however many waits include each of them. A terminal has one line for each service. Elsewhere, a
 * service gets a new line when its summary changes.
 */
export class ServiceLines implements Disposable {
  readonly #io: Io;
  readonly #live: LiveLines;
  readonly #lines = new Map<string, ServiceLine>();

  constructor(io: Io) {
    this.#io = io;
    this.#live = new LiveLines(io);
  }

  /** Shows the progress of the present wait. The services of earlier waits keep their last summary. */
  show(present: readonly ServiceLine[]): void {
    if (!this.#live.isLive) return this.#log(present);
    for (const [name, line] of this.#lines) {
      if (line.isStep) this.#lines.delete(name);
      else this.#lines.set(name, { ...line, detail: '' });
    }
    for (const line of present) this.#lines.set(line.name, line);
    const lines = [...this.#lines.values()];
    this.#live.show(
      lines.map(({ summary, detail }) => (detail === '' ? summary : `${summary} (${detail})`)),
      (index) => lines[index]?.isStep === true || lines[index]?.detail !== '',
    );
  }

  #log(present: readonly ServiceLine[]): void {
    for (const line of present) {
      if (this.#lines.get(line.name)?.summary !== line.summary) note(this.#io, line.summary);
      this.#lines.set(line.name, line);
    }
  }

  /** Begins another phase, such as a rollback, in which a log gets a line for each service again. */
  restartLog(): void {
    if (!this.#live.isLive) this.#lines.clear();
  }

  [Symbol.dispose](): void {
    this.#live.keep();
  }
}
