/** Kernel tables that drop packets silently when they are full. The agent and `doctor` read the same files. */

export interface KernelTable {
  readonly name: 'neighbour_ipv4' | 'neighbour_ipv6' | 'conntrack';
  readonly entries: number;
  readonly limit: number;
  /** The sysctl that sets `limit`. */
  readonly sysctl: string;
  /** How often an entry was refused or evicted for lack of room, since boot. */
  readonly overflows: number;
}

export const isCrowded = ({ entries, limit }: KernelTable): boolean => entries >= limit * 0.8;
export const isFull = ({ entries, limit }: KernelTable): boolean => entries >= limit * 0.99;

const sources = [
  { name: 'neighbour_ipv4', statistics: 'arp_cache', sysctl: 'net.ipv4.neigh.default.gc_thresh3' },
  { name: 'neighbour_ipv6', statistics: 'ndisc_cache', sysctl: 'net.ipv6.neigh.default.gc_thresh3' },
  { name: 'conntrack', statistics: 'nf_conntrack', sysctl: 'net.netfilter.nf_conntrack_max' },
] as const;

const sysctlFile = (name: string): string => `/proc/sys/${name.replaceAll('.', '/')}`;
const statisticsFile = (name: string): string => `/proc/net/stat/${name}`;
/**
 * The file with the number of conntrack entries. It is needed because some kernels, such as Ubuntu's, have no statistics file for
 * conntrack.
 */
const conntrackCountFile = sysctlFile('net.netfilter.nf_conntrack_count');

export const kernelTableFiles: readonly string[] = [
  ...sources.flatMap(({ statistics, sysctl }) => [statisticsFile(statistics), sysctlFile(sysctl)]),
  conntrackCountFile,
];

/**
 * Reads the usage of the neighbour and conntrack tables. `read` must return '' for a missing file. Only the machine's initial network
 * namespace shows the neighbour tables.
 */
export function readKernelTables(read: (path: string) => string): KernelTable[] {
  return sources.flatMap(({ name, statistics, sysctl }) => {
    const limit = Number(read(sysctlFile(sysctl)));
    const text = read(statisticsFile(statistics));
    const entries = name === 'conntrack' ? Number(read(conntrackCountFile)) : perCpuValues(text, 'entries')[0];
    if (limit === 0 || entries === undefined) return [];
    const counts = ['table_fulls', 'drop', 'early_drop'].flatMap((column) => perCpuValues(text, column));
    return [{ name, entries, limit, sysctl, overflows: counts.reduce((sum, count) => sum + count, 0) }];
  });
}

/** A column of a file in /proc/net/stat, which has a line of names and then a line of hexadecimal values for each CPU. */
export function perCpuValues(text: string, column: string): number[] {
  const [names = [], ...rows] = text.split('\n').map((line) => line.trim().split(/\s+/));
  return rows.flatMap((row) => row[names.indexOf(column)] || []).map((value) => Number.parseInt(value, 16));
}
