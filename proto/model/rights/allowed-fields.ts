/**
 * The fields of a spec that a credential with the role `deployer` may set. A field that is not listed is denied, and cannot be granted. The
 * names of other objects, paths, ports and labels are listed as allowed, and checked by their values in manager/api/rights.
 */
import type { Mount } from '../../gen/tallship/v1/Mount.ts';
import { composeKeyOf } from '../stacks/compose-keys.ts';

/**
 * What a deployer may put into a field. `true` allows every value, and `false` requires the grant `key:KEY`.
 * A function selects the values, or the items of a list, that need no grant.
 */
type Rule = boolean | ((value: never) => boolean) | Fields;

interface Fields {
  readonly [field: string]: Rule;
}

function allow(...fields: readonly string[]): Fields {
  return Object.fromEntries(fields.map((field) => [field, true]));
}

function matching(pattern: RegExp): Rule {
  return (text: string) => pattern.test(text);
}

function keysMatching(pattern: RegExp): Rule {
  return (map: object) => Object.keys(map).every((key) => pattern.test(key));
}

/** The capabilities that every container has by default. Adding one needs no grant, because it only undoes `cap_drop`. */
const defaultCapability =
  /^(CAP_)?(AUDIT_WRITE|CHOWN|DAC_OVERRIDE|FOWNER|FSETID|KILL|MKNOD|NET_BIND_SERVICE|NET_RAW|SETFCAP|SETGID|SETPCAP|SETUID|SYS_CHROOT)$/i;
/** The sysctls that need no grant, because they affect only the container's own network or IPC namespace. */
const namespacedSysctl = /^(net\.[\w.-]+|fs\.mqueue\.\w+|kernel\.(shm|msg|sem)\w*)$/;

const hook: Fields = { ...allow('command', 'user', 'workingDir', 'env', 'image'), privileged: false };
const file = allow('source', 'target', 'uid', 'gid', 'mode', 'inEnv');
const update = allow('parallelism', 'delayMs', 'failureAction', 'monitorMs', 'maxFailureRatio', 'order');
const deviceRate = allow('path', 'rate');

const resources: Fields = {
  ...allow('nanoCpus', 'memoryBytes', 'pids', 'inboundBitsPerSecond', 'outboundBitsPerSecond'),
  generic: false,
};

const mount: Fields = {
  ...allow('type', 'source', 'target', 'readOnly', 'createHostPath', 'nonRecursive', 'noCopy', 'subpath'),
  ...allow('volumeLabels', 'tmpfsSizeBytes', 'tmpfsMode'),
  project: allow('key', 'digest', 'nodeId', 'dataRoot', 'seedOnly', 'replaces'),
  propagation: matching(/^r?private$/),
  volumeDriver: matching(/^local$/),
  volumeOptions: keysMatching(/^size$/),
  tmpfsOptions: matching(/^(r[ow]|(no)?(exec|suid)|nodev|noatime|(size|mode|uid|gid|nr_inodes)=\w+%?)$/),
};

const cgroupLimits: Fields = {
  ...allow('memorySwapBytes', 'memorySwappiness', 'cpuShares', 'cpuPeriodUs', 'cpuQuotaUs', 'cpusetCpus'),
  blkioWeight: true,
  blkioWeightDevices: allow('path', 'weight'),
  blkioReadBps: deviceRate,
  blkioWriteBps: deviceRate,
  blkioReadIops: deviceRate,
  blkioWriteIops: deviceRate,
  oomKillDisable: false,
  cpuRealtimePeriodUs: false,
  cpuRealtimeRuntimeUs: false,
};

const container: Fields = {
  ...allow('image', 'imageContent', 'registryAuth', 'pullPolicy', 'pullRefreshMs', 'platform'),
  ...allow('command', 'args', 'clearEntrypoint', 'clearCommand', 'env', 'workingDir', 'user', 'groups', 'labels'),
  ...allow('stopSignal', 'stopGraceMs', 'tty', 'openStdin', 'readOnly', 'init', 'capDrop', 'shmSizeBytes'),
  ...allow('hostname', 'domainname', 'extraHosts', 'exposedPorts', 'volumesFrom'),
  mounts: mount,
  secrets: file,
  configs: file,
  healthCheck: allow('test', 'intervalMs', 'timeoutMs', 'retries', 'startPeriodMs', 'startIntervalMs'),
  ulimits: allow('name', 'soft', 'hard'),
  dns: allow('servers', 'search', 'options'),
  cgroupLimits,
  preStart: hook,
  postStart: hook,
  preStop: hook,
  capAdd: matching(defaultCapability),
  sysctls: keysMatching(namespacedSysctl),
  securityOpt: matching(/^no-new-privileges([=:]\w+)?$/),
  oomScoreAdj: (score: number) => score >= 0,
  networkMode: matching(/^(none|service:.+)$/),
  pidMode: matching(/^(private|service:.+)$/),
  ipcMode: matching(/^(private|shareable|none|service:.+)$/),
  cgroupnsMode: matching(/^private$/),
  utsMode: false,
  usernsMode: false,
  privileged: false,
  devices: false,
  cdiDevices: false,
  deviceCgroupRules: false,
  cgroupParent: false,
  storageOptions: false,
  // Annotations need a grant, because the OCI runtime takes settings from them.
  annotations: false,
};

const specs = {
  service: {
    ...allow('name', 'labels', 'task', 'mode', 'replicas', 'maxConcurrent', 'endpointMode', 'exactDurationsNs'),
    update,
    rollback: update,
    ports: allow('protocol', 'targetPort', 'publishedPort', 'mode', 'name', 'hostIp', 'count'),
  },
  task: {
    container,
    limits: resources,
    reservations: resources,
    restart: allow('condition', 'delayMs', 'maxAttempts', 'windowMs'),
    placement: { ...allow('constraints', 'spread', 'maxReplicasPerNode'), platforms: allow('os', 'architecture') },
    networks: {
      ...allow('network', 'aliases', 'links', 'ipv4', 'ipv6', 'mac', 'gatewayPriority'),
      driverOptions: keysMatching(/^com\.docker\.network\.endpoint\.ifname$/),
    },
    logDriver: {
      name: matching(/^(json-file|local|none)$/),
      options: keysMatching(/^(max-size|max-file|compress|mode|max-buffer-size|tag|labels|env)$/),
    },
    forceUpdate: true,
  },
  network: {
    ...allow('name', 'labels', 'internal', 'attachable', 'ipv6'),
    driver: matching(/^overlay$/),
    driverOptions: keysMatching(/^(encrypted|layout|mtu|com\.docker\.network\.driver\.mtu)$/),
    subnets: false,
  },
  data: allow('name', 'labels', 'data', 'templateDriver'),
} satisfies Fields;

export type SpecKind = keyof typeof specs;

/** The position of a message within a spec: the field that holds it, as `composeKeyOf` takes it, and the message's Compose key. */
interface Place {
  readonly field: string;
  readonly key: string;
}

const roots: Readonly<Record<SpecKind, Place>> = {
  service: { field: '', key: '' },
  task: { field: 'task', key: '' },
  network: { field: 'spec', key: 'networks' },
  data: { field: 'spec', key: '' },
};

/**
 * The Compose keys of the fields that are set although they are not allowed. A service's task is not covered; check it separately with the
 * kind `task`.
 */
export function deniedKeys(kind: SpecKind, spec: object): string[] {
  return [...new Set(deniedIn(specs[kind], spec, roots[kind]))];
}

/** Whether the mount defines a volume that is more than a directory of its own, such as a bind or a device. */
export function definesHostVolume({ volumeDriver, volumeOptions }: Mount): boolean {
  return deniedIn(mount, { volumeDriver, volumeOptions }, roots.task).length > 0;
}

/** The keys that `--grant key:KEY` accepts. */
export function grantableKeys(): string[] {
  const restricted = Object.entries(roots).flatMap(([kind, root]) => restrictedIn(specs[kind as SpecKind], root));
  const onSharedNetworks = ['aliases', 'ipv4_address', 'ipv6_address', 'mac_address'].map((key) => `networks.${key}`);
  return [...new Set([...restricted, ...onSharedNetworks, 'labels.traefik'])].sort();
}

function deniedIn(fields: Fields, message: object, parent: Place): string[] {
  return Object.entries(message).flatMap(([field, value]: [string, unknown]) => {
    const rule = fields[field] ?? false;
    if (rule === true || isUnset(value)) return [];
    const place = placeOf(parent, field);
    if (rule === false) return place.key || field;
    const items = [value].flat() as never[];
    if (typeof rule === 'function') return items.every(rule) ? [] : place.key;
    return items.flatMap((item) => deniedIn(rule, item, place));
  });
}

function restrictedIn(fields: Fields, parent: Place): string[] {
  return Object.entries(fields).flatMap(([field, rule]) => {
    if (rule === true) return [];
    const place = placeOf(parent, field);
    return typeof rule === 'object' ? restrictedIn(rule, place) : place.key;
  });
}

function placeOf(parent: Place, field: string): Place {
  return { field, key: [parent.key, composeKeyOf(parent.field, field).key].filter(Boolean).join('.') };
}

function isUnset(value: unknown): boolean {
  return typeof value === 'object' && value !== null ? Object.keys(value).length === 0 : !value;
}
