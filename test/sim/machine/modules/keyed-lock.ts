import { KeyedLock as RealLock } from '../../../../proto/base/keyed-lock.ts';
import { requireProcess, type SimProcess } from '../process.ts';

/** For a lock in a module variable: every simulated process has its own, which dies with it. */
export class KeyedLock {
  readonly #locks = new WeakMap<SimProcess, RealLock>();

  run<T>(key: string, task: () => Promise<T>): Promise<T> {
    const process = requireProcess();
    const lock = this.#locks.get(process) ?? new RealLock();
    this.#locks.set(process, lock);
    return lock.run(key, task);
  }
}
