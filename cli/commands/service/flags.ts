import type { HealthCheck } from '../../../proto/gen/tallship/v1/HealthCheck.ts';
import type { LogDriver } from '../../../proto/gen/tallship/v1/LogDriver.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { UpdatePolicy } from '../../../proto/gen/tallship/v1/UpdatePolicy.ts';
import { isGlobal, scheduleLabel } from '../../../proto/model/index.ts';
import { outagePolicyLabel } from '../../../proto/model/outage.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Parsed } from '../../values/parsed.ts';
import { pairOf } from '../../values/pairs.ts';
import { parseCount, parseCpus, parseDuration, parseRatio, parseSize } from '../../values/quantity.ts';
import { splitWords } from '../../values/words.ts';
import { longName, take } from '../shared/flags.ts';
import { listFlags, type ServiceFlag } from './list-flags.ts';
import type { UnsupportedFlag } from '../shared/unsupported.ts';

type Setter<T> = (spec: ServiceSpec, value: T) => void;

function plain(flags: string, description: string, apply: Setter<string>, on: ServiceFlag['on'] = 'both'): ServiceFlag {
  return { flags, description, on, apply };
}

/** A flag whose text is parsed; errors name the flag. */
function parsed<T>(
  flags: string,
  description: string,
  parse: (text: string) => Parsed<T>,
  apply: Setter<T>,
): ServiceFlag {
  const name = longName(flags);
  return { flags, description, on: 'both', apply: (spec, value) => apply(spec, take(name, parse(value))) };
}

/** `--x` and `--no-x`. */
function toggle(name: string, description: string, apply: Setter<boolean>, short?: string): ServiceFlag[] {
  const set = (spec: ServiceSpec, value: string): void => apply(spec, value === 'true');
  return [
    {
      flags: short === undefined ? `--${name}` : `${short}, --${name}`,
      description: `${description} (disable with --no-${name})`,
      on: 'both',
      apply: set,
    },
    { flags: `--no-${name}`, description: '', hidden: true, on: 'both', apply: set },
  ];
}

function choice<T>(
  flags: string,
  description: string,
  choices: Readonly<Record<string, T>>,
  apply: Setter<T>,
): ServiceFlag {
  const set = (spec: ServiceSpec, value: string): void => {
    const chosen = choices[value];
    if (chosen !== undefined) apply(spec, chosen);
  };
  return { flags, description, on: 'both', choices: Object.keys(choices), apply: set };
}

const orders = { 'stop-first': 'STOP_FIRST', 'start-first': 'START_FIRST' } as const;

function policyFlags(prefix: 'update' | 'rollback', policyOf: (spec: ServiceSpec) => UpdatePolicy): ServiceFlag[] {
  const failures: Readonly<Record<string, UpdatePolicy['failureAction']>> = {
    pause: 'FAILURE_PAUSE',
    continue: 'FAILURE_CONTINUE',
    ...(prefix === 'update' ? { rollback: 'FAILURE_ROLLBACK' } : {}),
  };
  return [
    parsed(`--${prefix}-parallelism <count>`, 'tasks to replace at a time; 0 means all', parseCount, (spec, value) => {
      policyOf(spec).parallelism = value;
    }),
    parsed(`--${prefix}-delay <duration>`, 'delay between batches of tasks', parseDuration, (spec, value) => {
      policyOf(spec).delayMs = value;
    }),
    parsed(
      `--${prefix}-monitor <duration>`,
      'how long to monitor each new task for failure',
      parseDuration,
      (spec, value) => {
        policyOf(spec).monitorMs = value;
      },
    ),
    parsed(
      `--${prefix}-max-failure-ratio <ratio>`,
      'fraction of tasks that may fail, from 0 to 1',
      parseRatio,
      (spec, value) => {
        policyOf(spec).maxFailureRatio = value;
      },
    ),
    choice(
      `--${prefix}-failure-action <action>`,
      `action to take when the ${prefix} fails`,
      failures,
      (spec, value) => {
        policyOf(spec).failureAction = value;
      },
    ),
    choice(
      `--${prefix}-order <order>`,
      'whether the new task starts before the old one stops',
      orders,
      (spec, value) => {
        policyOf(spec).order = value;
      },
    ),
  ];
}

export function emptyPolicy(): UpdatePolicy {
  return {
    parallelism: 1,
    delayMs: 0,
    failureAction: 'FAILURE_PAUSE',
    maxFailureRatio: 0,
    order: 'STOP_FIRST',
  };
}

function rollbackOf(spec: ServiceSpec): UpdatePolicy {
  spec.rollback ??= emptyPolicy();
  return spec.rollback;
}

function healthOf({ task: { container } }: ServiceSpec): HealthCheck {
  container.healthCheck ??= {
    test: [],
    intervalMs: 0,
    timeoutMs: 0,
    retries: 0,
    startPeriodMs: 0,
    startIntervalMs: 0,
  };
  return container.healthCheck;
}

function logDriverOf({ task }: ServiceSpec): LogDriver {
  task.logDriver ??= { name: '', options: {} };
  return task.logDriver;
}

const healthFlags: readonly ServiceFlag[] = [
  plain('--health-cmd <command>', 'health check command, run by the shell', (spec, value) => {
    healthOf(spec).test = ['CMD-SHELL', value];
  }),
  plain('--no-healthcheck', "disable the image's health check", (spec) => {
    healthOf(spec).test = ['NONE'];
  }),
  parsed('--health-interval <duration>', 'interval between health checks', parseDuration, (spec, value) => {
    healthOf(spec).intervalMs = value;
  }),
  parsed('--health-timeout <duration>', 'time limit for one health check', parseDuration, (spec, value) => {
    healthOf(spec).timeoutMs = value;
  }),
  parsed('--health-retries <count>', 'consecutive failures that mark a task unhealthy', parseCount, (spec, value) => {
    healthOf(spec).retries = value;
  }),
  parsed(
    '--health-start-period <duration>',
    'startup time during which failed checks do not count',
    parseDuration,
    (spec, value) => {
      healthOf(spec).startPeriodMs = value;
    },
  ),
  parsed(
    '--health-start-interval <duration>',
    'interval between health checks during the start period',
    parseDuration,
    (spec, value) => {
      healthOf(spec).startIntervalMs = value;
    },
  ),
];

const resourceFlags: readonly ServiceFlag[] = [
  parsed('--limit-cpu <cores>', 'CPU limit per task', parseCpus, (spec, value) => {
    spec.task.limits.nanoCpus = value;
  }),
  parsed('--limit-memory <size>', 'memory limit per task', parseSize, (spec, value) => {
    spec.task.limits.memoryBytes = value;
  }),
  parsed('--limit-pids <count>', 'process limit per task', parseCount, (spec, value) => {
    spec.task.limits.pids = value;
  }),
  parsed('--reserve-cpu <cores>', 'CPUs to reserve per task', parseCpus, (spec, value) => {
    spec.task.reservations.nanoCpus = value;
  }),
  parsed('--reserve-memory <size>', 'memory to reserve per task', parseSize, (spec, value) => {
    spec.task.reservations.memoryBytes = value;
  }),
];

const restartFlags: readonly ServiceFlag[] = [
  choice(
    '--restart-condition <when>',
    'when to restart a task that exits',
    { any: 'RESTART_ANY', 'on-failure': 'RESTART_ON_FAILURE', none: 'RESTART_NONE' } as const,
    (spec, value) => {
      spec.task.restart.condition = value;
    },
  ),
  parsed('--restart-delay <duration>', 'delay before a restart', parseDuration, (spec, value) => {
    spec.task.restart.delayMs = value;
  }),
  parsed(
    '--restart-max-attempts <count>',
    'maximum number of restarts; 0 means unlimited',
    parseCount,
    (spec, value) => {
      spec.task.restart.maxAttempts = value;
    },
  ),
  parsed('--restart-window <duration>', 'period over which restarts are counted', parseDuration, (spec, value) => {
    spec.task.restart.windowMs = value;
  }),
];

const processFlags: readonly ServiceFlag[] = [
  plain('--entrypoint <command>', "override the image's entrypoint", (spec, value) => {
    const words = splitWords(value);
    if (words === undefined) throw new AppError('invalid', `--entrypoint: unterminated quote in ${value}`);
    spec.task.container.command = words;
  }),
  plain('-u, --user <user>', 'user to run as: name or UID, with an optional :group', (spec, value) => {
    spec.task.container.user = value;
  }),
  plain('-w, --workdir <path>', 'working directory', (spec, value) => {
    spec.task.container.workingDir = value;
  }),
  plain('--hostname <name>', 'container hostname', (spec, value) => {
    spec.task.container.hostname = value;
  }),
  plain('--stop-signal <signal>', 'signal that stops the container', (spec, value) => {
    spec.task.container.stopSignal = value;
  }),
  parsed(
    '--stop-grace-period <duration>',
    'time to wait after the stop signal before SIGKILL',
    parseDuration,
    (spec, value) => {
      spec.task.container.stopGraceMs = value;
    },
  ),
  parsed(
    '--oom-score-adj <number>',
    'OOM killer score adjustment, from -1000 to 1000',
    (text) => parseCount(text, { min: -1000, max: 1000 }),
    (spec, value) => {
      spec.task.container.oomScoreAdj = value;
    },
  ),
  ...toggle('init', 'run an init process that forwards signals and reaps zombies', (spec, value) => {
    spec.task.container.init = value;
  }),
  ...toggle('read-only', 'make the root file system read-only', (spec, value) => {
    spec.task.container.readOnly = value;
  }),
  ...toggle(
    'tty',
    'allocate a terminal',
    (spec, value) => {
      spec.task.container.tty = value;
    },
    '-t',
  ),
  capability('--cap-add', 'add a Linux capability, such as NET_ADMIN', 'capDrop', 'capAdd'),
  capability('--cap-drop', 'drop a Linux capability', 'capAdd', 'capDrop'),
];

/** A capability is added or dropped, never both: the last word counts. */
function capability(
  name: string,
  description: string,
  from: 'capAdd' | 'capDrop',
  to: 'capAdd' | 'capDrop',
): ServiceFlag {
  return {
    flags: `${name} <capability>`,
    description,
    on: 'both',
    many: true,
    apply: ({ task: { container } }, value) => {
      container[from] = container[from].filter((one) => one !== value);
      if (!container[to].includes(value)) container[to].push(value);
    },
  };
}

const serviceFlags: readonly ServiceFlag[] = [
  parsed('--replicas <count>', 'number of tasks', parseCount, (spec, value) => {
    if (isGlobal(spec.mode)) throw new AppError('invalid', '--replicas: a global service has one task on every node');
    spec.replicas = value;
  }),
  parsed('--max-concurrent <count>', 'maximum job tasks that run at once; 0 means all', parseCount, (spec, value) => {
    spec.maxConcurrent = value;
  }),
  plain('--schedule <times>', 'cron schedule of a job in UTC, such as "0 3 * * *"', (spec, value) => {
    spec.labels[scheduleLabel] = value;
  }),
  choice(
    '--outage-policy <policy>',
    'what happens to a task whose node is unreachable',
    { replace: 'replace', wait: 'wait', fence: 'fence' },
    (spec, value) => {
      spec.labels[outagePolicyLabel] = value;
    },
  ),
  parsed('--replicas-max-per-node <count>', 'maximum tasks per node; 0 means unlimited', parseCount, (spec, value) => {
    spec.task.placement.maxReplicasPerNode = value;
  }),
  choice(
    '--endpoint-mode <mode>',
    'service discovery by virtual IP or DNS round robin',
    { vip: 'VIP', dnsrr: 'DNSRR' } as const,
    (spec, value) => {
      spec.endpointMode = value;
    },
  ),
  ...processFlags,
  ...resourceFlags,
  ...restartFlags,
  ...healthFlags,
  ...policyFlags('update', (spec) => spec.update),
  ...policyFlags('rollback', rollbackOf),
  plain('--log-driver <driver>', 'logging driver', (spec, value) => {
    logDriverOf(spec).name = value;
  }),
  {
    flags: '--log-opt <key=value>',
    description: 'set a logging driver option',
    on: 'both',
    many: true,
    apply: (spec, value) => void Object.assign(logDriverOf(spec).options, pairOf(value)),
  },
  ...listFlags,
  plain(
    '--image <image>',
    'new image',
    (spec, value) => {
      spec.task.container.image = value;
    },
    'update',
  ),
  plain(
    '--args <command>',
    "override the image's default command",
    (spec, value) => {
      spec.task.container.args = splitWords(value) ?? [value];
    },
    'update',
  ),
  plain(
    '--force',
    'replace all tasks even if nothing changed',
    (spec) => {
      spec.task.forceUpdate += 1;
    },
    'update',
  ),
];

/** In the order in which they are applied: what is taken away goes before what is added. */
export function flagsOn(command: 'create' | 'update'): readonly ServiceFlag[] {
  return serviceFlags.filter(({ on }) => on === command || on === 'both');
}

export const windowsFlags: readonly UnsupportedFlag[] = [
  ['--credential-spec <spec>', 'it applies to Windows containers only'],
  ['--isolation <mode>', 'Linux containers have only the default isolation', 'default'],
];
