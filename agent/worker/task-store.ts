import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Log } from '../../proto/base/index.ts';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import type { Task } from '../../proto/model/index.ts';
import { writeFileAtomic } from '../host/index.ts';

/** A flag that says whether a task's `post_start` hooks have yet to finish. It is stored on disk, so it survives a restart of the agent. */
export interface PendingHooks {
  get(): boolean;
  set(isPending: boolean): Promise<void>;
}

/**
 * This node's tasks and their latest status, one file each, so that a restarted agent can resume them without a manager.
 * Secrets and registry logins are never stored: the leader sends them again.
 */
export class TaskStore {
  readonly #directory: string;
  readonly #log: Log;
  /** Serializes the writes of each task's file, by task ID. */
  readonly #lock = new KeyedLock();
  /** The queued write of each task that has not begun yet, by task ID. */
  readonly #waiting = new Map<string, { task: Task; readonly written: Promise<void> }>();

  constructor(directory: string, log: Log) {
    this.#directory = directory;
    this.#log = log;
  }

  async load(): Promise<readonly Task[]> {
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    const names = await readdir(this.#directory);
    // Delete unfinished writes, because those of earlier versions can contain registry logins.
    for (const name of names.filter((one) => one.endsWith('.tmp')))
      await this.#lock.run(name.replace(/\..*/, ''), () => rm(join(this.#directory, name), { force: true }));
    const tasks = await Promise.all(names.filter((name) => name.endsWith('.task')).map((name) => this.#read(name)));
    return tasks.flat();
  }

  /** Reads one task file. A damaged file is skipped, because the leader sends that task again and the other tasks must not wait for it. */
  async #read(name: string): Promise<Task[]> {
    try {
      const task = decode('Task', await readFile(join(this.#directory, name)));
      if (task.spec.container.registryAuth !== '') {
        await this.save(task).catch((error: unknown) =>
          this.#log.warn({ err: error, file: name }, 'failed to remove a saved registry login'),
        );
      }
      return [task];
    } catch (error) {
      this.#log.warn({ err: error, file: name }, 'failed to read saved task state');
      return [];
    }
  }

  /** Resolves when this state of the task, or a later one, is on disk. */
  save(task: Task): Promise<void> {
    const write = this.#waiting.get(task.id) ?? {
      task,
      written: this.#lock.run(task.id, async (): Promise<void> => {
        if (this.#waiting.get(task.id) === write) this.#waiting.delete(task.id);
        return this.#write(write.task);
      }),
    };
    write.task = task;
    this.#waiting.set(task.id, write);
    return write.written;
  }

  #write(task: Task): Promise<void> {
    const spec = { ...task.spec, container: { ...task.spec.container, registryAuth: '' } };
    return writeFileAtomic(this.#path(task.id), encode('Task', { ...task, spec }));
  }

  remove(taskId: string): Promise<void> {
    // Forget the queued write, so that a later save is queued after this removal instead of joining that write.
    this.#waiting.delete(taskId);
    return this.#lock.run(taskId, async () => {
      await this.pendingHooks(taskId).set(false);
      await rm(this.#path(taskId), { force: true });
    });
  }

  pendingHooks(taskId: string): PendingHooks {
    const path = join(this.#directory, `${taskId}.hooks`);
    return {
      get: () => existsSync(path),
      set: (isPending) => (isPending ? writeFileAtomic(path, '') : rm(path, { force: true })),
    };
  }

  #path(taskId: string): string {
    return `${this.#directory}/${taskId}.task`;
  }
}
