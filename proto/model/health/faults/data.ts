/** `source` is the ID of a volume or directory, and `data` is what sentences call it, such as `volume shop_db`. */
export type Data = Record<'source' | 'data', string>;
/** One node's copy of the data. */
export type Place = Data & Record<'nodeId' | 'hostname', string>;
type Host = Record<'nodeId' | 'hostname', string>;
/** A server on a database: its service, and its node. `database` says what holds the database, and `target` is where it is mounted. */
type Server = Host & Record<'source' | 'target' | 'database' | 'service', string>;

const detailOf = ({ detail }: Record<'detail', string>): string => detail;
const isDown = ({ hostname }: Host): string => `node ${hostname} is down`;

/** Why a task waits for its data or its node, and why an operation on data has failed. A list of names is joined with `, `. */
export const dataFaults = {
  'node-down': isDown,
  /** The task's node is down, and its outage policy forbids a replacement. */
  'node-awaited': isDown,

  /** `state` is `down`, `removed`, `shutting down`, `sick`, `drained` or `paused`. */
  'data-unavailable': ({ data, hostname, state }: Place & Record<'state', string>): string =>
    `${data} is on ${hostname}, which ${state === 'removed' ? 'was removed from the cluster' : `is ${state}`}`,
  'data-missing': ({ data, hostname }: Place): string => `${data} is missing on ${hostname}`,
  'data-outdated': ({ data, hostname }: Place): string =>
    `${data} is an older copy, because ${hostname} was restored from a disk snapshot`,
  'data-behind': ({ data, hostname }: Place): string =>
    `${data} on ${hostname} lacks writes of its standby copy, which is not updated`,
  'data-stale': ({ data, hostname }: Place): string => `${hostname} has a stale copy of ${data}`,
  /** A move, a restore, a promotion or a conversion is working on the data. */
  'data-held': detailOf,
  /**
   * The task cannot run where the data is, because of its placement or its other data. `cause` is `placement` or `split`. `eligible` is
   * the hostname of a node that lacks only this data, or empty.
   */
  'data-misplaced': (params: Record<'source' | 'nodeId' | 'cause' | 'eligible' | 'detail', string>): string =>
    detailOf(params),

  'data-ambiguous': ({ data, hostnames }: Data & Record<'hostnames', string>): string =>
    `${data} is on ${hostnames}, as separate copies`,
  /** `sources` and `hostnames` are the volumes and their nodes, in the same order. */
  'databases-ambiguous': ({ target }: Record<'sources' | 'hostnames' | 'target', string>): string =>
    `several anonymous volumes hold a database for ${target}`,
  /** `holder` is the hostname of a node that has reported a copy, or empty. */
  'data-unreported': ({ data, hostnames }: Data & Record<'hostnames' | 'holder', string>): string =>
    `no report from ${hostnames} since the cluster was restored, so the newest copy of ${data} may be there`,
  'data-superseded': ({ data, hostname }: Place): string =>
    `${data} on ${hostname} was moved or given up after the restored snapshot was taken`,

  'database-in-use': ({ database, service, hostname }: Server): string =>
    `${database}, and service ${service} already writes to it on ${hostname}`,
  /** The nodes that have the database do not suit the task. */
  'database-unshared': ({ database }: Record<'source' | 'target' | 'database', string>): string =>
    `${database}, and another node would get an empty copy`,
  'database-server-lost': ({ database, service, hostname }: Server): string =>
    `${database}, and service ${service} may still run on ${hostname}, which is down`,
  /** No eligible node has a directory or a device that the task needs. */
  'path-missing': detailOf,

  'move-failed': ({ error, from }: Record<'id' | 'error' | 'from', string>): string =>
    `${error}; the data stays on ${from}`,
  'restore-failed': ({ error }: Record<'id' | 'error', string>): string => error,
};
