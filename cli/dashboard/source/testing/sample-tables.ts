import { setTimeout as sleep } from 'node:timers/promises';
import type { LogRecord } from '../../../../proto/gen/tallship/v1/LogRecord.ts';
import { decode, encode } from '../../../../proto/rpc/index.ts';
import type { Service, Snapshot } from '../../api.ts';
import type { Tables } from '../../routes.ts';
import type { HostUsage, LogQuery, ServiceUsage } from '../../tables-api.ts';
import { describeDomain, describeFloatingIp } from '../domains.ts';
import { searchLog } from '../log-search.ts';
import { describeTimeline } from '../timeline.ts';
import { describeVolumes } from '../volumes.ts';

export const sampleMarkup = '<img src=x onerror=alert(1)>';
const [mib, gib, hourMs] = [1024 ** 2, 1024 ** 3, 3_600_000];
const historyLines = 5000;
const addresses = [
  { address: '192.0.2.10', state: 'active', node: 'h2', sinceMs: Date.now() - hourMs, standbys: ['h1', 'h3'] },
  { address: '2001:db8::10', state: 'unassigned', obstacles: { h1: `no interface is on its subnet ${sampleMarkup}` } },
];
const events = [
  {
    type: 'deploy',
    outcome: 'success',
    title: 'the deploy of stack shop succeeded',
    stack: 'shop',
    actor: 'alice@laptop',
    detail: `revision 7; ${sampleMarkup}`,
  },
  {
    type: 'canary',
    outcome: 'failure',
    title: 'the canary of blog_web failed',
    stack: 'blog',
    detail: '31 of 120 requests (25.8%) failed on the new version, and 0 of 1080 requests on the previous one',
  },
  { type: 'floating-ip', outcome: 'success', title: 'floating IP 192.0.2.10 moved from h1 to h2' },
  { type: 'node', outcome: 'failure', title: 'node h1 went down', detail: 'no heartbeat for 15 s' },
  { type: 'backup', outcome: 'info', title: 'backup 5f0c2d9a41b7 is running' },
].map((event, index) => ({ ...event, atMs: Date.now() - (index + 0.1) ** 2 * hourMs }));

/** Made-up usage, volumes, domains, events and logs for a sample cluster. The first of each have faults. */
export function sampleTables({ services, hosts }: Snapshot): Tables {
  const ofService = ({ id }: Service, index: number): [string, ServiceUsage] => [
    id,
    {
      cpuPercent: (index * 37.3) % 140,
      memoryBytes: (20 + ((index * 173) % 1500)) * mib,
    },
  ];
  const ofHost = (index: number): HostUsage => ({
    cores: { used: 0.6 + ((index * 1.3) % 3), total: 4 },
    memoryBytes: { used: (3 + ((index * 5) % 12)) * gib, total: 16 * gib },
    diskBytes: { used: (186 - ((index * 47) % 150)) * gib, total: 200 * gib },
  });
  return {
    resources: async () => ({
      services: Object.fromEntries(services.map(ofService)),
      hosts: Object.fromEntries(hosts.map(({ id }, index) => [id, ofHost(index)])),
    }),
    volumes: async () => volumesOf(services.filter(({ name }) => /(db|queue|search|cache)$/.test(name))),
    domains: async () => services.filter(({ domains }) => domains.length > 0).map(domainOf),
    floatingIps: async () =>
      decode('FloatingIpList', encode('FloatingIpList', { addresses })).addresses.map(describeFloatingIp),
    timeline: async () => describeTimeline(decode('Timeline', encode('Timeline', { events }))),
    log: (query, signal) => searchLog(records(query, signal), query, signal),
  };
}

function volumesOf(users: readonly Service[]): ReturnType<typeof describeVolumes> {
  const nowMs = Date.now();
  const copies = users.map(({ name }, index) => ({
    source: `${name}-data`,
    hostname: `h${(index % 3) + 1}`,
    status: 'active',
    services: [name],
    ...(name.endsWith('db') && {
      protection: { standbys: [{ hostname: 'h4', ageMs: index === 2 ? hourMs : 12_000 }] },
    }),
  }));
  const run = (ageMs: number, isSaved: (index: number) => boolean): object => ({
    state: 'BACKUP_COMPLETE',
    manifestId: 'm',
    finishedAtMs: nowMs - ageMs,
    items: copies.map(({ source }, index) => ({
      sources: [{ source }],
      ...(index !== 1 && isSaved(index)
        ? { snapshotId: 's', capturedAtMs: nowMs - ageMs, bytes: (index + 1) * 310 * mib }
        : { error: 'the volume could not be frozen within 10s' }),
    })),
  });
  const overview = {
    repository: 's3:https://s3.example.com/backups',
    runs: [run(5 * hourMs, (index) => index !== 3), run(77 * hourMs, () => true)],
  };
  const list = decode('VolumeList', encode('VolumeList', { copies }));
  const cache = { source: 'f3a9', target: '/tmp/cache', isAnonymous: true, exclusion: 'it is disposable' };
  const inventory = users.slice(0, 1).map(({ name }) => ({ ...cache, service: name, nodeId: 'h2', hostname: 'h2' }));
  const { data } = decode('DataList', encode('DataList', { data: inventory }));
  return describeVolumes(list.copies, decode('BackupOverview', encode('BackupOverview', overview)), nowMs, data);
}

function domainOf(
  { id, name, stack, health, domains: [host = ''] }: Service,
  index: number,
): ReturnType<typeof describeDomain> {
  const expiring = {
    state: 'expiring',
    expiresAtMs: Date.now() + 150 * hourMs,
    error: `${host} resolves to no ingress node`,
  };
  const certificate =
    index === 1 ? expiring : { state: 'valid', expiresAtMs: Date.now() + (1400 + index * 24) * hourMs };
  const status = {
    host,
    serviceId: id,
    service: name,
    stack,
    health: index === 3 ? 'maintenance' : health === 'degraded' ? 'degraded' : 'healthy',
    port: 8080,
    options: index === 2 ? ['allow-from 192.0.2.0/24 2001:db8::/32', 'password'] : [],
    readyTasks: 3,
    desiredTasks: 3,
    certificate,
  };
  return describeDomain(decode('RouteStatus', encode('RouteStatus', status)));
}

async function* records({ untilMs }: LogQuery, signal: AbortSignal): AsyncGenerator<LogRecord | 'caughtUp'> {
  const record = (index: number, atMs: number): LogRecord => {
    const isError = index % 11 === 0;
    const text = isError
      ? `error: payment ${index} was declined: ${sampleMarkup}`
      : `GET /orders/${index} 200 ${index % 90}ms`;
    const ids = { nodeId: 'n', serviceId: 's', taskId: 't', position: '' };
    return { ...ids, atMs, slot: (index % 3) + 1, stream: isError ? 2 : 1, line: Buffer.from(text), gap: false };
  };
  const startMs = Date.parse('2026-01-02T10:00:00Z');
  for (let index = 0; index < historyLines && startMs + index * 1037 <= (untilMs ?? Infinity); index += 1)
    yield record(index, startMs + index * 1037);
  if (untilMs !== undefined) return;
  yield 'caughtUp';
  for (let index = historyLines; ; index += 1) yield await sleep(300, record(index, Date.now()), { signal });
}
