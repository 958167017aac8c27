import * as z from 'zod';
import { RecordStore } from '../record-store.ts';

export interface UsedService {
  readonly networkId: string;
  readonly serviceId: string;
}

const recordShape = z.array(z.object({ networkId: z.string(), serviceId: z.string() }));

/**
 * The services whose names each container has looked up, which tells what it needs even if no Compose file says so. The lists outlast the
 * agent, because a program may look a name up only once.
 */
export class UsedServices {
  readonly #store: RecordStore<readonly UsedService[]>;
  readonly #byContainer: Map<string, readonly UsedService[]>;

  /** `directory` must not survive a reboot. */
  constructor(directory: string) {
    this.#store = new RecordStore({ directory, durable: false });
    this.#byContainer = this.#store.readAll((value) => recordShape.safeParse(value).data);
  }

  of(containerId: string): readonly UsedService[] {
    return this.#byContainer.get(containerId) ?? [];
  }

  note(containerId: string, used: UsedService): void {
    const known = this.of(containerId);
    if (known.some(({ networkId, serviceId }) => serviceId === used.serviceId && networkId === used.networkId)) return;
    const all = [...known, used];
    this.#byContainer.set(containerId, all);
    // Ignore a failed write, which must not fail the lookup. The next agent then only knows of fewer needs.
    this.#store.write(containerId, all).catch(() => undefined);
  }

  async forget(containerId: string): Promise<void> {
    if (this.#byContainer.delete(containerId)) await this.#store.remove(containerId);
  }
}
