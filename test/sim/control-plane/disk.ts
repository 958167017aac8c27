import type { StorageState } from '../../../proto/gen/tallship/v1/StorageState.ts';
import { isBindSource } from '../../../proto/model/index.ts';
import { directoryMark, FakeDriver } from '../agent/driver.ts';
import type { SimulatedHost } from '../agent/host.ts';

/** No real file can be here, so code that escapes the simulation fails instead of writing to this machine. */
export const stateDirectory = '/dev/null/state';

/** What users and applications do to the volumes and host paths of a simulated host. */
export class SimulatedDisk {
  readonly driver: FakeDriver;
  /** False plays an agent that predates volume moves. */
  canMove = true;
  readonly #host: SimulatedHost;

  /** `set` makes the agent find a source in that state. `delete` removes it behind the agent's back. */
  readonly states = {
    set: (source: string, state: StorageState): void => this.#setState(source, state),
    delete: (source: string): void => this.#host.machine.disk.moveTree(rootOf(source)),
  };

  /** What tasks have written to each source. A write is synced. */
  readonly rows = {
    get: (source: string): readonly string[] | undefined =>
      this.#host.machine.disk.read(`${dataOf(source)}/rows`)?.split('\n'),
    set: (source: string, rows: readonly string[]): void => this.#write(`${dataOf(source)}/rows`, rows.join('\n')),
  };

  /** Paths that the agent knows to hold a task's data. */
  readonly tracked = {
    add: (path: string): void =>
      this.#host.inAgent(({ node }) =>
        node.storage.receive({ id: '', sources: [path], anonymous: {}, replaceable: [] }),
      ),
  };

  constructor(host: SimulatedHost) {
    this.#host = host;
    this.driver = new FakeDriver(host.machine.disk);
  }

  get anonymousSlots(): readonly string[] {
    let slots: readonly string[] = [];
    this.#host.inAgent(({ node }) => void (slots = node.storage.inventory().anonymousSlots));
    return slots;
  }

  /** Like `rm -r`, or `volume rm` after removing the volume's stopped containers. */
  remove(sources: readonly string[]): void {
    for (const source of sources.filter(isBindSource)) this.states.delete(source);
    this.#host.inAgent(async ({ volumes, runtime }) => {
      for (const name of sources.filter((source) => !isBindSource(source))) {
        // Both commands refuse to remove what is in use.
        const users = volumes.users(name).map((id) => runtime.remove(id));
        await Promise.all(users)
          .then(() => volumes.remove(name))
          .catch(() => undefined);
      }
    });
  }

  #setState(source: string, state: StorageState): void {
    if (state === 'STORAGE_REMOVED') return this.remove([source]);
    if (state === 'STORAGE_ABSENT') return this.states.delete(source);
    if (state === 'STORAGE_SHARED') return void this.driver.mountTable.set(source, 'nfs4');
    this.driver.mountTable.delete(source);
    const fill = (): void =>
      this.#write(`${dataOf(source)}/${state === 'STORAGE_EMPTY' ? directoryMark : 'initialized'}`, '');
    if (isBindSource(source)) return fill();
    const request = { name: source, driver: 'local', driverOptions: {}, labels: {} };
    this.#host.inAgent(({ volumes }) => volumes.ensure(request).then(fill));
  }

  #write(path: string, text: string): void {
    this.#host.machine.disk.put(path, text);
    this.#host.machine.disk.syncNames();
  }
}

function rootOf(source: string): string {
  return isBindSource(source) ? source : `${stateDirectory}/volumes/${source}`;
}

function dataOf(source: string): string {
  return isBindSource(source) ? source : `${rootOf(source)}/_data`;
}
