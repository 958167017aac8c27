/** The end of what a health check printed. */
type Check = Record<'output', string>;
/** `phase` is `starting` while the task still has time to open its domain's port, and then `overdue`. */
type Port = Record<'port' | 'phase', string>;

const unhealthy = ({ output }: Check): string => `the container is unhealthy${output === '' ? '' : `: ${output}`}`;
const closed = ({ port, phase }: Port): string =>
  `${phase === 'overdue' ? 'nothing listens' : 'waiting for it to listen'} on port ${port}`;

/** The faults of a task that has a node. Each sentence begins with the cause, because tables truncate it. */
export const taskFaults = {
  /** `login` is `rejected` if the registry has refused the service's login. */
  'pull-failed': ({ error, login }: Record<'image' | 'error', string> & { readonly login?: string }): string =>
    login === 'rejected' ? `${error}; the service's login may have expired` : error,
  /** The node cannot set up one of the task's networks. It keeps trying, and the task waits. */
  'network-failed': ({ error, network, hostname }: Record<'error' | 'network' | 'hostname', string>): string =>
    `${error}; waiting for network ${network} on ${hostname}`,
  /** The task's program never ran, for a reason without a kind of its own. */
  'start-failed': ({ error }: Record<'error', string>): string => error,
  /** A lifecycle hook has exited with an error. */
  'hook-failed': ({ error }: Record<'error', string>): string => error,
  /** A `pre_start` hook that ran as a migration has exited with an error. `until` is `deploy`, or `run` for a scheduled job. */
  'migration-failed': ({ error, until }: Record<'error' | 'until', string>): string =>
    `${error}; the hooks are not retried until the next ${until}`,

  'port-closed': closed,
  'port-wrong': ({ others, ...port }: Port & Record<'others', string>): string =>
    `${closed(port)}; it listens on ${others}, so check tallship.domain.port`,
  'port-on-localhost': ({ port }: Record<'port', string>): string =>
    `it listens on port ${port} only at localhost, which its domain cannot reach; make it listen on 0.0.0.0`,

  'check-fails': unhealthy,
  'check-timeout': (check: Check): string =>
    `${unhealthy(check)}; the application hangs, waits for another service, or is too slow for the check's timeout`,
  /** The check's program is missing or not executable. */
  'check-cannot-run': (check: Check): string => `${unhealthy(check)}; the health check cannot run`,

  paused: (): string => 'its container is paused',
  /** The container is stopped, and `tallship.on-stop: hold` keeps its task. */
  held: (): string => 'its container is stopped',

  exited: ({ code }: Record<'code', string>): string => `task: non-zero exit (${code})`,
  /** The OOM killer ended a process, which need not be the main one. `limitMib` is 0 without a limit. `effect` is what became of the task. */
  'out-of-memory': ({ limitMib, effect }: Record<'limitMib' | 'effect', string>): string =>
    `out of memory ${limitMib === '0' ? 'on its node' : `(limit ${limitMib} MiB)`}; ${effect}`,
  /** The agent ended a task whose program had started, for a reason without a kind of its own. */
  aborted: ({ error }: Record<'error', string>): string => error,

  'host-went-down': (): string => "its host went down, or the container's monitor process was killed",
  'host-shut-down': (): string => 'stopped by a host shutdown',
  fenced: (): string => 'fenced: its lease expired',
};
