import { resolve } from 'node:path';
import { decodeText } from '../../../proto/base/text.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { parseMount } from '../../values/mount.ts';
import { pairOf } from '../../values/pairs.ts';
import type { Parsed } from '../../values/parsed.ts';
import { parsePorts, parseRange } from '../../values/port.ts';
import { parseCount, parseDuration, parseSize } from '../../values/quantity.ts';
import { parseUlimit } from '../../values/ulimit.ts';
import { readNamed } from '../../base/read-file.ts';
import { longName, take, type Flag } from '../shared/flags.ts';
import { mountBody, type CreateBody, type HealthBody } from './body.ts';
import { networkFlags } from './network-flags.ts';
import { resourceFlags } from './resource-flags.ts';

export type ContainerFlag = Flag<CreateBody>;

/** A flag whose text is taken as it is. */
function plain(flags: string, description: string, apply: (body: CreateBody, value: string) => void): ContainerFlag {
  return { flags, description, apply };
}

function many(flags: string, description: string, apply: (body: CreateBody, value: string) => void): ContainerFlag {
  return { flags, description, many: true, apply };
}

/** A flag whose text is parsed; errors name the flag. */
function parsed<T>(
  flags: string,
  description: string,
  parse: (text: string) => Parsed<T>,
  apply: (body: CreateBody, value: T) => void,
): ContainerFlag {
  return { flags, description, apply: (body, value) => apply(body, take(longName(flags), parse(value))) };
}

/** A flag without a value. */
function toggle(flags: string, description: string, apply: (body: CreateBody) => void): ContainerFlag {
  return { flags, description, apply: (body, value) => (value === 'false' ? undefined : apply(body)) };
}

const nanosPerMs = 1e6;

function health(body: CreateBody): HealthBody {
  body.Healthcheck ??= {};
  return body.Healthcheck;
}

const healthFlags: readonly ContainerFlag[] = [
  plain('--health-cmd <command>', 'health check command', (body, value) => {
    health(body).Test = ['CMD-SHELL', value];
  }),
  parsed('--health-interval <duration>', 'time between health checks', parseDuration, (body, ms) => {
    health(body).Interval = ms * nanosPerMs;
  }),
  parsed('--health-timeout <duration>', 'time limit for one health check', parseDuration, (body, ms) => {
    health(body).Timeout = ms * nanosPerMs;
  }),
  parsed(
    '--health-retries <count>',
    'consecutive failures before the container is unhealthy',
    parseCount,
    (body, value) => {
      health(body).Retries = value;
    },
  ),
  parsed(
    '--health-start-period <duration>',
    'startup period during which failed checks are not counted',
    parseDuration,
    (body, ms) => {
      health(body).StartPeriod = ms * nanosPerMs;
    },
  ),
  parsed(
    '--health-start-interval <duration>',
    'time between health checks during the start period',
    parseDuration,
    (body, ms) => {
      health(body).StartInterval = ms * nanosPerMs;
    },
  ),
  // Commander hands `false` in for `--no-healthcheck`.
  {
    flags: '--no-healthcheck',
    description: "disable the image's health check",
    apply: (body) => void (body.Healthcheck = { Test: ['NONE'] }),
  },
];

/** `NAME=value` lines; a name alone takes the value from our own environment. */
function setEnv(body: CreateBody, line: string): void {
  if (line.includes('=')) body.Env.push(line);
  else if (process.env[line] !== undefined) body.Env.push(`${line}=${process.env[line]}`);
}

function linesOfFile(path: string): string[] {
  const lines = readNamed(path).toString().split(/\r?\n/);
  return lines.map((line) => line.trimStart()).filter((line) => line !== '' && !line.startsWith('#'));
}

const processFlags: readonly ContainerFlag[] = [
  many('--env-file <file>', 'read environment variables from a file', (body, path) => {
    for (const line of linesOfFile(path)) setEnv(body, line);
  }),
  many('-e, --env <NAME=value>', 'set an environment variable', setEnv),
  many('--label-file <file>', 'read labels from a file', (body, path) => {
    for (const line of linesOfFile(path)) Object.assign(body.Labels, pairOf(line));
  }),
  many('-l, --label <key=value>', 'set a label', (body, value) => void Object.assign(body.Labels, pairOf(value))),
  many(
    '--annotation <key=value>',
    'set an OCI runtime annotation',
    (body, value) => void Object.assign(body.HostConfig.Annotations, pairOf(value)),
  ),
  plain('--entrypoint <program>', "override the image's entrypoint", (body, value) => {
    body.Entrypoint = [value];
  }),
  plain('-u, --user <user>', 'user to run as: name or UID, optionally followed by :group', (body, value) => {
    body.User = value;
  }),
  many('--group-add <group>', 'add a supplementary group', (body, value) => void body.HostConfig.GroupAdd.push(value)),
  plain('-w, --workdir <path>', 'working directory', (body, value) => {
    body.WorkingDir = value;
  }),
  plain('--stop-signal <signal>', 'signal used to stop the container', (body, value) => {
    body.StopSignal = value;
  }),
  parsed(
    '--stop-timeout <seconds>',
    'seconds to wait after the stop signal before killing the container',
    (text) => parseCount(text, { min: -1 }),
    (body, value) => {
      body.StopTimeout = value;
    },
  ),
  toggle('-t, --tty', 'allocate a pseudo-terminal', (body) => {
    body.Tty = true;
  }),
  toggle('-i, --interactive', 'keep stdin open', (body) => {
    body.OpenStdin = true;
  }),
  toggle('--init', 'run an init process that forwards signals and reaps zombies', (body) => {
    body.HostConfig.Init = true;
  }),
];

const isolationFlags: readonly ContainerFlag[] = [
  toggle('--privileged', 'grant all capabilities and access to host devices', (body) => {
    body.HostConfig.Privileged = true;
  }),
  toggle('--read-only', 'mount the root file system read-only', (body) => {
    body.HostConfig.ReadonlyRootfs = true;
  }),
  many(
    '--cap-add <capability>',
    'add a Linux capability, e.g. NET_ADMIN',
    (body, value) => void body.HostConfig.CapAdd.push(value),
  ),
  many('--cap-drop <capability>', 'drop a Linux capability', (body, value) => void body.HostConfig.CapDrop.push(value)),
  many(
    '--security-opt <option>',
    'security option, e.g. no-new-privileges or seccomp=profile.json',
    (body, value) => void body.HostConfig.SecurityOpt.push(securityOption(value)),
  ),
  plain('--cgroupns <mode>', 'cgroup namespace: host or private', (body, value) => {
    body.HostConfig.CgroupnsMode = value;
  }),
  plain('--ipc <mode>', 'IPC namespace: private, shareable, host, none or container:NAME', (body, value) => {
    body.HostConfig.IpcMode = value;
  }),
  plain('--pid <mode>', 'PID namespace: host or container:NAME', (body, value) => {
    body.HostConfig.PidMode = value;
  }),
  plain('--uts <mode>', 'UTS namespace: host shares the hostname with the host', (body, value) => {
    body.HostConfig.UTSMode = value;
  }),
  plain('--userns <mode>', 'user namespace: host disables user remapping', (body, value) => {
    body.HostConfig.UsernsMode = value;
  }),
  plain('--runtime <name>', 'OCI runtime', (body, value) => {
    body.HostConfig.Runtime = value;
  }),
  many(
    '--sysctl <name=value>',
    'set a namespaced kernel parameter',
    (body, value) => void Object.assign(body.HostConfig.Sysctls, pairOf(value)),
  ),
];

/** A seccomp profile travels as its content: the agent may be on another host. */
function securityOption(value: string): string {
  const [name = '', path = ''] = value.split(/[=:](.*)/s);
  if (name !== 'seccomp' || path === 'unconfined' || path === 'builtin') return value;
  const text = decodeText(readNamed(path));
  try {
    return `seccomp=${JSON.stringify(JSON.parse(text))}`;
  } catch (error) {
    throw new AppError(
      'invalid',
      `--security-opt: seccomp profile ${path} is not valid JSON: ${(error as Error).message}`,
      error,
    );
  }
}

const storageFlags: readonly ContainerFlag[] = [
  many(
    '-v, --volume <mount>',
    'mount a volume or host path, e.g. data:/data, /host:/path:ro or /path',
    (body, value) => {
      if (!value.includes(':')) body.Volumes[value] = {};
      // The agent knows nothing of our working directory.
      else
        body.HostConfig.Binds.push(
          /^\.{1,2}(\/|:)/.test(value) ? resolve(value.split(':')[0] ?? '') + value.slice(value.indexOf(':')) : value,
        );
    },
  ),
  many('--mount <mount>', 'add a mount, e.g. type=volume,source=data,target=/data', (body, value) => {
    body.HostConfig.Mounts.push(
      mountBody(
        take(
          '--mount',
          parseMount(value, (path) => resolve(path)),
        ),
      ),
    );
  }),
  many('--tmpfs <path>', 'mount a tmpfs, e.g. /run:size=64m', (body, value) => {
    const [path = '', options = ''] = value.split(':');
    body.HostConfig.Tmpfs[path] = options;
  }),
  many(
    '--volumes-from <container>',
    'mount the volumes of another container',
    (body, value) => void body.HostConfig.VolumesFrom.push(value),
  ),
  plain('--volume-driver <driver>', 'driver for new volumes', (body, value) => {
    body.HostConfig.VolumeDriver = value;
  }),
  many(
    '--storage-opt <key=value>',
    'storage driver option',
    (body, value) => void Object.assign(body.HostConfig.StorageOpt, pairOf(value)),
  ),
  parsed('--shm-size <size>', 'size of /dev/shm', parseSize, (body, value) => {
    body.HostConfig.ShmSize = value;
  }),
];

const otherFlags: readonly ContainerFlag[] = [
  plain('--restart <policy>', 'restart policy: no, always, unless-stopped or on-failure[:count]', (body, value) => {
    const [name = '', count = '0'] = value.split(':');
    body.HostConfig.RestartPolicy = { Name: name, MaximumRetryCount: take('--restart', parseCount(count)) };
  }),
  plain('--log-driver <driver>', 'logging driver', (body, value) => {
    body.HostConfig.LogConfig.Type = value;
  }),
  many(
    '--log-opt <key=value>',
    'logging driver option',
    (body, value) => void Object.assign(body.HostConfig.LogConfig.Config, pairOf(value)),
  ),
  many('--ulimit <name=soft:hard>', 'set a ulimit, e.g. nofile=1024:4096', (body, value) => {
    const { name, soft, hard } = take('--ulimit', parseUlimit(value));
    body.HostConfig.Ulimits.push({ Name: name, Soft: soft, Hard: hard });
  }),
];

function publish(body: CreateBody, value: string): void {
  for (const { protocol, target, published, hostIp } of take('--publish', parsePorts(value))) {
    const port = `${target}/${protocol}`;
    body.ExposedPorts[port] = {};
    body.HostConfig.PortBindings[port] ??= [];
    body.HostConfig.PortBindings[port].push({ HostIp: hostIp, HostPort: published === 0 ? '' : String(published) });
  }
}

function expose(body: CreateBody, value: string): void {
  const [range = '', protocol = 'tcp'] = value.split('/');
  const [first, last] = take('--expose', parseRange(range));
  for (let port = first; port <= last; port += 1) body.ExposedPorts[`${port}/${protocol}`] = {};
}

/** Flags that `run` and `create` share. */
export const containerFlags: readonly ContainerFlag[] = [
  ...processFlags,
  many('-p, --publish <port>', 'publish a container port on the host, e.g. 8080:80', publish),
  many('--expose <port>', 'expose a port without publishing it', expose),
  toggle('-P, --publish-all', 'publish all exposed ports on free host ports', (body) => {
    body.HostConfig.PublishAllPorts = true;
  }),
  ...networkFlags,
  ...storageFlags,
  ...resourceFlags,
  ...isolationFlags,
  ...healthFlags,
  ...otherFlags,
];
