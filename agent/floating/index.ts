import type { ManagerMessage } from '../../proto/gen/tallship/v1/ManagerMessage.ts';
import type { NodeFloatingIps, OpenOptions } from './open.ts';

/** Loads the code for floating IPs when the leader first mentions one. See manager/floating/README.md. */
export class FloatingLink {
  readonly #options: OpenOptions;
  #opened: Promise<NodeFloatingIps> | undefined;
  #hasEnded = false;

  constructor(options: OpenOptions) {
    this.#options = options;
  }

  receive({ hasFloatingIps }: ManagerMessage): void {
    if (hasFloatingIps !== true || this.#hasEnded) return;
    this.#opened ??= import('./open.ts').then(({ openFloatingIps }) => openFloatingIps(this.#options));
    void this.#opened.then((floating) => floating.wake());
  }

  async end(how: 'stop' | 'leave'): Promise<void> {
    this.#hasEnded = true;
    await (await this.#opened)?.[how]();
  }
}
