import type { Node } from '../../../proto/model/index.ts';
import { exhaustedResource, type Fullness } from '../../../proto/base/free-space.ts';
import { quoteForShell } from '../../../proto/base/text/command-line.ts';
import { bindDisksOf } from '../../../proto/model/legacy/bind-disks.ts';
import { covered, flapMs, nameOf, suggest, suggestOn, unknown, type Check, type Description } from '../check.ts';
import { bindDisk, nodeDisk, poolDisk, type Disk } from '../disks.ts';
import type { ProblemKind } from '../kinds.ts';
import { nodeStatsCheck, type StatsReport } from './node-stats.ts';
import { bytesText, dayMs, minuteMs, risk } from './risk.ts';

/** The share of a file system at which the risk starts, and the one below which it ends. */
const fullShare = { start: 0.85, end: 0.83 } as const;
/** The trend is taken from one sample a minute, over the last hour. It needs half an hour of them. */
const trend = { stepMs: minuteMs, spanMsMin: 30 * minuteMs, spanMsMax: 60 * minuteMs, parts: 3 } as const;
const hourMs = 60 * minuteMs;

interface Usage extends Fullness {
  readonly prunableBytes?: number | undefined;
  /** The bind-mounted path, if the file system is not one of the node's own. */
  readonly path?: string | undefined;
  /** A bind-mounted path on each further file system that is full. `disk` includes those file systems. */
  readonly otherFullPaths?: readonly string[];
  readonly disk: Disk;
}

interface Sample extends Usage {
  /** The time by the node's clock, which is right even for a report that arrives late. */
  readonly atMs: number;
}

interface History {
  readonly last: Sample;
  readonly samples: readonly Sample[];
  /** Whether any report to this leader was at or above the share at which the risk ends. */
  readonly wasFull: boolean;
}

function withSample(history: History | undefined, last: Sample): History {
  const samples = (history?.samples ?? []).filter(
    ({ atMs, path }) => path === last.path && atMs <= last.atMs && atMs >= last.atMs - trend.spanMsMax,
  );
  const isDue = last.atMs - (samples.at(-1)?.atMs ?? -Infinity) >= trend.stepMs;
  const wasFull =
    history?.wasFull === true || last.freeInodes !== undefined || last.usedBytes >= fullShare.end * last.totalBytes;
  return { last, samples: isDue ? [...samples, last] : samples, wasFull };
}

/**
 * Returns how many bytes of free space are lost each millisecond, or undefined if the history is too short. The result is the lowest rate
 * among `parts` equal parts of the history, so that a single large write, such as an image pull, is no trend.
 */
function growthOf({ last, samples }: History, parts: number): number | undefined {
  if (samples.length <= parts || last.atMs - (samples[0]?.atMs ?? last.atMs) < trend.spanMsMin) return undefined;
  const bound = (part: number): Sample => samples[Math.round((part * (samples.length - 1)) / parts)] ?? last;
  const rates = Array.from({ length: parts }, (_, part) => {
    const [from, to] = [bound(part), bound(part + 1)];
    return (freeOf(from) - freeOf(to)) / (to.atMs - from.atMs);
  });
  return Math.min(...rates);
}

function freeOf({ usedBytes, totalBytes }: Sample): number {
  return Math.max(0, totalBytes - usedBytes);
}

/** Suggests a prune if it would free `prunableBytes`, which must be enough to end the entry. Otherwise the command shows what uses the space. */
export function spaceAdvice(
  hostname: string,
  cause: string,
  prunableBytes: number | undefined,
): Pick<Description, 'cause' | 'remedy'> {
  if (prunableBytes === undefined) return { cause, remedy: suggestOn(hostname, 'system df') };
  return {
    cause: `${cause}; unused images and build cache take at least ${bytesText(prunableBytes)}, and a prune deletes no volume`,
    remedy: suggestOn(hostname, 'system prune', '--all', '--force'),
  };
}

/** Describes a file system that is short of inodes, unless its bytes have run out first. The remedy lists the directories below `paths` that have `filesMin` files. */
export function inodeShortage(
  hostname: string,
  usage: Fullness,
  { paths, filesMin }: { readonly paths: readonly string[]; readonly filesMin: number },
): (Pick<Description, 'cause' | 'remedy'> & { readonly state: string }) | undefined {
  const exhausted = exhaustedResource(usage);
  if (usage.freeInodes === undefined || exhausted === 'bytes') return undefined;
  // The remote shell reads the paths a second time, so they need quotes of their own.
  const quoted = paths.map((path) => quoteForShell(path));
  return {
    state: exhausted === 'inodes' ? 'out of inodes' : 'running out of inodes',
    cause: `${usage.freeInodes} more files fit, whatever space is free, so find the directory with many files`,
    remedy: suggest('machine ssh', hostname, 'sudo', 'du', '--inodes', '-x', `--threshold=${filesMin}`, ...quoted),
  };
}

function bindAdvice(hostname: string, cause: string, path: string): Pick<Description, 'cause' | 'remedy'> {
  // The remote shell reads the path a second time, so it needs quotes of its own.
  const quoted = quoteForShell(path);
  return {
    cause: `${cause}; tasks write to it through a bind mount, so delete files there or enlarge the disk`,
    remedy: suggest('machine ssh', hostname, 'df', '-h', quoted),
  };
}

interface Space {
  readonly kind: ProblemKind;
  readonly what: string;
  readonly usageOf: (stats: StatsReport['stats']) => Usage | undefined;
  /** Whether the space is so short that a problem is listed in place of the risk. */
  readonly isLow: (description: Node['description']) => boolean;
}

function fillingCheck({ kind, what, usageOf, isLow }: Space): Check {
  return nodeStatsCheck<History | undefined>({
    kind,
    remember({ stats, endMs }, history) {
      const usage = usageOf(stats);
      return usage === undefined || usage.totalBytes === 0 ? undefined : withSample(history, { ...usage, atMs: endMs });
    },
    judge(node, history, { isOpen }) {
      if (isLow(node.description)) return covered;
      if (history === undefined)
        return { state: 'removed', cause: `the node no longer measures the ${what}, which may still be full` };
      const { last } = history;
      const share = last.usedBytes / last.totalBytes;
      // An open risk goes by the average rate and by two days, so that it does not end whenever the writes pause.
      const growth = growthOf(history, isOpen ? 1 : trend.parts);
      const leftMs = growth !== undefined && growth > 0 ? freeOf(last) / growth : Infinity;
      const isSoon = leftMs <= (isOpen ? 2 : 1) * dayMs;
      if (!isSoon && last.freeInodes === undefined && share < (isOpen ? fullShare.end : fullShare.start)) {
        // A new leader has no trend yet, so it cannot tell that a risk which came from the trend is over.
        const mayBeTrend = isOpen && growth === undefined && !history.wasFull;
        return mayBeTrend ? unknown : { state: 'ok', cause: `the ${what} has enough space again` };
      }
      const object = nameOf(node);
      const hours = Math.max(1, Math.round(leftMs / hourMs));
      const forecast = isSoon
        ? `; at the present rate, it is full in about ${hours} hour${hours === 1 ? '' : 's'}`
        : '';
      // A prune does not stop steady growth, so it repairs only a disk that is merely full.
      const isPruneEnough = !isSoon && last.usedBytes - (last.prunableBytes ?? 0) < fullShare.end * last.totalBytes;
      const cause = `${bytesText(freeOf(last))} of ${bytesText(last.totalBytes)} are free${forecast}`;
      const { path, otherFullPaths = [] } = last;
      const subject = path === undefined ? `the ${what} of node ${object}` : `the disk of ${path} on node ${object}`;
      // The node reports no pressure for the disk of a bind mount, so no other check turns this risk into a problem.
      const isFull = path !== undefined && exhaustedResource(last) !== undefined;
      // The disk of a bind mount may be small, so the search for its files starts at a low count.
      const inodes = path === undefined ? undefined : inodeShortage(object, last, { paths: [path], filesMin: 100 });
      const { state, ...advice } = inodes ?? {
        state: `${Math.floor(100 * share)}% full${isSoon ? ' and growing' : ''}`,
        ...(path === undefined
          ? spaceAdvice(object, cause, isPruneEnough ? last.prunableBytes : undefined)
          : bindAdvice(object, cause, path)),
      };
      const description = {
        object,
        title: `${subject} is ${state}${otherFullPaths.map((one) => `, and that of ${one} is full`).join('')}`,
        ...advice,
        nodeIds: [node.id],
        disk: { ...last.disk, isFull },
        grade: [share >= fullShare.start, share >= 0.9, share >= 0.95, isSoon, inodes, ...otherFullPaths].filter(
          Boolean,
        ).length,
      };
      return isFull ? { state: 'failing', description, delayMs: flapMs } : risk(description);
    },
  });
}

export function diskFilling(): Check {
  return fillingCheck({
    kind: 'disk-filling',
    what: 'disk',
    usageOf: ({ diskBytes = 0, diskTotalBytes = 0, checkpointBytes = 0, prunableBytes }) => ({
      usedBytes: Math.max(0, diskBytes - checkpointBytes),
      totalBytes: diskTotalBytes,
      prunableBytes,
      disk: nodeDisk,
    }),
    isLow: ({ diskPressure }) => diskPressure !== undefined,
  });
}

export function poolFilling(): Check {
  return fillingCheck({
    kind: 'pool-filling',
    what: 'volume pool',
    usageOf: ({ poolBytes = 0, poolTotalBytes = 0 }) => ({
      usedBytes: poolBytes,
      totalBytes: poolTotalBytes,
      disk: poolDisk,
    }),
    isLow: ({ poolPressure }) => poolPressure !== undefined,
  });
}

export function bindFilling(): Check {
  return fillingCheck({
    kind: 'bind-filling',
    what: 'disk of a bind mount',
    usageOf(stats) {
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
    isLow: () => false,
  });
}
