import type { HostTest } from '../../../agent/worker/index.ts';
import { sleep } from '../../../proto/base/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { stateDirectory } from '../control-plane/disk.ts';
import { processClock } from '../machine/clock.ts';

export type HostPart = 'disk' | 'pool' | 'runtime' | 'socket';

/** The parts of a host that are broken. They fail the fake runtime, and the tests that the agent's real monitor runs. */
export class HostFaults {
  readonly #errors = new Map<HostPart, string>();
  readonly #hangs = new Map<HostPart, PromiseWithResolvers<void>>();
  readonly #delays = new Map<HostPart, () => number>();

  /** Throws while the runtime's error says that no file can be opened. */
  openFile(): void {
    if (this.#errors.get('runtime') === 'EMFILE') throw new AppError('internal', 'too many open files');
  }

  break(part: HostPart, error: string): void {
    this.#errors.set(part, error);
  }

  hang(part: HostPart): void {
    this.#hangs.set(part, Promise.withResolvers());
  }

  /** Makes each test of the part take as long as `delayMs` says. The part itself keeps working. */
  slow(part: HostPart, delayMs: () => number): void {
    this.#delays.set(part, delayMs);
  }

  repair(): void {
    this.#delays.clear();
    for (const { resolve } of this.#hangs.values()) resolve();
    this.#hangs.clear();
    this.#errors.clear();
  }

  /** Waits for as long as the part hangs. */
  async errorOf(part: HostPart): Promise<string | undefined> {
    await this.#hangs.get(part)?.promise;
    return this.#errors.get(part);
  }

  async use(part: HostPart): Promise<void> {
    const error = await this.errorOf(part);
    if (error !== undefined) throw new AppError('internal', error);
  }

  tests(): HostTest[] {
    const test = (part: HostPart, conditionsFor: HostTest['conditionsFor']): HostTest => ({
      key: part,
      run: () => {
        const delayMs = this.#delays.get(part)?.();
        return delayMs === undefined ? this.errorOf(part) : sleep(processClock, delayMs).then(() => this.errorOf(part));
      },
      conditionsFor,
    });
    return [
      test('disk', (error) => [{ kind: 'disk-unwritable', params: { path: stateDirectory, error } }]),
      test('pool', (error) => [{ kind: 'pool-unwritable', params: { error } }]),
      test('runtime', (error) => [{ kind: 'runtime-broken', params: { error } }]),
      test('socket', (error) => [{ kind: 'socket-dead', params: { path: 'tasks.sock', error } }]),
    ];
  }
}
