import { readFile } from 'node:fs/promises';
import { availableParallelism, totalmem } from 'node:os';
import { join } from 'node:path';
import { timestamp } from '../context.ts';
import type { Context } from '../context.ts';
import { cgroupRoot } from './cgroups.ts';
import type { NetworkUsage, Usage } from '../runtime-port.ts';
import { cgroupPathOf } from '../spec-context.ts';
import type { ContainerEntry } from '../container-entry.ts';

/** Nanoseconds per clock tick. USER_HZ is 100 on every architecture that Node runs on. */
const nsPerTick = 1e7;

/** A running container's resource usage, from its cgroups and network devices. */
export async function readUsage(context: Context, entry: ContainerEntry): Promise<Usage> {
  const path = cgroupPathOf(context, entry);
  const [groups, networks, hostCpuNs] = await Promise.all([
    context.facts.cgroupMode === 'v2' ? unifiedUsage(join(cgroupRoot, path)) : legacyUsage(path),
    networkUsage(entry.container.pid),
    hostCpu(),
  ]);
  return { readAt: timestamp(context.clock), hostCpuNs, onlineCpus: availableParallelism(), networks, ...groups };
}

type CgroupUsage = Omit<Usage, 'readAt' | 'hostCpuNs' | 'onlineCpus' | 'networks'>;

async function unifiedUsage(directory: string): Promise<CgroupUsage> {
  const [cpu, memory, current, peak, limit, pids, pidsMax, io] = await Promise.all([
    readPairs(join(directory, 'cpu.stat')),
    readPairs(join(directory, 'memory.stat')),
    readNumber(join(directory, 'memory.current')),
    readNumber(join(directory, 'memory.peak')),
    readNumber(join(directory, 'memory.max')),
    readNumber(join(directory, 'pids.current')),
    readNumber(join(directory, 'pids.max')),
    readText(join(directory, 'io.stat')),
  ]);
  return {
    cpuTotalNs: (cpu['usage_usec'] ?? 0) * 1000,
    cpuUserNs: (cpu['user_usec'] ?? 0) * 1000,
    cpuSystemNs: (cpu['system_usec'] ?? 0) * 1000,
    periods: cpu['nr_periods'] ?? 0,
    throttledPeriods: cpu['nr_throttled'] ?? 0,
    throttledNs: (cpu['throttled_usec'] ?? 0) * 1000,
    memoryBytes: current,
    memoryMaxBytes: peak,
    memoryLimitBytes: limit === 0 ? totalmem() : Math.min(limit, totalmem()),
    memoryDetail: memory,
    pids,
    pidsLimit: pidsMax,
    blockReadBytes: sumOf(io, /rbytes=(\d+)/g),
    blockWriteBytes: sumOf(io, /wbytes=(\d+)/g),
  };
}

async function legacyUsage(path: string): Promise<CgroupUsage> {
  const file = (controller: string, name: string): string => join(cgroupRoot, controller, path, name);
  const [total, perCpu, ticks, cpu, memory, current, peak, limit, pids, pidsMax, io] = await Promise.all([
    readNumber(file('cpuacct', 'cpuacct.usage')),
    readText(file('cpuacct', 'cpuacct.usage_percpu')),
    readPairs(file('cpuacct', 'cpuacct.stat')),
    readPairs(file('cpu', 'cpu.stat')),
    readPairs(file('memory', 'memory.stat')),
    readNumber(file('memory', 'memory.usage_in_bytes')),
    readNumber(file('memory', 'memory.max_usage_in_bytes')),
    readNumber(file('memory', 'memory.limit_in_bytes')),
    readNumber(file('pids', 'pids.current')),
    readNumber(file('pids', 'pids.max')),
    readText(file('blkio', 'blkio.throttle.io_service_bytes_recursive')),
  ]);
  return {
    cpuTotalNs: total,
    cpuUserNs: (ticks['user'] ?? 0) * nsPerTick,
    cpuSystemNs: (ticks['system'] ?? 0) * nsPerTick,
    perCpuNs: perCpu.split(/\s+/).filter(Boolean).map(Number),
    periods: cpu['nr_periods'] ?? 0,
    throttledPeriods: cpu['nr_throttled'] ?? 0,
    throttledNs: cpu['throttled_time'] ?? 0,
    memoryBytes: current,
    memoryMaxBytes: peak,
    memoryLimitBytes: limit === 0 ? totalmem() : Math.min(limit, totalmem()),
    memoryDetail: memory,
    pids,
    pidsLimit: pidsMax,
    blockReadBytes: sumOf(io, /Read (\d+)/g),
    blockWriteBytes: sumOf(io, /Write (\d+)/g),
  };
}

/** Reads the traffic counters of each interface in the container's network namespace, except loopback. */
async function networkUsage(pid: number): Promise<Record<string, NetworkUsage>> {
  const lines = (await readText(`/proc/${pid}/net/dev`)).split('\n').slice(2);
  const devices = lines.flatMap((line): [string, NetworkUsage][] => {
    const [name = '', counters = ''] = line.split(':');
    const values = counters.trim().split(/\s+/).map(Number);
    if (counters === '' || name.trim() === 'lo') return [];
    const [rxBytes = 0, rxPackets = 0, rxErrors = 0, rxDropped = 0] = values;
    const [txBytes = 0, txPackets = 0, txErrors = 0, txDropped = 0] = values.slice(8);
    return [[name.trim(), { rxBytes, rxPackets, rxErrors, rxDropped, txBytes, txPackets, txErrors, txDropped }]];
  });
  return Object.fromEntries(devices);
}

/**
 * The host's total CPU time in nanoseconds: the sum of user, nice, system, idle, iowait, irq, softirq and steal. Guest time is already part
 * of user time.
 */
async function hostCpu(): Promise<number> {
  const [line = ''] = (await readText('/proc/stat')).split('\n', 1);
  const ticks = line.trim().split(/\s+/).slice(1, 9).map(Number);
  return ticks.reduce((sum, value) => sum + value, 0) * nsPerTick;
}

/** Reads a cgroup or /proc file, and returns an empty string if it cannot be read. */
async function readText(path: string): Promise<string> {
  return readFile(path, 'utf8').catch(() => '');
}

/** Reads a number from a cgroup file. Returns 0 for `max` and for a missing file. */
async function readNumber(path: string): Promise<number> {
  const value = Number((await readText(path)).trim());
  return Number.isFinite(value) ? value : 0;
}

async function readPairs(path: string): Promise<Record<string, number>> {
  const lines = (await readText(path)).split('\n').filter(Boolean);
  return Object.fromEntries(lines.map((line) => line.split(' ')).map(([name = '', value]) => [name, Number(value)]));
}

/** How many of a container's processes the kernel has killed for lack of memory. 0 once its cgroup is gone. */
export async function oomKills(context: Context, entry: ContainerEntry): Promise<number> {
  const path = cgroupPathOf(context, entry);
  const file = context.facts.cgroupMode === 'v2' ? [path, 'memory.events'] : ['memory', path, 'memory.oom_control'];
  return (await readPairs(join(cgroupRoot, ...file)))['oom_kill'] ?? 0;
}

/** The cgroup that lists a container's processes. */
export function processCgroupOf(context: Context, entry: ContainerEntry): string {
  return join(cgroupRoot, context.facts.cgroupMode === 'v2' ? '' : 'pids', cgroupPathOf(context, entry));
}

/** The host PIDs of all of a container's processes. */
export async function processIds(context: Context, entry: ContainerEntry): Promise<number[]> {
  const directory = processCgroupOf(context, entry);
  return (await readText(join(directory, 'cgroup.procs'))).split('\n').filter(Boolean).map(Number);
}

function sumOf(text: string, pattern: RegExp): number {
  return text.matchAll(pattern).reduce((total, match) => total + Number(match[1]), 0);
}
