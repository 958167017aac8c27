import { statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { Log } from '../../../proto/base/index.ts';
import type { DiskOptions, ImageCollector } from './collector.ts';
import { margins, shortageOf } from './space.ts';

export interface DiskMonitorOptions extends Pick<DiskOptions, 'disk'> {
  readonly stateDirectory: string;
  readonly collector: Pick<ImageCollector, 'collect'>;
  readonly onChange: () => void;
  readonly log: Log;
}

/** Below the state directory. Tasks write to each, and each may be a mount of its own. */
export const taskDirectories: readonly string[] = ['', 'images', 'containers', 'volumes', 'content', 'projects'];
const checkPeriodMs = 2000;
const collectPeriodMs = { normal: 10 * 60_000, low: 15_000 } as const;

/** Detects disk pressure, and decides when images are collected. */
export class DiskMonitor {
  readonly #options: DiskMonitorOptions;
  readonly #stopped = new AbortController();
  #pressure: string | undefined;
  #timer: NodeJS.Timeout | undefined;
  #collecting: Promise<void> | undefined;
  #collectedMs = performance.now();

  constructor(options: DiskMonitorOptions) {
    this.#options = options;
  }

  /** Resolves after the first check, so that a full node never announces itself as healthy. */
  start(): Promise<void> {
    return this.#check();
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    clearTimeout(this.#timer);
    await this.#collecting;
  }

  /** For the node's description. It has no figures, because every change is a Raft write. */
  describe(): { diskPressure?: string } {
    return this.#pressure === undefined ? {} : { diskPressure: this.#pressure };
  }

  async #check(): Promise<void> {
    const { log, onChange } = this.#options;
    const margin = this.#pressure === undefined ? margins.pressure : margins.recovery;
    const pressure = (await Promise.all(taskDirectories.map((name) => this.#shortage(name, margin)))).find(Boolean);
    const periodMs = (await this.#isLow()) ? collectPeriodMs.low : collectPeriodMs.normal;
    if (this.#stopped.signal.aborted) return;
    if (pressure !== this.#pressure) {
      this.#pressure = pressure;
      if (pressure === undefined) log.info({}, 'disk pressure has ended');
      else log.warn({ reason: pressure }, 'disk pressure: this node takes no new tasks');
      onChange();
    }
    if (performance.now() - this.#collectedMs >= periodMs) this.#collecting ??= this.#collect();
    this.#timer = setTimeout(() => void this.#check(), checkPeriodMs).unref();
  }

  async #collect(): Promise<void> {
    const { collector, log } = this.#options;
    const { signal } = this.#stopped;
    await collector.collect({ nowMs: Date.now(), isLow: () => this.#isLow(), signal }).catch((error: unknown) => {
      if (!signal.aborted) log.warn({ err: error }, 'failed to collect unused images');
    });
    this.#collectedMs = performance.now();
    this.#collecting = undefined;
  }

  async #isLow(): Promise<boolean> {
    return (await this.#shortage('images', margins.collection)) !== undefined;
  }

  async #shortage(name: string, margin: number): Promise<string | undefined> {
    const path = join(this.#options.stateDirectory, name);
    const space = await statfs(path).catch(() => undefined);
    const shortage = space && shortageOf(space, this.#options.disk.minFree, margin);
    return shortage && `${path} is low on ${shortage}`;
  }
}
