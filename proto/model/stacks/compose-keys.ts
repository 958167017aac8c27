/** How the fields of a spec are written in a Compose file. */
import type { FileReference } from '../../gen/tallship/v1/FileReference.ts';
import type { Mount } from '../../gen/tallship/v1/Mount.ts';
import type { NetworkWish } from '../../gen/tallship/v1/NetworkWish.ts';
import type { PublishedPort } from '../../gen/tallship/v1/PublishedPort.ts';
import type { Ulimit } from '../../gen/tallship/v1/Ulimit.ts';
import { formatBitRate } from '../network/bandwidth.ts';
import { cutAlike } from '../network/port-index.ts';
import { formatPorts } from '../network/port-range.ts';

export interface ComposeKey {
  /** The field's Compose key, relative to its parent's key. Empty for a message whose fields are keys of its parent. */
  readonly key: string;
  /** Formats the field's whole value as it is written in a Compose file. */
  readonly text?: (value: never) => string;
  /**
   * True if zero is a meaningful setting. Otherwise, for a field with `text`, zero, false or an empty list means that the key is not set.
   */
  readonly hasZero?: boolean;
  /** Writes an item of a list in its short syntax. */
  readonly item?: (item: never) => string;
  /** The fields of a list item that its short syntax (see `item`) already shows. */
  readonly written?: readonly string[];
  /** Splits a list's items where they partly overlap those of the list that it is compared with. */
  readonly split?: (own: readonly never[], other: readonly never[]) => readonly unknown[];
  /** Splits a list item into a key and a value, for a list that is a mapping in the Compose file. */
  readonly pair?: (item: never) => readonly [key: string, value: string];
  /** True if the field is a mapping whose keys the user chooses, such as labels. */
  readonly isMapping?: boolean;
  /** True if no Compose key sets the field. It either changes with another field or has its own line in a plan. */
  readonly isDerived?: boolean;
}

const choice = (value: string): string =>
  value
    .replace(/^(FAILURE|RESTART)_/, '')
    .replaceAll('_', '-')
    .toLowerCase();
const octal = (mode: number): string => `0${mode.toString(8)}`;
const words = (list: readonly string[]): string => JSON.stringify(list);
const mapping = (key: string): ComposeKey => ({ key, isMapping: true });
const duration = (ms: number): string => (ms === 0 ? '0s' : inUnit(ms, { h: 3600_000, m: 60_000, s: 1000, ms: 1 }));
const period = (key: string): ComposeKey => ({ key, text: duration, hasZero: true });
const derived: ComposeKey = { key: '', isDerived: true };
const files = { item: ({ source, target }: FileReference) => `${source} as ${target}`, written: ['source', 'target'] };

/**
 * The Compose keys of spec fields, indexed by `field` or `parent.field`. The key of any other field is its name in snake case, without its
 * unit; see `composeKeyOf`.
 */
const composeKeys: Readonly<Record<string, string | ComposeKey>> = {
  task: '',
  container: '',
  '.labels': mapping('deploy.labels'),
  '.mode': { key: 'deploy.mode', text: choice },
  replicas: 'deploy.replicas',
  update: 'deploy.update_config',
  rollback: 'deploy.rollback_config',
  maxConcurrent: 'deploy.max_concurrent',
  endpointMode: { key: 'deploy.endpoint_mode', text: choice },
  failureAction: { key: 'failure_action', text: choice },
  order: { key: 'order', text: choice },
  ports: {
    key: 'ports',
    item: portText,
    written: ['protocol', 'targetPort', 'publishedPort', 'count', 'hostIp', 'mode'],
    split: cutAlike,
  },
  limits: 'deploy.resources.limits',
  reservations: 'deploy.resources.reservations',
  nanoCpus: { key: 'cpus', text: (nanoCpus: number) => String(nanoCpus / 1e9) },
  generic: 'generic_resources',
  inboundBitsPerSecond: { key: 'x-bandwidth-in', text: formatBitRate },
  outboundBitsPerSecond: { key: 'x-bandwidth-out', text: formatBitRate },
  restart: 'deploy.restart_policy',
  condition: { key: 'condition', text: choice },
  placement: 'deploy.placement',
  spread: { key: 'preferences', item: (spread: string) => `spread: ${spread}` },
  networks: { key: 'networks', item: ({ network }: NetworkWish) => network, written: ['network'] },
  driverOptions: mapping('driver_opts'),
  ipv4: 'ipv4_address',
  'networks.ipv6': 'ipv6_address',
  mac: 'mac_address',
  gatewayPriority: 'gw_priority',
  logDriver: 'logging',
  'logDriver.name': 'driver',
  'logDriver.options': mapping('options'),
  'container.command': { key: 'entrypoint', text: words },
  clearEntrypoint: { key: 'entrypoint', text: () => '[]' },
  args: { key: 'command', text: words },
  clearCommand: { key: 'command', text: () => '[]' },
  command: { key: 'command', text: words },
  env: { key: 'environment', pair: (entry: string) => [entry.replace(/=.*/s, ''), entry.replace(/^[^=]*=?/, '')] },
  groups: 'group_add',
  labels: mapping('labels'),
  annotations: mapping('annotations'),
  sysctls: mapping('sysctls'),
  links: mapping('links'),
  storageOptions: mapping('storage_opt'),
  stopGraceMs: period('stop_grace_period'),
  monitorMs: period('monitor'),
  delayMs: period('delay'),
  openStdin: 'stdin_open',
  mounts: { key: 'volumes', item: mountText, written: ['type', 'source', 'target', 'readOnly'] },
  propagation: 'bind.propagation',
  createHostPath: 'bind.create_host_path',
  nonRecursive: { key: 'bind.recursive', text: () => 'disabled' },
  noCopy: 'volume.nocopy',
  subpath: 'volume.subpath',
  volumeDriver: 'driver',
  volumeOptions: mapping('driver_opts'),
  volumeLabels: mapping('labels'),
  tmpfsSizeBytes: 'tmpfs.size',
  tmpfsMode: { key: 'tmpfs.mode', text: octal },
  tmpfsOptions: 'tmpfs',
  secrets: { key: 'secrets', ...files },
  configs: { key: 'configs', ...files },
  mode: { key: 'mode', text: octal },
  healthCheck: 'healthcheck',
  test: { key: 'test', text: words },
  ulimits: { key: 'ulimits', pair: ({ name, soft, hard }: Ulimit) => [name, `soft ${soft}, hard ${hard}`] },
  dns: '',
  servers: 'dns',
  search: 'dns_search',
  'dns.options': 'dns_opt',
  pidMode: 'pid',
  ipcMode: 'ipc',
  utsMode: 'uts',
  cgroupnsMode: 'cgroup',
  pullRefreshMs: 'pull_refresh_after',
  cdiDevices: 'devices',
  exposedPorts: 'expose',
  cgroupLimits: '',
  memorySwapBytes: 'memswap_limit',
  memorySwappiness: 'mem_swappiness',
  cpuRealtimePeriodUs: 'cpu_rt_period',
  cpuRealtimeRuntimeUs: 'cpu_rt_runtime',
  cpusetCpus: 'cpuset',
  blkioWeight: 'blkio_config.weight',
  blkioWeightDevices: 'blkio_config.weight_device',
  blkioReadBps: 'blkio_config.device_read_bps',
  blkioWriteBps: 'blkio_config.device_write_bps',
  blkioReadIops: 'blkio_config.device_read_iops',
  blkioWriteIops: 'blkio_config.device_write_iops',
  subnets: 'ipam.config',
  cidr: 'subnet',
  range: 'ip_range',
  ipv6: 'enable_ipv6',
  ...Object.fromEntries(
    ['engineJson', 'exactDurationsNs', 'forceUpdate', 'imageContent', 'platforms', 'project', 'registryAuth'].map(
      (field) => [field, derived],
    ),
  ),
};

const unitTexts: Readonly<Record<string, (value: number) => string>> = {
  Ms: duration,
  Bytes: (bytes) => inUnit(bytes, { g: 2 ** 30, m: 2 ** 20, k: 2 ** 10 }),
};

/** The Compose key of a spec field. `parent` is the field that holds the message: empty for a service, and `spec` for any other object. */
export function composeKeyOf(parent: string, field: string): ComposeKey {
  const [, name = field, unit = ''] = /^(.*)(Ms|Us|Bytes)$/.exec(field) ?? [];
  const entry =
    composeKeys[`${parent}.${field}`] ?? composeKeys[field] ?? name.replace(/[A-Z]/g, (one) => `_${one.toLowerCase()}`);
  const text = unitTexts[unit];
  return typeof entry === 'string' ? { key: entry, ...(text && { text }) } : entry;
}

/** Formats a value in the largest unit that divides it exactly. */
function inUnit(value: number, units: Readonly<Record<string, number>>): string {
  const [name = '', size = 1] = Object.entries(units).find(([, one]) => value % one === 0) ?? [];
  return `${value / size}${name}`;
}

function portText(port: PublishedPort): string {
  const { hostIp, publishedPort, protocol, mode } = port;
  const address = hostIp === '' ? '' : `${hostIp.includes(':') ? `[${hostIp}]` : hostIp}:`;
  const published =
    publishedPort === 0 && hostIp === '' ? '' : `${publishedPort === 0 ? '' : formatPorts(port, 'publishedPort')}:`;
  return `${address}${published}${formatPorts(port, 'targetPort')}${protocol === 'UDP' ? '/udp' : ''}${mode === 'HOST' ? ' (mode: host)' : ''}`;
}

function mountText({ type, source, target, readOnly, project }: Mount): string {
  const from = project?.key.replace(/^[^/]*/, '.').replace(/^\.\/(?=\.\.)/, '') || source;
  const kind = type === 'TMPFS' || type === 'IMAGE' ? ` (type: ${choice(type)})` : '';
  return `${from === '' ? '' : `${from}:`}${target}${readOnly ? ':ro' : ''}${kind}`;
}
