/** The types of the data that the dashboard server sends to the page. The data holds no environment variables, secrets or configs. */
import type { ProblemScope } from '../../proto/model/health/problem-scope.ts';

/**
 * How an object is drawn. `unknown` means not measured, still starting or otherwise neither healthy nor a fault. Only the leader's list of
 * problems makes a service, a volume or a domain faulty. Tasks and lines are drawn by what was measured.
 */
export type Health = 'ok' | 'unknown' | 'degraded' | 'failed';

/** The cluster at one moment. */
export interface Snapshot {
  readonly context: string;
  readonly atMs: number;
  readonly hosts: readonly Host[];
  readonly networks: readonly Network[];
  readonly services: readonly Service[];
  readonly tasks: readonly Task[];
  readonly containers: readonly Container[];
  readonly tunnels: readonly Tunnel[];
  /** The length of the period before `atMs` that `flows` and `failedLookups` cover. */
  readonly windowMs: number;
  readonly flows: readonly Flow[];
  readonly failedLookups: readonly FailedLookup[];
  /** Says which data is missing, and why. */
  readonly warnings: readonly string[];
  /** Set if the connected manager cannot reach a leader. A task then counts as running only if its node has just reported it. */
  readonly lacksQuorum?: boolean | undefined;
}

export interface Named {
  readonly id: string;
  readonly name: string;
}

export interface Host extends Named {
  /** Why the host accepts no new tasks. Absent while the host is active. */
  readonly availability?: 'pause' | 'drain' | undefined;
  readonly address: string;
  readonly role: string;
  readonly state: string;
  readonly health: Health;
  readonly labels: readonly string[];
}

export interface Network extends Named {
  readonly driver: string;
  readonly subnets: readonly string[];
  /** The layout of an overlay network. */
  readonly layout?: string;
  readonly gateways?: readonly string[];
  readonly isInternal?: true;
  readonly encrypted: boolean;
}

export interface Service extends Named {
  readonly stack: string;
  readonly image: string;
  /** The task count as text, such as `2/3 running`. */
  readonly state: string;
  readonly health: Health;
  readonly rollout: string;
  readonly ports: string;
  readonly domains: readonly string[];
  /** The service's networks, or those of its `networkOwner`. */
  readonly networkIds: readonly string[];
  /** The name of the service whose network namespace this one uses, through `network_mode: service:`. */
  readonly networkOwner?: string | undefined;
  readonly labels: readonly string[];
  /** The running and desired task counts, absent for a job. `isGlobal` marks a global service, which cannot be scaled. */
  readonly replicas?: { readonly running: number; readonly wanted: number; readonly isGlobal: boolean } | undefined;
  readonly autoscale?: Autoscale | undefined;
  /** The progress of an update or a rollback, present while one is running or paused. */
  readonly progress?: Progress | undefined;
  readonly policy?: Policy | undefined;
  /** The requests of the last minute. Absent if the service has no domain, or nothing was measured. */
  readonly requests?: Requests | undefined;
  /** Present for a job, except in a snapshot of the past. */
  readonly job?: Job | undefined;
}

export interface Requests {
  readonly perSecond: number;
  readonly count: number;
  /** The number of requests that got a 5xx status or no answer. */
  readonly errors: number;
  readonly latencyP95Ms?: number | undefined;
}

export interface Job {
  /** The latest run that the cluster still has tasks of. */
  readonly last?: JobRun | undefined;
  /** The cron expression and its time zone. */
  readonly schedule?: string | undefined;
  readonly nextAtMs?: number | undefined;
}

export interface JobRun {
  readonly state: 'running' | 'complete' | 'failed' | 'stopped';
  readonly startedAtMs: number;
  readonly endedAtMs?: number | undefined;
}

/** A service's network policy. An absent list allows all traffic, and an empty list allows none. */
export interface Policy {
  readonly isAudit: boolean;
  readonly allowFrom?: readonly string[] | undefined;
  readonly allowTo?: readonly string[] | undefined;
}

export interface Autoscale {
  readonly min: number;
  readonly max: number;
  /** The autoscaler's targets as text, such as `cpu 60%`. */
  readonly targets: string;
  /** Why the autoscaler last scaled the service, or why it cannot scale it. */
  readonly message: string;
  readonly health: Health;
}

export interface Progress {
  /** `updating`, `update paused`, `rolling back` or `rollback paused`. */
  readonly state: string;
  readonly message: string;
  readonly startedAtMs: number;
  readonly wanted: number;
  /**
   * The versions of the service. The version being rolled out comes first, even if it has no task yet, and older versions follow, newest
   * first.
   */
  readonly versions: readonly Version[];
  /** Present during a canary trial: the share of the requests that the new version gets. */
  readonly canaryPercent?: number | undefined;
}

/** The tasks of a service that have the same spec. */
export interface Version {
  readonly image: string;
  readonly isTarget: boolean;
  readonly running: number;
  readonly starting: number;
  readonly failed: number;
  readonly taskIds: readonly string[];
}

export interface Task extends Named {
  readonly serviceId: string;
  readonly hostId: string;
  readonly state: string;
  readonly health: Health;
  readonly message: string;
  readonly addresses: readonly string[];
  /** The networks that the task was started with. Absent if it has none of its own, or they are not recorded. */
  readonly networkIds?: readonly string[] | undefined;
}

/** A container that belongs to no service. */
export interface Container extends Omit<Task, 'id' | 'serviceId'> {
  readonly networkIds: readonly string[];
  /** The published ports. Only the container's host knows them. */
  readonly ports?: string | undefined;
}

/** The state of a tunnel between two hosts. Each pair has one tunnel for unencrypted networks and another for encrypted networks. */
export interface Tunnel {
  readonly hostIds: readonly [string, string];
  readonly encrypted: boolean;
  readonly health: Health;
  readonly sinceMs: number;
  /** The packet loss, as a fraction from 0 to 1. */
  readonly loss: number;
  readonly rttMs?: number | undefined;
  readonly mtu?: number | undefined;
  /** Whether the tunnel silently drops packets larger than `mtu`. */
  readonly blackHole?: boolean;
}

/** The IDs and names of the groups into which peers that are not services fall. The map shows one box for each group. */
export const otherPeers = {
  clients: 'Clients',
  outbound: 'Other addresses',
  containers: 'Standalone containers',
} as const;

/** One end of a flow. `id` is a service's ID or a key of `otherPeers`. */
export interface Peer extends Named {
  /** The ID of the peer's host. Empty for a peer outside the cluster. */
  readonly hostId: string;
}

export interface Traffic {
  /** The number of connections, including refused and unanswered attempts. */
  readonly connections: number;
  readonly bytesPerSecond: number;
  readonly refused: number;
  readonly unanswered: number;
  /** Packets on established connections that got no reply. */
  readonly stalled: number;
}

export interface Flow extends Traffic {
  readonly from: Peer;
  readonly to: Peer;
  readonly protocol: string;
  readonly port: number;
  /** The connection attempts that a network policy denied, and the rule that denied them. In audit mode, the attempts were let through. */
  readonly denied?: { readonly count: number; readonly rule: string; readonly isAudit: boolean } | undefined;
  /** The trace request that reproduces this flow. */
  readonly trace: TraceRequest;
}

export interface FailedLookup {
  readonly serviceId: string;
  readonly name: string;
  readonly reason: string;
  readonly count: number;
}

/** An entry of the leader's list of cluster problems, which `tsctl status` also prints. */
export interface Problem extends ProblemScope {
  readonly id: string;
  readonly health: Health;
  readonly title: string;
  readonly cause: string;
  /** The command that the user should run next. */
  readonly command: string;
  readonly sinceMs: number;
  /** Why waiting is enough, if it is. `command` then only shows the progress. */
  readonly wait?: string | undefined;
  /** The ID of the problem that this entry is a consequence of. */
  readonly causedBy?: string | undefined;
}

/** The leader's list. In each part, causes come before their effects. */
export interface ProblemList {
  readonly problems: readonly Problem[];
  /** What harms nothing yet. The health of a risk is `unknown`. */
  readonly risks: readonly Problem[];
  readonly acknowledged: readonly Problem[];
  /** One sentence for each check that could not run. */
  readonly unchecked: readonly string[];
  /** Why the whole list may be incomplete. Empty if it is complete. */
  readonly gap: string;
}

export interface History {
  readonly oldestMs: number;
  readonly nowMs: number;
  /** The network outages, newest first. */
  readonly outages: readonly Outage[];
}

export interface Outage {
  readonly links: readonly (readonly [Named, Named])[];
  /** The services whose traffic failed. */
  readonly affected: readonly string[];
  /** `down`, `lossy` or `mtu-blackhole`. */
  readonly state: string;
  readonly health: Health;
  readonly startMs: number;
  /** When the outage ended. Absent while the outage continues. */
  readonly endMs?: number | undefined;
}

export interface UsageQuery {
  readonly kind: 'service' | 'host';
  readonly id: string;
  readonly spanMs: number;
}

/** The usage of a service or a host over time. The range begins no earlier than the manager's history. */
export interface Usage {
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly stepMs: number;
  /** Oldest first. A step in which nothing was measured has no sample. */
  readonly samples: readonly UsageSample[];
  /** The deploys and rollbacks in the range, oldest first. Absent if the timeline cannot be read. */
  readonly deploys?: readonly Deploy[] | undefined;
}

export interface Deploy {
  readonly atMs: number;
  readonly text: string;
}

/** The average usage in one step. A `cpuPercent` of 100 is one core of a service, or all cores of a host. */
export interface UsageSample {
  readonly atMs: number;
  readonly cpuPercent: number;
  readonly memoryBytes: number;
  /** This and the following HTTP metrics are present only if the service got a request through a domain in the period shown. */
  readonly requestsPerSecond?: number;
  readonly errorPercent?: number | null;
  readonly latencyP50Ms?: number | null;
  readonly latencyP95Ms?: number | null;
}

export interface LogLine {
  readonly atMs: number;
  readonly task: string;
  readonly text: string;
}

export interface TraceRequest {
  /** What to trace. For `tunnel`, `from` and `to` are hosts. For `connection`, they are the arguments of `tsctl network trace`. */
  readonly kind: 'tunnel' | 'connection';
  readonly from: string;
  readonly to: string;
  /** The flow's port if it cannot be probed, such as `53/udp`. Only TCP ports can be probed, so an ICMP echo request is traced instead. */
  readonly untestedPort?: string | undefined;
}

export interface TracedPath {
  readonly title: string;
  readonly health: Health;
  readonly verdict: string;
  /** Whether a network policy stopped the probe, which is not a fault. */
  readonly isDenied?: boolean;
  readonly hops: readonly {
    readonly host: string;
    readonly label: string;
    readonly request: Health;
    readonly reply: Health;
  }[];
}

/** The response type for each path below `api/`. */
export interface Responses {
  readonly snapshot: Snapshot;
  readonly problems: ProblemList;
  readonly history: History;
  readonly usage: Usage;
  readonly logs: readonly LogLine[];
  readonly trace: readonly TracedPath[];
}
