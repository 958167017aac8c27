import { existsSync, readFileSync } from 'node:fs';
import type { PacketDrop } from '../../../proto/model/index.ts';
import { perCpuValues } from '../../../proto/model/network/kernel-tables.ts';
import { inNamespace, run } from '../../host/index.ts';

/** Counts of dropped packets by cause. They cover the drops that nf_tables tracing cannot see. */
export type DropCounters = ReadonlyMap<string, number>;

const legacyPrograms = { ip_tables_names: 'iptables-legacy', ip6_tables_names: 'ip6tables-legacy' };

/** `isRouter` says that the namespace should forward packets, as the host's and a gateway's do. */
export async function readDropCounters(namespace: string | undefined, isRouter: boolean): Promise<DropCounters> {
  const read = (name: string): string => {
    const path = name.startsWith('/') ? name : `/proc/thread-self/net/${name}`;
    const text = (): string => (existsSync(path) ? readFileSync(path, 'latin1') : '');
    return namespace === undefined ? text() : inNamespace(namespace, text);
  };
  const total = (file: string, column: string): number =>
    perCpuValues(read(`stat/${file}`), column).reduce((sum, count) => sum + count, 0);
  const statistics = read('snmp') + read('netstat');
  const counters = new Map([
    [
      'reverse path filtering (sysctl rp_filter): the route back to the sender uses another interface',
      statistic(statistics, 'TcpExt', 'IPReversePathFilter'),
    ],
    ['bad UDP checksums: try turning off checksum offload on the sender', statistic(statistics, 'Udp', 'InCsumErrors')],
    [
      'a full listen queue: the application does not accept connections',
      statistic(statistics, 'TcpExt', 'ListenOverflows'),
    ],
    ['a missing route', statistic(statistics, 'IpExt', 'InNoRoutes')],
    ['a full conntrack table (sysctl nf_conntrack_max)', total('nf_conntrack', 'drop')],
    [
      'a full neighbour table (sysctl gc_thresh3)',
      total('arp_cache', 'table_fulls') + total('ndisc_cache', 'table_fulls'),
    ],
  ]);
  if (isRouter)
    counters.set(
      "a hop limit (TTL) that has run out: raise the sender's, since a container is one hop behind its host",
      statistic(statistics, 'Ip', 'InHdrErrors'),
    );
  if (isRouter && read('/proc/sys/net/ipv4/ip_forward').trim() === '0')
    counters.set('disabled IP forwarding (sysctl ip_forward)', statistic(statistics, 'Ip', 'InAddrErrors'));
  for (const [, program] of Object.entries(legacyPrograms).filter(([file]) => read(file) !== '')) {
    const options = { timeoutMs: 20_000, ...(namespace === undefined ? {} : { networkNamespace: namespace }) };
    const saved = await run(`${program}-save`, ['--counters'], options).catch(() => undefined);
    for (const [rule, packets] of droppingRules(saved?.stdout ?? ''))
      counters.set(`the firewall rule ${program} ${rule}`, packets);
  }
  return counters;
}

export function risenCounters(before: DropCounters, after: DropCounters): Omit<PacketDrop, 'containerId'>[] {
  return [...after].flatMap(([cause, packets]) =>
    packets > (before.get(cause) ?? packets) ? [{ evidence: 'counter', cause }] : [],
  );
}

/** Reads one counter from the text of /proc/net/snmp or /proc/net/netstat, in which each group has a line of names and a line of values. */
function statistic(text: string, group: string, name: string): number {
  const [names = [], values = []] = text
    .split('\n')
    .flatMap((line) => (line.startsWith(`${group}:`) ? [line.split(' ')] : []));
  return Number(values[names.indexOf(name)] ?? 0);
}

/** The DROP and REJECT rules and policies in the output of `iptables-save --counters`. */
function droppingRules(saved: string): DropCounters {
  const rules = new Map<string, number>();
  let table = '';
  for (const line of saved.split('\n')) {
    if (line.startsWith('*')) table = line === '*filter' ? '' : `-t ${line.slice(1)} `;
    const policy = /^:(\S+) DROP \[(\d+):/.exec(line);
    if (policy !== null) rules.set(`${table}-P ${policy[1]} DROP`, Number(policy[2]));
    const [, packets, rule] = /^\[(\d+):\d+\] (-A .* -j (?:DROP|REJECT)(?: .*)?)$/.exec(line) ?? [];
    if (rule !== undefined) rules.set(table + rule, (rules.get(table + rule) ?? 0) + Number(packets));
  }
  return rules;
}
