/** The good and bad releases of the benchmark. A release that the rule gets wrong becomes a row here before the rule changes. */

/** Requests that stay open for a while. */
export interface LongRequests {
  readonly share: number;
  readonly takesMs: number;
  /** Whether the client's abort ends them. */
  readonly isAborted?: boolean;
  /** Whether their headers arrive at once. */
  readonly sendsHeaders?: boolean;
}

/** How a release answers its visitors, as shares of their requests. */
export interface Behaviour {
  readonly errors?: number;
  /** The requests of a kind that has worked before, and that now get a 4xx status. */
  readonly rejections?: number;
  /** The requests that get a 4xx status, and whose kind the proxy does not know. */
  readonly unknownRejections?: number;
  readonly long?: LongRequests;
  /** The errors of each task just after its start. */
  readonly start?: { readonly errors: number; readonly forMs: number };
}

export interface Case {
  readonly name: string;
  readonly old?: Behaviour;
  readonly next?: Behaviour;
  /** The factor by which the visitors' rate changes when the deploy begins. */
  readonly rise?: number;
  /** The rate of a scanner that begins with the deploy, as a multiple of the visitors' earlier rate. */
  readonly scanner?: number;
  /** A time in which every release fails every request, counted from the start of the deploy. */
  readonly outage?: { readonly fromMs: number; readonly untilMs: number };
  /** The chance that all requests of a report fail, under either release. */
  readonly bursts?: number;
  /** Clients that always have a poll open, whatever the visitors do. */
  readonly pollers?: { readonly count: number } & Omit<LongRequests, 'share'>;
  readonly hasCanary?: boolean;
  /** Whether the domain leads to the project's own proxy, which the deploy leaves unchanged. */
  readonly isBehind?: boolean;
  /** Each trial takes one of these values, or of `defaults`. */
  readonly perMinute?: readonly number[];
  readonly replicas?: readonly number[];
  /** How long the previous release has had visitors. */
  readonly ageMs?: readonly number[];
}

export const defaults = {
  perMinute: [6, 20, 60, 240, 600, 3000],
  replicas: [1, 3],
  ageMs: [60_000, 300_000, 1800_000],
} as const;

const quiet = { perMinute: [6, 10, 20] };
const busy = { perMinute: [240, 600, 3000] };
/** Long requests are simulated one by one, so their sites are not the busiest. */
const moderate = { perMinute: [20, 60, 240] };
const both = (behaviour: Behaviour): Pick<Case, 'old' | 'next'> => ({ old: behaviour, next: behaviour });
const hangs = (share: number): LongRequests => ({ share, takesMs: Infinity });
const polls = { takesMs: 25_000 };
const endedPolls = { takesMs: 30_000, isAborted: true };
const slowStart = { errors: 1, forMs: 40_000 };

export const goodCases: readonly Case[] = [
  { name: 'a quiet site', ...quiet },
  { name: 'a busy site', ...busy },
  { name: 'traffic triples', rise: 3 },
  { name: 'traffic halves', rise: 0.5 },
  { name: 'a scanner arrives', scanner: 2 },
  { name: 'a scanner arrives as half of the visitors leave', scanner: 30, rise: 0.5, ...moderate },
  { name: '0.5% errors as before', ...both({ errors: 0.005 }) },
  { name: '3% errors as before', ...both({ errors: 0.03 }) },
  { name: '20% errors as before', ...both({ errors: 0.2 }) },
  { name: '21% errors after 20%', old: { errors: 0.2 }, next: { errors: 0.21 } },
  { name: 'bursts of errors as before', bursts: 0.01 },
  { name: '30% rejections as before', ...both({ rejections: 0.3 }) },
  { name: 'the fix for 50% errors', old: { errors: 0.5 } },
  { name: 'a start with 40 s of errors', next: { start: slowStart } },
  { name: 'a start with 80% errors for 20 s', next: { start: { errors: 0.8, forMs: 20_000 } } },
  { name: 'a slow start and 3% errors as before', old: { errors: 0.03 }, next: { errors: 0.03, start: slowStart } },
  { name: 'the database is down for 30 s', outage: { fromMs: 3000, untilMs: 33_000 } },
  { name: 'the database is down for 5 min', outage: { fromMs: 2000, untilMs: 300_000 }, replicas: [3], ...busy },
  { name: 'the database went down before', outage: { fromMs: -40_000, untilMs: 300_000 } },
  { name: 'long polls', pollers: { count: 8, ...polls }, ...moderate },
  { name: 'long polls, and traffic triples', ...both({ long: { share: 0.5, ...polls } }), rise: 3, ...moderate },
  { name: 'polls that clients end, and visitors leave', pollers: { count: 8, ...endedPolls }, rise: 0.3, ...moderate },
  { name: 'clients that give up', ...both({ long: { share: 0.5, takesMs: 8000, isAborted: true } }), ...moderate },
  { name: 'long downloads', ...both({ long: { share: 0.3, takesMs: 200_000, sendsHeaders: true } }), ...moderate },
  { name: 'half of the responses take 6 s', next: { long: { share: 0.5, takesMs: 6000 } }, ...moderate },
  { name: 'a canary, with 2% errors as before', ...both({ errors: 0.02 }), hasCanary: true },
];

export const badCases: readonly Case[] = [
  { name: '100% errors', next: { errors: 1 } },
  { name: '50% errors', next: { errors: 0.5 } },
  { name: '25% errors on a quiet site', next: { errors: 0.25 }, ...quiet },
  { name: '25% errors on a busy site', next: { errors: 0.25 }, ...busy },
  { name: '10% errors', next: { errors: 0.1 } },
  { name: '5% errors', next: { errors: 0.05 } },
  { name: '15% errors after 3%', old: { errors: 0.03 }, next: { errors: 0.15 } },
  { name: '50% errors after 20%', old: { errors: 0.2 }, next: { errors: 0.5 } },
  { name: '50% errors, and no earlier request', next: { errors: 0.5 }, ageMs: [0] },
  { name: '25% errors beside a scanner', next: { errors: 0.25 }, scanner: 10, ...moderate },
  { name: '25% errors after a slow start', next: { errors: 0.25, start: slowStart } },
  { name: '25% errors after an outage', next: { errors: 0.25 }, outage: { fromMs: -280_000, untilMs: -160_000 } },
  { name: '100% rejections', next: { rejections: 1 } },
  { name: '38% rejections', next: { rejections: 0.38 } },
  { name: '38% rejections, and traffic triples', next: { rejections: 0.38 }, rise: 3 },
  { name: '38% rejections beside a scanner', next: { rejections: 0.38 }, scanner: 2 },
  { name: '20% rejections', next: { rejections: 0.2 } },
  { name: '60% rejections, half of them of known kinds', next: { rejections: 0.3, unknownRejections: 0.3 } },
  { name: '80% rejections of unknown kinds', next: { unknownRejections: 0.8 } },
  { name: '50% hang', next: { long: hangs(0.5) }, ...moderate },
  { name: '10% hang', next: { long: hangs(0.1) }, ...moderate },
  { name: '25% hang beside long polls', next: { long: hangs(0.25) }, pollers: { count: 8, ...polls }, ...moderate },
  { name: '50% stop midway', next: { long: { ...hangs(0.5), sendsHeaders: true } }, ...moderate },
  { name: '50% are given up after 8 s', next: { long: { share: 0.5, takesMs: 8000, isAborted: true } }, ...moderate },
  { name: 'a canary with 30% errors', next: { errors: 0.3 }, hasCanary: true },
  { name: 'a canary with 3% errors', next: { errors: 0.03 }, hasCanary: true, ...busy },
];

/** An app without a health check is ready before it listens, and its own proxy answers 502 until then. */
const restart = (forMs: number): Behaviour => ({ start: { errors: 1, forMs } });

/** The same releases behind a project's own proxy, and further ones. A canary needs a domain. */
function behind(cases: readonly Case[], more: readonly Case[]): Case[] {
  return [...cases.filter(({ hasCanary }) => !hasCanary), ...more].map((one) => ({ ...one, isBehind: true }));
}

export const goodCasesBehind: readonly Case[] = behind(goodCases, [
  { name: 'each restart gives 502 for 3 s', next: restart(3000) },
  { name: 'each restart gives 502 for 15 s', next: restart(15_000) },
]);

export const badCasesBehind: readonly Case[] = behind(badCases, [
  { name: '33% errors after 502 for 3 s', next: { errors: 0.33, ...restart(3000) } },
  { name: '33% errors after 502 for 15 s', next: { errors: 0.33, ...restart(15_000) } },
]);
