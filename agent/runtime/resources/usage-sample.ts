import { readFileSync } from 'node:fs';
import type { HostFacts } from '../../host/index.ts';
import { cgroupRoot } from './cgroups.ts';

export interface UsageSample {
  readonly cpuTotalNs: number;
  /** The memory usage without inactive page cache, as in `docker stats`, or 0 on a host without the memory controller. */
  readonly memoryBytes: number;
  /** The memory limit, or 0 if there is none. */
  readonly memoryLimitBytes: number;
}

/**
 * Reads the part of a container's usage that is cheap enough to poll. The cgroup files are in memory, so synchronous reads are the
 * cheapest. Throws if the cgroup is gone.
 */
export function sampleUsage({ cgroupMode, hasMemoryController }: HostFacts, path: string): UsageSample {
  const isUnified = cgroupMode === 'v2';
  const read = (controller: string, file: string, pattern: RegExp = /^(\d+)/): number =>
    Number(
      pattern.exec(readFileSync(`${cgroupRoot}/${isUnified ? '' : controller}/${path}/${file}`, 'utf8'))?.[1] ?? 0,
    );
  const cpuTotalNs = isUnified
    ? read('cpu', 'cpu.stat', /^usage_usec (\d+)/m) * 1000
    : read('cpuacct', 'cpuacct.usage');
  if (!hasMemoryController) return { cpuTotalNs, memoryBytes: 0, memoryLimitBytes: 0 };
  const used = read('memory', isUnified ? 'memory.current' : 'memory.usage_in_bytes');
  const cache = read('memory', 'memory.stat', isUnified ? /^inactive_file (\d+)/m : /^total_inactive_file (\d+)/m);
  const limit = read('memory', isUnified ? 'memory.max' : 'memory.limit_in_bytes');
  return {
    cpuTotalNs,
    memoryBytes: Math.max(0, used - cache),
    memoryLimitBytes: Number.isSafeInteger(limit) ? limit : 0,
  };
}
