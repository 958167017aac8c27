import type { HealthCheck } from '../../../proto/gen/tallship/v1/HealthCheck.ts';
import type { LogDriver } from '../../../proto/gen/tallship/v1/LogDriver.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { UpdatePolicy } from '../../../proto/gen/tallship/v1/UpdatePolicy.ts';
import { isGlobal, scheduleLabel } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Parsed } from '../../compose/values/parsed.ts';
import { pairOf } from '../../compose/values/pairs.ts';
import { parseCount, parseCpus, parseDuration, parseRatio, parseSize } from '../../compose/values/quantity.ts';
import { splitWords } from '../../compose/values/words.ts';
import { longName, take } from '../flags.ts';
import { listFlags, type ServiceFlag } from './list-flags.ts';
import type { UnsupportedFlag } from '../unsupported.ts';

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
    parsed(`--${prefix}-parallelism <count>`, 'tasks replaced at once; 0: all', parseCount, (spec, value) => {
      policyOf(spec).parallelism = value;
    }),
    parsed(`--${prefix}-delay <duration>`, 'pause between tasks', parseDuration, (spec, value) => {
      policyOf(spec).delayMs = value;
    }),
    parsed(`--${prefix}-monitor <duration>`, 'how long a new task is watched', parseDuration, (spec, value) => {
      policyOf(spec).monitorMs = value;
    }),
    parsed(
      `--${prefix}-max-failure-ratio <ratio>`,
      'failed tasks that are tolerated, 0 to 1',
      parseRatio,
      (spec, value) => {
        policyOf(spec).maxFailureRatio = value;
      },
    ),
    choice(`--${prefix}-failure-action <action>`, 'what to do when it fails', failures, (spec, value) => {
      policyOf(spec).failureAction = value;
    }),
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
  plain('--health-cmd <command>', 'checks whether a task is well', (spec, value) => {
    healthOf(spec).test = ['CMD-SHELL', value];
  }),
  plain('--no-healthcheck', "do not run the image's health check", (spec) => {
    healthOf(spec).test = ['NONE'];
  }),
  parsed('--health-interval <duration>', 'time between checks', parseDuration, (spec, value) => {
    healthOf(spec).intervalMs = value;
  }),
  parsed('--health-timeout <duration>', 'a check that takes longer has failed', parseDuration, (spec, value) => {
    healthOf(spec).timeoutMs = value;
  }),
  parsed('--health-retries <count>', 'failures in a row until a task is unwell', parseCount, (spec, value) => {
    healthOf(spec).retries = value;
  }),
  parsed(
    '--health-start-period <duration>',
    'failures do not count so long after the start',
    parseDuration,
    (spec, value) => {
      healthOf(spec).startPeriodMs = value;
    },
  ),
  parsed(
    '--health-start-interval <duration>',
    'time between checks in the start period',
    parseDuration,
    (spec, value) => {
      healthOf(spec).startIntervalMs = value;
    },
  ),
];

const resourceFlags: readonly ServiceFlag[] = [
  parsed('--limit-cpu <cores>', 'cores that a task may use', parseCpus, (spec, value) => {
    spec.task.limits.nanoCpus = value;
  }),
  parsed('--limit-memory <size>', 'memory that a task may use', parseSize, (spec, value) => {
    spec.task.limits.memoryBytes = value;
  }),
  parsed('--limit-pids <count>', 'processes that a task may have', parseCount, (spec, value) => {
    spec.task.limits.pids = value;
  }),
  parsed('--reserve-cpu <cores>', 'cores set aside on the node', parseCpus, (spec, value) => {
    spec.task.reservations.nanoCpus = value;
  }),
  parsed('--reserve-memory <size>', 'memory set aside on the node', parseSize, (spec, value) => {
    spec.task.reservations.memoryBytes = value;
  }),
];

const restartFlags: readonly ServiceFlag[] = [
  choice(
    '--restart-condition <when>',
    'when a finished task is replaced',
    { any: 'RESTART_ANY', 'on-failure': 'RESTART_ON_FAILURE', none: 'RESTART_NONE' } as const,
    (spec, value) => {
      spec.task.restart.condition = value;
    },
  ),
  parsed('--restart-delay <duration>', 'pause before it is replaced', parseDuration, (spec, value) => {
    spec.task.restart.delayMs = value;
  }),
  parsed('--restart-max-attempts <count>', 'give up after so many', parseCount, (spec, value) => {
    spec.task.restart.maxAttempts = value;
  }),
  parsed('--restart-window <duration>', 'attempts are counted within this time', parseDuration, (spec, value) => {
    spec.task.restart.windowMs = value;
  }),
];

const processFlags: readonly ServiceFlag[] = [
  plain('--entrypoint <command>', "replaces the image's entrypoint", (spec, value) => {
    const words = splitWords(value);
    if (words === undefined) throw new AppError('invalid', `--entrypoint: a quote is not closed in ${value}`);
    spec.task.container.command = words;
  }),
  plain('-u, --user <user>', 'name or uid[:gid]', (spec, value) => {
    spec.task.container.user = value;
  }),
  plain('-w, --workdir <path>', 'working directory', (spec, value) => {
    spec.task.container.workingDir = value;
  }),
  plain('--hostname <name>', "the containers' host name", (spec, value) => {
    spec.task.container.hostname = value;
  }),
  plain('--stop-signal <signal>', 'signal that asks a container to end', (spec, value) => {
    spec.task.container.stopSignal = value;
  }),
  parsed('--stop-grace-period <duration>', 'time to end by itself', parseDuration, (spec, value) => {
    spec.task.container.stopGraceMs = value;
  }),
  parsed(
    '--oom-score-adj <number>',
    'from -1000 to 1000',
    (text) => parseCount(text, { min: -1000, max: 1000 }),
    (spec, value) => {
      spec.task.container.oomScoreAdj = value;
    },
  ),
  ...toggle('init', 'run an init process that reaps', (spec, value) => {
    spec.task.container.init = value;
  }),
  ...toggle('read-only', 'the root file system cannot be written', (spec, value) => {
    spec.task.container.readOnly = value;
  }),
  ...toggle(
    'tty',
    'give the process a terminal',
    (spec, value) => {
      spec.task.container.tty = value;
    },
    '-t',
  ),
  capability('--cap-add', 'Linux capability to have, as NET_ADMIN', 'capDrop', 'capAdd'),
  capability('--cap-drop', 'Linux capability to lack', 'capAdd', 'capDrop'),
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
  parsed('--max-concurrent <count>', 'tasks of a job that run at once; 0: all', parseCount, (spec, value) => {
    spec.maxConcurrent = value;
  }),
  plain('--schedule <times>', 'when a job runs, as in crontab, UTC: "0 3 * * *"', (spec, value) => {
    spec.labels[scheduleLabel] = value;
  }),
  parsed('--replicas-max-per-node <count>', 'limit on one node; 0: none', parseCount, (spec, value) => {
    spec.task.placement.maxReplicasPerNode = value;
  }),
  choice(
    '--endpoint-mode <mode>',
    'one address for all tasks, or DNS with each',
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
  plain('--log-driver <driver>', 'where the logs go', (spec, value) => {
    logDriverOf(spec).name = value;
  }),
  {
    flags: '--log-opt <key=value>',
    description: 'option of the log driver',
    on: 'both',
    many: true,
    apply: (spec, value) => void Object.assign(logDriverOf(spec).options, pairOf(value)),
  },
  ...listFlags,
  plain(
    '--image <image>',
    'image of the tasks',
    (spec, value) => {
      spec.task.container.image = value;
    },
    'update',
  ),
  plain(
    '--args <command>',
    "replaces the image's command",
    (spec, value) => {
      spec.task.container.args = splitWords(value) ?? [value];
    },
    'update',
  ),
  plain(
    '--force',
    'replace all tasks though nothing else changes',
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
