/**
 * Remembers the TCP ports on which each container keeps a listener, so that a lost listener is not taken for one that is opened on demand.
 * A listener lasts if two readings in a row have it. Only a container's first such listeners count, or all once they cover its published
 * ports, because a listener that is opened for a client can also outlive two readings.
 */
export class ListenerHistory {
  readonly #containers = new Map<string, { readonly open: ReadonlySet<number>; readonly lasting: Set<number> }>();

  lastingOf(containerId: string): ReadonlySet<number> {
    return this.#containers.get(containerId)?.lasting ?? new Set();
  }

  /** Adds a reading. `isComplete` tells whether a set of ports has all the container's published ports. */
  add(containerId: string, open: ReadonlySet<number>, isComplete: (ports: ReadonlySet<number>) => boolean): void {
    const before = this.#containers.get(containerId);
    const steady = (before?.open ?? new Set<number>()).intersection(open);
    const keeps = before !== undefined && before.lasting.size > 0 && !isComplete(steady);
    this.#containers.set(containerId, { open, lasting: keeps ? before.lasting : steady });
  }

  /** Forgets all other containers. */
  retain(containerIds: ReadonlySet<string>): void {
    for (const id of this.#containers.keys()) if (!containerIds.has(id)) this.#containers.delete(id);
  }
}
