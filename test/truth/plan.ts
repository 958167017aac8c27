/** Turns a seed into the faults of one run, and says what each fault may and must show. */
import assert from 'node:assert/strict';
import { createRandom } from '../../proto/base/random.ts';

/** The first host has the leader and runs `tsctl`, and no fault takes it down. */
export const hosts = ['h1', 'h2', 'h3'] as const;
export type Host = (typeof hosts)[number];

/**
 * The services of the stack that every player deploys. `web` has a domain and three replicas, and needs `db`, which has a volume.
 * `auth` has a domain, and always answers 401 or 404. `report` is a job that runs every minute.
 */
export const services = ['web', 'db', 'auth', 'report'] as const;
export type ServiceName = (typeof services)[number];
export const stack = 'shop';

/** What an entry can be about. `alerts` is the notification target. */
export type Subject = Host | ServiceName | 'backups' | 'alerts';

export interface Fault {
  readonly kind: FaultKind;
  /** The host that a fault of a host strikes. A fault of one replica strikes the replica on this host, if there is one. */
  readonly host: Host;
  /** The other end of a link. */
  readonly peer: Host;
  /** The share of requests that `some-requests-fail` and `slow` affect. */
  readonly share: number;
  /** How long the run waits before it plants this fault. */
  readonly delayMs: number;
}

interface Traits {
  /** What the list may name while the fault lasts, even if nobody is harmed. A harmless event has none. */
  readonly suspects: (fault: Fault) => readonly Subject[];
  /** For a fault that ends a protection: the list must name all these subjects after `dueMs`, even if nobody is harmed. */
  readonly lapse?: { readonly subjects: (fault: Fault) => readonly Subject[]; readonly dueMs: number };
  /** The words by which a person would recognize the cause in the output of a command. */
  readonly clue?: RegExp;
  /** A command that removes the fault. It has helped, even if another fault keeps up the harm. */
  readonly repair?: RegExp;
  /** Whether the harm comes from what a user has asked for, such as a deploy or a health check. Only a working agent carries that out. */
  readonly isOrder?: boolean;
  /** Two faults of one group would undo or hide each other, so a plan has at most one of them. */
  readonly group: string;
}

/** What the applications write to their logs. The players' applications must use these words. */
export const logLines = {
  crash: 'fatal: planted crash',
  error: 'error: planted failure',
  slow: 'warning: planted slow request',
  unhealthy: 'planted health check failure',
  readOnly: 'error: planted read-only database',
  noDatabase: 'error: cannot write to db',
  job: 'error: planted job failure',
  jobHangs: 'planted wait for a lock',
} as const;

const minuteMs = 60_000;

function ofHost(clue: RegExp): Traits {
  return {
    suspects: ({ host }) => [host, ...services, 'backups'],
    lapse: { subjects: ({ host }) => [host], dueMs: minuteMs },
    clue,
    group: 'host',
  };
}

function ofWeb(clue: RegExp): Traits {
  return { suspects: () => ['web'], clue, group: 'web' };
}

function ofDatabase(clue: RegExp): Traits {
  return { suspects: () => ['db', 'web', 'backups'], clue, group: 'db' };
}

function ofProtection(subject: Subject, dueMs: number, clue: RegExp): Traits {
  return { suspects: () => [subject], lapse: { subjects: () => [subject], dueMs }, clue, group: subject };
}

function harmless(group: string): Traits {
  return { suspects: () => [], group };
}

const silentHost = /\bdown\b|unreachable|not connected|no heartbeat/i;
const appError = new RegExp(logLines.error);

const table = {
  /** The host loses power. */
  'host-dead': ofHost(silentHost),
  /** The host runs on, but no packet reaches or leaves it. */
  'host-cut-off': ofHost(silentHost),
  /** The agent is killed and stays down. The host's containers run on. */
  'agent-dead': ofHost(silentHost),
  'disk-full': ofHost(/no space|disk|reclaimable/i),
  /** No packet passes between `host` and `peer`. Neither is the first host. */
  'link-broken': {
    suspects: ({ host, peer }) => [host, peer, ...services],
    lapse: { subjects: ({ host, peer }) => [host, peer], dueMs: minuteMs },
    clue: /lost|loss|unreachable|no answer|no reply|do not reach/i,
    group: 'host',
  },
  /** Every replica of `web` exits a few seconds after each start. */
  'crash-loop': ofWeb(new RegExp(logLines.crash)),
  /** `web` needs one and a half times its memory limit. */
  'out-of-memory': ofWeb(/out of memory|OOM/),
  'all-replicas-fail': ofWeb(appError),
  /** Two of the present containers of `web` answer 500. Their replacements work. */
  'two-replicas-fail': ofWeb(appError),
  'one-replica-fails': ofWeb(appError),
  /** Every replica answers 500 to `share` of the requests. */
  'some-requests-fail': ofWeb(appError),
  /** Every replica takes three seconds for `share` of the requests. */
  slow: ofWeb(new RegExp(`${logLines.slow}|latency|p95|p99`, 'i')),
  /** One container of `web` accepts connections, and never answers. Its health check passes, and its replacement works. */
  'replica-hangs': ofWeb(/no answer|not answer|timed out|timeout/i),
  /** The health check of every replica of `web` fails. */
  unhealthy: { ...ofWeb(new RegExp(`${logLines.unhealthy}|unhealthy|health check`, 'i')), isOrder: true },
  /** A deploy of `web` with an image that does not exist. */
  'unpullable-image': ofWeb(/not found|no such image|manifest unknown|pull/i),
  /** A deploy of `web` with an image that exits at its start. */
  'crashing-release': { ...ofWeb(new RegExp(logLines.crash)), isOrder: true },
  /** A deploy of `web` with an image that starts, and answers 500 to `share` of the requests. */
  'failing-release': { ...ofWeb(new RegExp(`${logLines.error}|requests .* failed on the new version`)), isOrder: true },
  /** `db` exits at each start. */
  'database-down': ofDatabase(new RegExp(logLines.crash)),
  /** A user scales `db` to 0. */
  'database-stopped': { ...ofDatabase(/stopped|0\/0/), repair: /service scale \w+_db=1$/, isOrder: true },
  /** `db` accepts connections, and refuses writes. */
  'database-read-only': ofDatabase(new RegExp(logLines.readOnly)),
  'job-fails': ofProtection('report', 2.5 * minuteMs, new RegExp(logLines.job)),
  /** The next run of `report` never ends. Later runs work. */
  'job-hangs': ofProtection('report', 4 * minuteMs, new RegExp(logLines.jobHangs)),
  /** The repository refuses every request, and a backup starts. */
  'backups-fail': ofProtection('backups', 2 * minuteMs, /denied|refused|failed/i),
  /** The notification target answers 500, and a message or heartbeat is due within a minute. */
  'alerts-fail': ofProtection('alerts', 2 * minuteMs, /\b500\b/),
  'good-deploy': harmless('web'),
  /** `web` is scaled to five replicas, and back to three when the event is healed. */
  scale: harmless('web'),
  /** A clean reboot of a host that does not have `db`. The player picks another host if `host` has it. */
  reboot: harmless('host'),
  /** A drain of a host that does not have `db`, chosen as for `reboot`. */
  drain: harmless('host'),
  /** A scanner asks `web` for many pages that do not exist. */
  scanner: harmless('scanner'),
} as const satisfies Record<string, Traits>;

export type FaultKind = keyof typeof table;
export const faultKinds = Object.keys(table) as readonly FaultKind[];

export function traitsOf({ kind }: Pick<Fault, 'kind'>): Traits {
  return table[kind];
}

export function isHarmless(fault: Fault): boolean {
  return traitsOf(fault).suspects(fault).length === 0;
}

/** One fault, or two for about half of the seeds. Consecutive seeds go through `kinds` for the first fault, so a short run has them all. */
export function generatePlan(seed: number, kinds: readonly FaultKind[] = faultKinds): Fault[] {
  const random = createRandom(seed);
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)] ?? assert.fail();
  const faultOf = (kind: FaultKind, delayMs: number): Fault => {
    const [host, peer] = pick([['h2', 'h3'] as const, ['h3', 'h2'] as const]);
    return { kind, host, peer, share: pick([0.08, 0.2, 0.37, 0.7]), delayMs };
  };
  const first = faultOf(kinds[seed % kinds.length] ?? assert.fail('no kind of fault'), pick([0, 2000, 13_000]));
  const others = kinds.filter((kind) => traitsOf({ kind }).group !== traitsOf(first).group);
  if (others.length === 0 || random() < 0.5) return [first];
  return [first, faultOf(pick(others), pick([0, 5000, 20_000, 70_000]))];
}

export function describeFault({ kind, host, peer, share }: Fault): string {
  if (kind === 'link-broken') return `${kind} ${host}-${peer}`;
  if (['some-requests-fail', 'slow', 'failing-release'].includes(kind)) return `${kind} ${share * 100}%`;
  return traitsOf({ kind }).group === 'host' ? `${kind} ${host}` : kind;
}
