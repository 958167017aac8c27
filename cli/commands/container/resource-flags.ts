import { AppError } from '../../../proto/rpc/error.ts';
import { bad, good, type Parsed } from '../../values/parsed.ts';
import { parseCount, parseCpus, parseSize } from '../../values/quantity.ts';
import { longName, take, type Flag } from '../shared/flags.ts';
import type { CreateBody, DeviceRate, HostBody } from './body.ts';

type ContainerFlag = Flag<CreateBody>;
type NumberField = {
  [K in keyof HostBody]-?: NonNullable<HostBody[K]> extends number ? K : never;
}[keyof HostBody];

/** The limits that `tsctl update` changes on a running container, too. */
function limit(
  flags: string,
  description: string,
  field: NumberField,
  parse: (text: string) => Parsed<number>,
): ContainerFlag {
  return {
    flags,
    description,
    apply: ({ HostConfig }, value) => {
      HostConfig[field] = take(longName(flags), parse(value));
    },
  };
}

const signed = (text: string): Parsed<number> => parseCount(text, { min: -1, max: Number.MAX_SAFE_INTEGER });
const count = (text: string): Parsed<number> => parseCount(text);

export const updatableFlags: readonly ContainerFlag[] = [
  limit('-m, --memory <size>', 'memory limit', 'Memory', parseSize),
  limit(
    '--memory-reservation <size>',
    'soft memory limit, enforced under memory pressure',
    'MemoryReservation',
    parseSize,
  ),
  limit('--memory-swap <size>', 'limit on memory plus swap (-1: unlimited)', 'MemorySwap', (text) =>
    text === '-1' ? good(-1) : parseSize(text),
  ),
  limit('--cpus <cores>', 'CPU limit in cores, e.g. 1.5', 'NanoCpus', parseCpus),
  limit('-c, --cpu-shares <weight>', 'relative CPU weight', 'CpuShares', count),
  limit('--cpu-period <microseconds>', 'CFS scheduler period', 'CpuPeriod', count),
  limit('--cpu-quota <microseconds>', 'CPU time allowed per CFS period', 'CpuQuota', signed),
  limit('--cpu-rt-period <microseconds>', 'real-time scheduler period', 'CpuRealtimePeriod', count),
  limit('--cpu-rt-runtime <microseconds>', 'real-time CPU time allowed per period', 'CpuRealtimeRuntime', count),
  limit('--pids-limit <count>', 'maximum number of processes (-1: unlimited)', 'PidsLimit', signed),
  limit('--blkio-weight <weight>', 'relative block I/O weight, 10 to 1000', 'BlkioWeight', count),
  {
    flags: '--cpuset-cpus <cores>',
    description: 'allowed CPUs, e.g. 0-2,4',
    apply: ({ HostConfig }, value) => {
      HostConfig.CpusetCpus = value;
    },
  },
  {
    flags: '--cpuset-mems <nodes>',
    description: 'allowed NUMA memory nodes',
    apply: ({ HostConfig }, value) => {
      HostConfig.CpusetMems = value;
    },
  },
];

type RateField = 'BlkioDeviceReadBps' | 'BlkioDeviceWriteBps' | 'BlkioDeviceReadIOps' | 'BlkioDeviceWriteIOps';

function rate(
  flags: string,
  description: string,
  field: RateField,
  parse: (text: string) => Parsed<number>,
): ContainerFlag {
  const parseRate = (text: string): Parsed<DeviceRate> => {
    const [path = '', value = ''] = text.split(':');
    const parsed = parse(value);
    return path.startsWith('/') && parsed.ok
      ? good({ Path: path, Rate: parsed.value })
      : bad(`'${text}': expected device:rate, such as /dev/sda:10m`);
  };
  return {
    flags,
    description,
    many: true,
    apply: ({ HostConfig }, value) => void HostConfig[field].push(take(longName(flags), parseRate(value))),
  };
}

/** `/dev/x[:/dev/y[:rwm]]`; the middle part may be the permissions alone. */
function addDevice({ HostConfig }: CreateBody, value: string): void {
  const [host = '', second, third] = value.split(':');
  const isMode = second !== undefined && /^[rwm]+$/.test(second);
  HostConfig.Devices.push({
    PathOnHost: host,
    PathInContainer: second === undefined || isMode ? host : second,
    CgroupPermissions: third ?? (isMode ? second : 'rwm'),
  });
}

/** `all`, a number, or `device=0,1`. */
function addGpus({ HostConfig }: CreateBody, value: string): void {
  const [, devices] = /^"?device=([^"]+)"?$/.exec(value) ?? [];
  const number = value === 'all' ? -1 : Number(value);
  if (devices === undefined && !Number.isInteger(number)) {
    throw new AppError('invalid', `--gpus ${value}: expected all, a count or device=0,1`);
  }
  const ids = devices?.split(',') ?? [];
  HostConfig.DeviceRequests.push({
    Driver: '',
    Count: devices === undefined ? number : 0,
    DeviceIDs: ids,
    Capabilities: [['gpu']],
  });
}

export const resourceFlags: readonly ContainerFlag[] = [
  ...updatableFlags,
  limit('--memory-swappiness <percent>', 'memory swappiness, 0 to 100', 'MemorySwappiness', signed),
  limit('--oom-score-adj <number>', 'OOM score adjustment, -1000 to 1000', 'OomScoreAdj', (text) =>
    parseCount(text, { min: -1000, max: 1000 }),
  ),
  {
    flags: '--oom-kill-disable',
    description: 'disable the OOM killer for the container',
    apply: ({ HostConfig }) => {
      HostConfig.OomKillDisable = true;
    },
  },
  {
    flags: '--cgroup-parent <path>',
    description: 'parent cgroup',
    apply: ({ HostConfig }, value) => {
      HostConfig.CgroupParent = value;
    },
  },
  { flags: '--device <device>', description: 'add a host device, e.g. /dev/x:/dev/y:rw', many: true, apply: addDevice },
  {
    flags: '--device-cgroup-rule <rule>',
    description: "add a device cgroup rule, e.g. 'c 10:200 rwm'",
    many: true,
    apply: ({ HostConfig }, value) => void HostConfig.DeviceCgroupRules.push(value),
  },
  { flags: '--gpus <gpus>', description: 'GPUs to add: all, a count or device=0,1', apply: addGpus },
  {
    flags: '--blkio-weight-device <device:weight>',
    description: 'relative block I/O weight for one device',
    many: true,
    apply: ({ HostConfig }, value) => {
      const [path = '', weight = ''] = value.split(':');
      HostConfig.BlkioWeightDevice.push({ Path: path, Weight: take('--blkio-weight-device', parseCount(weight)) });
    },
  },
  rate('--device-read-bps <device:rate>', 'read limit in bytes per second', 'BlkioDeviceReadBps', parseSize),
  rate('--device-write-bps <device:rate>', 'write limit in bytes per second', 'BlkioDeviceWriteBps', parseSize),
  rate('--device-read-iops <device:rate>', 'read limit in operations per second', 'BlkioDeviceReadIOps', count),
  rate('--device-write-iops <device:rate>', 'write limit in operations per second', 'BlkioDeviceWriteIOps', count),
];
