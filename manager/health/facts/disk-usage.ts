import { exhaustedResource, type Fullness } from '../../../proto/base/free-space.ts';
import { bindDisksOf } from '../../../proto/model/legacy/bind-disks.ts';
import { bindDisk, nodeDisk, poolDisk, type Disk } from '../disks.ts';
import type { StatsReport } from './node-reports.ts';

/** The share of a file system at which it counts as nearly full, and the one below which it no longer does. */
export const fullShare = { start: 0.85, end: 0.83 } as const;
/** One sample a minute is kept, for an hour. */
const sampling = { stepMs: 60_000, spanMs: 3600_000 } as const;

interface Usage extends Fullness {
  readonly prunableBytes?: number | undefined;
  /** The bind-mounted path, if the file system is not one of the node's own. */
  readonly path?: string | undefined;
  /** A bind-mounted path on each further file system that is full. `disk` includes those file systems. */
  readonly otherFullPaths?: readonly string[];
  readonly disk: Disk;
}

export interface Sample extends Usage {
  /** The time by the node's clock, which is right even for a report that arrives late. */
  readonly atMs: number;
}

export interface UsageHistory {
  readonly last: Sample;
  readonly samples: readonly Sample[];
  /** Whether any report to this leader was at or above `fullShare.end`. */
  readonly wasFull: boolean;
}

export type Space = 'disk' | 'pool' | 'bind';

const usages: Record<Space, (stats: StatsReport['stats']) => Usage | undefined> = {
  disk: ({ diskBytes = 0, diskTotalBytes = 0, checkpointBytes = 0, prunableBytes }) => ({
    usedBytes: Math.max(0, diskBytes - checkpointBytes),
    totalBytes: diskTotalBytes,
    prunableBytes,
    disk: nodeDisk,
  }),
  pool: ({ poolBytes = 0, poolTotalBytes = 0 }) => ({
    usedBytes: poolBytes,
    totalBytes: poolTotalBytes,
    disk: poolDisk,
  }),
  bind(stats) {
    const [fullest, ...others] = bindDisksOf(stats);
    if (fullest === undefined) return undefined;
    const full = others.filter((one) => exhaustedResource(one) !== undefined);
    return {
      ...fullest,
      path: fullest.paths[0],
      otherFullPaths: full.flatMap(({ paths }) => paths[0] ?? []),
      disk: bindDisk([fullest, ...full].flatMap(({ paths }) => paths)),
    };
  },
};

function withSample(history: UsageHistory | undefined, last: Sample): UsageHistory {
  const samples = (history?.samples ?? []).filter(
    ({ atMs, path }) => path === last.path && atMs <= last.atMs && atMs >= last.atMs - sampling.spanMs,
  );
  const isDue = last.atMs - (samples.at(-1)?.atMs ?? -Infinity) >= sampling.stepMs;
  const wasFull =
    history?.wasFull === true || last.freeInodes !== undefined || last.usedBytes >= fullShare.end * last.totalBytes;
  return { last, samples: isDue ? [...samples, last] : samples, wasFull };
}

/** How full each node's disk, volume pool and fullest bind-mounted disk have been. */
export class DiskUsage {
  readonly #nodes = new Map<string, Record<Space, UsageHistory | undefined>>();

  /** Undefined if the node's last report did not measure that space. */
  historyOf(nodeId: string, space: Space): UsageHistory | undefined {
    return this.#nodes.get(nodeId)?.[space];
  }

  add({ nodeId, stats, endMs }: StatsReport): void {
    const next = (space: Space): UsageHistory | undefined => {
      const usage = usages[space](stats);
      if (usage === undefined || usage.totalBytes === 0) return undefined;
      return withSample(this.historyOf(nodeId, space), { ...usage, atMs: endMs });
    };
    this.#nodes.set(nodeId, { disk: next('disk'), pool: next('pool'), bind: next('bind') });
  }

  forget(nodeId: string): void {
    this.#nodes.delete(nodeId);
  }
}
