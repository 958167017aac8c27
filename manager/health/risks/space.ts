import type { Node } from '../../../proto/model/index.ts';
import { exhaustedResource, type Fullness } from '../../../proto/base/free-space.ts';
import { quoteForShell } from '../../../proto/base/text/command-line.ts';
import { covered, flapMs, nameOf, suggest, suggestOn, unknown, type Check, type Description } from '../check.ts';
import { fullShare, type Sample, type Space, type UsageHistory } from '../facts/disk-usage.ts';
import type { Facts } from '../facts/index.ts';
import type { ProblemKind } from '../kinds.ts';
import { nodeStatsCheck } from './node-stats.ts';
import { bytesText, dayMs, minuteMs, risk } from './risk.ts';

/** A trend needs half an hour of samples. */
const trend = { spanMsMin: 30 * minuteMs, parts: 3 } as const;
const hourMs = 60 * minuteMs;

/**
 * Returns how many bytes of free space are lost each millisecond, or undefined if the history is too short. The result is the lowest rate
 * among `parts` equal parts of the history, so that a single large write, such as an image pull, is no trend.
 */
function growthOf({ last, samples }: UsageHistory, parts: number): number | undefined {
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

interface Filling {
  readonly kind: ProblemKind;
  readonly what: string;
  readonly space: Space;
  /** Whether the space is so short that a problem is listed in place of the risk. */
  readonly isLow: (description: Node['description']) => boolean;
}

function fillingCheck(facts: Facts, { kind, what, space, isLow }: Filling): Check {
  return nodeStatsCheck(facts, kind, (node, _, { isOpen }, view) => {
    const history = facts.disks.historyOf(node.id, space);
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
      const wasFull = history.wasFull || view.get('PROBLEM', `${kind}/${node.id}`)?.start.isRisk !== true;
      const mayBeTrend = isOpen && growth === undefined && !wasFull;
      return mayBeTrend ? unknown : { state: 'ok', cause: `the ${what} has enough space again` };
    }
    const object = nameOf(node);
    const hours = Math.max(1, Math.round(leftMs / hourMs));
    const forecast = isSoon ? `; at the present rate, it is full in about ${hours} hour${hours === 1 ? '' : 's'}` : '';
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
      grade: [share >= fullShare.start, share >= 0.9, share >= 0.95, isSoon, inodes, ...otherFullPaths].filter(Boolean)
        .length,
    };
    return isFull ? { state: 'failing', description, delayMs: flapMs } : risk(description);
  });
}

export function diskFilling(facts: Facts): Check {
  const isLow: Filling['isLow'] = ({ diskPressure }) => diskPressure !== undefined;
  return fillingCheck(facts, { kind: 'disk-filling', what: 'disk', space: 'disk', isLow });
}

export function poolFilling(facts: Facts): Check {
  const isLow: Filling['isLow'] = ({ poolPressure }) => poolPressure !== undefined;
  return fillingCheck(facts, { kind: 'pool-filling', what: 'volume pool', space: 'pool', isLow });
}

export function bindFilling(facts: Facts): Check {
  return fillingCheck(facts, { kind: 'bind-filling', what: 'disk of a bind mount', space: 'bind', isLow: () => false });
}
