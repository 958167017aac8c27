import { resolve } from 'node:path';
import { decodeText } from '../../../proto/base/text/decode-text.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { parseMount } from '../../values/mount.ts';
import { pairOf } from '../../values/pairs.ts';
import { good } from '../../values/parsed.ts';
import { pairsOf, parsePorts, parseRange } from '../../values/port.ts';
import { parseCount, parseNanoseconds, parseSize } from '../../values/quantity.ts';
import { parseUlimit } from '../../values/ulimit.ts';
import { readNamed } from '../../base/read-file.ts';
import { FieldFlags, take } from '../shared/flags.ts';
import { configFields, hostFields, mountBody, type ContainerFlag, type CreateBody } from './body.ts';
import { networkFlags } from './network-flags.ts';
import { resourceFlags } from './resource-flags.ts';

function many(flags: string, description: string, apply: (body: CreateBody, value: string) => void): ContainerFlag {
  return { flags, description, many: true, apply };
}

const healthFields = new FieldFlags((body: CreateBody) => (body.Healthcheck ??= {}));
const logFields = new FieldFlags((body: CreateBody) => body.HostConfig.LogConfig);

const healthFlags: readonly ContainerFlag[] = [
  healthFields.parsed('--health-cmd <command>', 'health check command', 'Test', (text) => good(['CMD-SHELL', text])),
  healthFields.parsed('--health-interval <duration>', 'time between health checks', 'Interval', parseNanoseconds),
  healthFields.parsed('--health-timeout <duration>', 'time limit for one health check', 'Timeout', parseNanoseconds),
  healthFields.parsed(
    '--health-retries <count>',
    'consecutive failures before the container is unhealthy',
    'Retries',
    parseCount,
  ),
  healthFields.parsed(
    '--health-start-period <duration>',
    'startup period during which failed checks are not counted',
    'StartPeriod',
    parseNanoseconds,
  ),
  healthFields.parsed(
    '--health-start-interval <duration>',
    'time between health checks during the start period',
    'StartInterval',
    parseNanoseconds,
  ),
  {
    flags: '--no-healthcheck',
    description: "disable the image's health check",
    apply: (body) => void (body.Healthcheck = { Test: ['NONE'] }),
  },
];

/** Adds a `NAME=value` variable. A name without a value takes its value from the client's environment. */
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
  configFields.pairs('-l, --label <key=value>', 'set a label', 'Labels'),
  hostFields.pairs('--annotation <key=value>', 'set an OCI runtime annotation', 'Annotations'),
  configFields.parsed('--entrypoint <program>', "override the image's entrypoint", 'Entrypoint', (text) =>
    good([text]),
  ),
  configFields.text('-u, --user <user>', 'user to run as: name or UID, optionally followed by :group', 'User'),
  hostFields.list('--group-add <group>', 'add a supplementary group', 'GroupAdd'),
  configFields.text('-w, --workdir <path>', 'working directory', 'WorkingDir'),
  configFields.text('--stop-signal <signal>', 'signal used to stop the container', 'StopSignal'),
  configFields.parsed(
    '--stop-timeout <seconds>',
    'seconds to wait after the stop signal before killing the container',
    'StopTimeout',
    (text) => parseCount(text, { min: -1 }),
  ),
  configFields.boolean('-t, --tty', 'allocate a pseudo-terminal', 'Tty'),
  configFields.boolean('-i, --interactive', 'keep stdin open', 'OpenStdin'),
  hostFields.boolean('--init', 'run an init process that forwards signals and reaps zombies', 'Init'),
];

const isolationFlags: readonly ContainerFlag[] = [
  hostFields.boolean('--privileged', 'grant all capabilities and access to host devices', 'Privileged'),
  hostFields.boolean('--read-only', 'mount the root file system read-only', 'ReadonlyRootfs'),
  hostFields.list('--cap-add <capability>', 'add a Linux capability, e.g. NET_ADMIN', 'CapAdd'),
  hostFields.list('--cap-drop <capability>', 'drop a Linux capability', 'CapDrop'),
  many(
    '--security-opt <option>',
    'security option, e.g. no-new-privileges or seccomp=profile.json',
    (body, value) => void body.HostConfig.SecurityOpt.push(securityOption(value)),
  ),
  hostFields.text('--cgroupns <mode>', 'cgroup namespace: host or private', 'CgroupnsMode'),
  hostFields.text('--ipc <mode>', 'IPC namespace: private, shareable, host, none or container:NAME', 'IpcMode'),
  hostFields.text('--pid <mode>', 'PID namespace: host or container:NAME', 'PidMode'),
  hostFields.text('--uts <mode>', 'UTS namespace: host shares the hostname with the host', 'UTSMode'),
  hostFields.text('--userns <mode>', 'user namespace: host disables user remapping', 'UsernsMode'),
  hostFields.text('--runtime <name>', 'OCI runtime', 'Runtime'),
  hostFields.pairs('--sysctl <name=value>', 'set a namespaced kernel parameter', 'Sysctls'),
];

/** Sends a seccomp profile's content, because the agent may be on another host. */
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
      // Make a relative host path absolute, because the agent does not know the client's working directory.
      else
        body.HostConfig.Binds.push(
          /^\.{1,2}(\/|:)/.test(value) ? resolve(value.split(':')[0] ?? '') + value.slice(value.indexOf(':')) : value,
        );
    },
  ),
  many('--mount <mount>', 'add a mount, e.g. type=volume,source=data,target=/data', (body, value) => {
    body.HostConfig.Mounts.push(mountBody(take('--mount', parseMount(value, resolve))));
  }),
  many('--tmpfs <path>', 'mount a tmpfs, e.g. /run:size=64m', (body, value) => {
    const [path = '', options = ''] = value.split(':');
    body.HostConfig.Tmpfs[path] = options;
  }),
  hostFields.list('--volumes-from <container>', 'mount the volumes of another container', 'VolumesFrom'),
  hostFields.text('--volume-driver <driver>', 'driver for new volumes', 'VolumeDriver'),
  hostFields.pairs('--storage-opt <key=value>', 'storage driver option', 'StorageOpt'),
  hostFields.parsed('--shm-size <size>', 'size of /dev/shm', 'ShmSize', parseSize),
];

const otherFlags: readonly ContainerFlag[] = [
  hostFields.parsed(
    '--restart <policy>',
    'restart policy: no, always, unless-stopped or on-failure[:count]',
    'RestartPolicy',
    (text) => {
      const [name = '', count = '0'] = text.split(':');
      return good({ Name: name, MaximumRetryCount: take('--restart', parseCount(count)) });
    },
  ),
  logFields.text('--log-driver <driver>', 'logging driver', 'Type'),
  logFields.pairs('--log-opt <key=value>', 'logging driver option', 'Config'),
  many('--ulimit <name=soft:hard>', 'set a ulimit, e.g. nofile=1024:4096', (body, value) => {
    const { name, soft, hard } = take('--ulimit', parseUlimit(value));
    body.HostConfig.Ulimits.push({ Name: name, Soft: soft, Hard: hard });
  }),
];

function publish(body: CreateBody, value: string): void {
  const mapping = take('--publish', parsePorts(value));
  const { protocol, hostIp } = mapping;
  for (const { target, published } of pairsOf(mapping)) {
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
  hostFields.boolean('-P, --publish-all', 'publish all exposed ports on free host ports', 'PublishAllPorts'),
  ...networkFlags,
  ...storageFlags,
  ...resourceFlags,
  ...isolationFlags,
  ...healthFlags,
  ...otherFlags,
];
