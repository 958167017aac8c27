import { join } from 'node:path';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { readJsonIfValid, unmountDisk, writeFileAtomic } from '../host/index.ts';
import type { DataPaths } from './data-paths.ts';
import { isMounted, mountDevice } from './device.ts';
import { deviceOf } from './options.ts';
import type { Volume } from './types.ts';

/** The prefix of the user name under which a backup mounts a volume. */
export const backupUserPrefix = 'backup-';
/**
 * The prefix of the user name under which an archive operation mounts a volume. Unlike containers, these users do not outlive the agent.
 */
export const archiveUserPrefix = 'archive-';

/**
 * Which containers have which volumes mounted. A volume on a device is mounted for its first user and unmounted after its last;
 * the users are saved, because containers outlive the agent.
 */
export class VolumeMounts {
  readonly #users = new Map<string, ReadonlySet<string>>();
  readonly #lock = new KeyedLock();
  readonly #data: DataPaths;

  constructor(data: DataPaths) {
    this.#data = data;
  }

  usersOf(name: string): string[] {
    return [...(this.#users.get(name) ?? [])];
  }

  /** Names of the volumes that a container has mounted. */
  volumesOf(containerId: string): string[] {
    return [...this.#users].flatMap(([name, users]) => (users.has(containerId) ? [name] : []));
  }

  /** Reads the volume's users after an agent restart. After a reboot it has none. */
  restore(volume: Volume, directory: string): void {
    if (deviceOf(volume) === undefined || !isMounted(volume.path)) return;
    const users = readJsonIfValid<string[]>(join(directory, 'users.json')) ?? [];
    this.#users.set(volume.name, new Set(users.filter((user) => !user.startsWith(archiveUserPrefix))));
  }

  async mount(volume: Volume, directory: string, containerId: string): Promise<void> {
    await this.#lock.run(volume.name, async () => {
      const device = deviceOf(volume);
      const users = new Set(this.usersOf(volume.name)).add(containerId);
      if (device !== undefined) {
        // Save the users before mounting, because a mount without users would leak after a crash.
        await writeUsers(directory, users);
        if (!isMounted(volume.path)) await mountDevice(volume.name, device, volume.path, this.#data);
      }
      this.#users.set(volume.name, users);
    });
  }

  async unmount(volume: Volume, directory: string, containerId: string): Promise<void> {
    await this.#lock.run(volume.name, async () => {
      const users = new Set(this.usersOf(volume.name));
      users.delete(containerId);
      if (deviceOf(volume) !== undefined) {
        if (users.size === 0) await unmountDisk(volume.path);
        await writeUsers(directory, users);
      }
      if (users.size === 0) this.#users.delete(volume.name);
      else this.#users.set(volume.name, users);
    });
  }
}

async function writeUsers(directory: string, users: ReadonlySet<string>): Promise<void> {
  await writeFileAtomic(join(directory, 'users.json'), JSON.stringify([...users]));
}
