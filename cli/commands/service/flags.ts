import type { Command } from 'commander';
import { describeUnmatchedRemoval } from '../../../proto/base/text/unmatched-removal.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { UpdatePolicy } from '../../../proto/gen/tallship/v1/UpdatePolicy.ts';
import { isEqual, isGlobal, scheduleLabel } from '../../../proto/model/index.ts';
import { outagePolicyLabel } from '../../../proto/model/cluster/outage.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { withDefaults } from '../../client/defaults.ts';
import { parseOptionalBitRate } from '../../values/bit-rate.ts';
import { bad, good } from '../../values/parsed.ts';
import { parseCount, parseCpus, parseDuration, parseRatio, parseSize } from '../../values/quantity.ts';
import { splitWords } from '../../values/words.ts';
import { applyFlags, FieldFlags, longName, parsedFlag } from '../shared/flags.ts';
import { listFlags, type ServiceFlag } from './list-flags.ts';
import type { UnsupportedFlag } from '../shared/unsupported.ts';

const service = new FieldFlags((spec: ServiceSpec) => spec);
const labels = new FieldFlags((spec: ServiceSpec) => spec.labels);
const container = new FieldFlags(({ task }: ServiceSpec) => task.container);
const limits = new FieldFlags(({ task }: ServiceSpec) => task.limits);
const reservations = new FieldFlags(({ task }: ServiceSpec) => task.reservations);
const restart = new FieldFlags(({ task }: ServiceSpec) => task.restart);
const placement = new FieldFlags(({ task }: ServiceSpec) => task.placement);
const logDriver = new FieldFlags(({ task }: ServiceSpec) => (task.logDriver ??= withDefaults('LogDriver', {})));
const health = new FieldFlags(
  ({ task }: ServiceSpec) => (task.container.healthCheck ??= withDefaults('HealthCheck', {})),
);

/** Defines a boolean flag `--x` together with its hidden negation `--no-x`. */
function toggle(flags: string, description: string, key: 'init' | 'readOnly' | 'tty'): ServiceFlag[] {
  const negated = longName(flags).replace('--', '--no-');
  return [
    container.boolean(flags, `${description} (disable with ${negated})`, key),
    { ...container.boolean(negated, '', key), hidden: true },
  ];
}

const orders = { 'stop-first': 'STOP_FIRST', 'start-first': 'START_FIRST' } as const;

function policyFlags(prefix: 'update' | 'rollback', policyOf: (spec: ServiceSpec) => UpdatePolicy): ServiceFlag[] {
  const policy = new FieldFlags(policyOf);
  const failures: Readonly<Record<string, UpdatePolicy['failureAction']>> = {
    pause: 'FAILURE_PAUSE',
    continue: 'FAILURE_CONTINUE',
    ...(prefix === 'update' ? { rollback: 'FAILURE_ROLLBACK' } : {}),
  };
  return [
    policy.parsed(
      `--${prefix}-parallelism <count>`,
      'tasks to replace at a time; 0 means all',
      'parallelism',
      parseCount,
    ),
    policy.parsed(`--${prefix}-delay <duration>`, 'delay between batches of tasks', 'delayMs', parseDuration),
    policy.parsed(
      `--${prefix}-monitor <duration>`,
      'how long to monitor each new task for failure',
      'monitorMs',
      parseDuration,
    ),
    policy.parsed(
      `--${prefix}-max-failure-ratio <ratio>`,
      'fraction of tasks that may fail, from 0 to 1',
      'maxFailureRatio',
      parseRatio,
    ),
    policy.choice(
      `--${prefix}-failure-action <action>`,
      `action to take when the ${prefix} fails`,
      'failureAction',
      failures,
    ),
    policy.choice(`--${prefix}-order <order>`, 'whether the new task starts before the old one stops', 'order', orders),
  ];
}

export function emptyPolicy(): UpdatePolicy {
  return withDefaults('UpdatePolicy', { parallelism: 1 });
}

const healthFlags: readonly ServiceFlag[] = [
  health.parsed('--health-cmd <command>', 'health check command, run by the shell', 'test', (text) =>
    good(['CMD-SHELL', text]),
  ),
  health.parsed('--no-healthcheck', "disable the image's health check", 'test', () => good(['NONE'])),
  health.parsed('--health-interval <duration>', 'interval between health checks', 'intervalMs', parseDuration),
  health.parsed('--health-timeout <duration>', 'time limit for one health check', 'timeoutMs', parseDuration),
  health.parsed('--health-retries <count>', 'consecutive failures that mark a task unhealthy', 'retries', parseCount),
  health.parsed(
    '--health-start-period <duration>',
    'startup time during which failed checks do not count',
    'startPeriodMs',
    parseDuration,
  ),
  health.parsed(
    '--health-start-interval <duration>',
    'interval between health checks during the start period',
    'startIntervalMs',
    parseDuration,
  ),
];

const resourceFlags: readonly ServiceFlag[] = [
  limits.parsed('--limit-cpu <cores>', 'CPU limit per task', 'nanoCpus', parseCpus),
  limits.parsed('--limit-memory <size>', 'memory limit per task', 'memoryBytes', parseSize),
  limits.parsed('--limit-pids <count>', 'process limit per task', 'pids', parseCount),
  limits.parsed(
    '--limit-bandwidth-in <rate>',
    'limit on received traffic per task, e.g. 10mbit (0: unlimited)',
    'inboundBitsPerSecond',
    parseOptionalBitRate,
  ),
  limits.parsed(
    '--limit-bandwidth-out <rate>',
    'limit on sent traffic per task, e.g. 10mbit (0: unlimited)',
    'outboundBitsPerSecond',
    parseOptionalBitRate,
  ),
  reservations.parsed('--reserve-cpu <cores>', 'CPUs to reserve per task', 'nanoCpus', parseCpus),
  reservations.parsed('--reserve-memory <size>', 'memory to reserve per task', 'memoryBytes', parseSize),
];

const restartFlags: readonly ServiceFlag[] = [
  restart.choice('--restart-condition <when>', 'when to restart a task that exits', 'condition', {
    any: 'RESTART_ANY',
    'on-failure': 'RESTART_ON_FAILURE',
    none: 'RESTART_NONE',
  }),
  restart.parsed('--restart-delay <duration>', 'delay before a restart', 'delayMs', parseDuration),
  restart.parsed(
    '--restart-max-attempts <count>',
    'maximum number of restarts; 0 means unlimited',
    'maxAttempts',
    parseCount,
  ),
  restart.parsed('--restart-window <duration>', 'period over which restarts are counted', 'windowMs', parseDuration),
];

const processFlags: readonly ServiceFlag[] = [
  container.parsed('--entrypoint <command>', "override the image's entrypoint", 'command', (text) => {
    const words = splitWords(text);
    return words === undefined ? bad(`unterminated quote in ${text}`) : good(words);
  }),
  container.text('-u, --user <user>', 'user to run as: name or UID, with an optional :group', 'user'),
  container.text('-w, --workdir <path>', 'working directory', 'workingDir'),
  container.text('--hostname <name>', 'container hostname', 'hostname'),
  container.text('--stop-signal <signal>', 'signal that stops the container', 'stopSignal'),
  container.parsed(
    '--stop-grace-period <duration>',
    'time to wait after the stop signal before SIGKILL',
    'stopGraceMs',
    parseDuration,
  ),
  container.parsed(
    '--oom-score-adj <number>',
    'OOM killer score adjustment, from -1000 to 1000',
    'oomScoreAdj',
    (text) => parseCount(text, { min: -1000, max: 1000 }),
  ),
  ...toggle('--init', 'run an init process that forwards signals and reaps zombies', 'init'),
  ...toggle('--read-only', 'make the root file system read-only', 'readOnly'),
  ...toggle('-t, --tty', 'allocate a terminal', 'tty'),
  capability('--cap-add', 'add a Linux capability, such as NET_ADMIN', 'capDrop', 'capAdd'),
  capability('--cap-drop', 'drop a Linux capability', 'capAdd', 'capDrop'),
];

/** Defines `--cap-add` or `--cap-drop`. A capability is either added or dropped, never both; the flag that is applied last wins. */
function capability(
  name: string,
  description: string,
  from: 'capAdd' | 'capDrop',
  to: 'capAdd' | 'capDrop',
): ServiceFlag {
  return {
    flags: `${name} <capability>`,
    description,
    many: true,
    apply: ({ task }, value) => {
      task.container[from] = task.container[from].filter((one) => one !== value);
      if (!task.container[to].includes(value)) task.container[to].push(value);
    },
  };
}

const serviceFlags: readonly ServiceFlag[] = [
  parsedFlag('--replicas <count>', 'number of tasks', parseCount, (spec: ServiceSpec, value) => {
    if (isGlobal(spec.mode)) throw new AppError('invalid', '--replicas: a global service has one task on every node');
    spec.replicas = value;
  }),
  service.parsed(
    '--max-concurrent <count>',
    'maximum job tasks that run at once; 0 means all',
    'maxConcurrent',
    parseCount,
  ),
  labels.text('--schedule <times>', 'cron schedule of a job in UTC, such as "0 3 * * *"', scheduleLabel),
  labels.choice('--outage-policy <policy>', 'what happens to a task whose node is unreachable', outagePolicyLabel, {
    replace: 'replace',
    wait: 'wait',
    fence: 'fence',
  }),
  placement.parsed(
    '--replicas-max-per-node <count>',
    'maximum tasks per node; 0 means unlimited',
    'maxReplicasPerNode',
    parseCount,
  ),
  service.choice('--endpoint-mode <mode>', 'service discovery by virtual IP or DNS round robin', 'endpointMode', {
    vip: 'VIP',
    dnsrr: 'DNSRR',
  }),
  ...processFlags,
  ...resourceFlags,
  ...restartFlags,
  ...healthFlags,
  ...policyFlags('update', (spec) => spec.update),
  ...policyFlags('rollback', (spec) => (spec.rollback ??= emptyPolicy())),
  logDriver.text('--log-driver <driver>', 'logging driver', 'name'),
  logDriver.pairs('--log-opt <key=value>', 'set a logging driver option', 'options'),
  ...listFlags,
];

const updateFlags: readonly ServiceFlag[] = [
  container.text('--image <image>', 'new image', 'image'),
  container.parsed('--args <command>', "override the image's default command", 'args', (text) =>
    good(splitWords(text) ?? [text]),
  ),
  {
    flags: '--force',
    description: 'replace all tasks even if nothing changed',
    apply: ({ task }) => void (task.forceUpdate += 1),
  },
];

/** The flags of `service create` or `service update`, in the order in which they are applied: removals come before additions. */
export function flagsOn(command: 'create' | 'update'): readonly ServiceFlag[] {
  return [...serviceFlags.filter(({ on = command }) => on === command), ...(command === 'update' ? updateFlags : [])];
}

/** Applies the flags of `service update` to a spec. Returns a warning for each removal that matched nothing. */
export function applyUpdateFlags(spec: ServiceSpec, given: Command): string[] {
  const original = structuredClone(spec);
  const warnings: string[] = [];
  const checked = (removal: ServiceFlag): ServiceFlag => {
    const { entries } = removal;
    if (entries === undefined) return removal;
    const flag = longName(removal.flags);
    const seen = new Set<string>();
    const apply = (target: ServiceSpec, text: string): void => {
      const before = structuredClone(target);
      removal.apply(target, text);
      // Do not print a variable's value that was given by mistake, because it may be a password.
      const value = flag === '--env-rm' ? text.replace(/=.*/s, '=...') : text;
      const subject = `service ${spec.name}`;
      if (!seen.has(text) && isEqual(before, target))
        warnings.push(describeUnmatchedRemoval({ flag, value, subject, present: entries(original) }));
      seen.add(text);
    };
    return { ...removal, apply };
  };
  applyFlags(spec, flagsOn('update').map(checked), given);
  return warnings;
}

export const windowsFlags: readonly UnsupportedFlag[] = [
  ['--credential-spec <spec>', 'it applies to Windows containers only'],
  ['--isolation <mode>', 'Linux containers have only the default isolation', 'default'],
];
