/** Generates a site's requests, and the statistics that a proxy would report of them. */
import type { Random } from '../../../proto/base/index.ts';
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { latencyBoundsMs, type RequestStats } from '../../../proto/model/routes/request-stats.ts';
import type { WaitingRequest } from '../../../proto/model/routes/unanswered.ts';
import type { Behaviour, Case, LongRequests } from './cases.ts';

export const serviceId = 'web';
const fastMs = 40;

export interface Server {
  readonly id: string;
  readonly behaviour: Behaviour;
  readonly sinceMs: number;
  /** The task's share of the requests. */
  readonly weight: number;
}

interface OpenRequest extends Omit<LongRequests, 'share'> {
  readonly id: string;
  readonly taskId: string;
  readonly startMs: number;
  readonly isPoll: boolean;
}

type Counts = Required<Omit<RequestCounts, 'unanswered'>>;

export class Traffic {
  readonly #case: Case;
  readonly #random: Random;
  readonly #perMs: number;
  readonly #deployMs: number;
  /** Every release answers 404 for missing pages, and 400 for a few invalid requests of a known kind. */
  readonly #usual: { readonly missing: number; readonly invalid: number };
  #load = 1;
  #open: OpenRequest[] = [];
  #opened = 0;
  #tasks = new Map<string, Counts>();
  #latencies: number[] = [];

  constructor(one: Case, random: Random, site: { readonly perMinute: number; readonly deployMs: number }) {
    this.#case = one;
    this.#random = random;
    this.#perMs = site.perMinute / 60_000;
    this.#deployMs = site.deployMs;
    this.#usual = { missing: 0.1 * random(), invalid: 0.03 * random() };
  }

  /** Sends the requests of a period to the servers. The long requests of a task that has stopped start again on another. */
  run(servers: readonly Server[], fromMs: number, untilMs: number): void {
    const { rise = 1, scanner = 0, outage, bursts = 0, pollers } = this.#case;
    const periods = (untilMs - fromMs) / reportPeriodMs;
    // Visitors come in waves, which last for about three reports.
    if (this.#random() < 0.3 * periods) this.#load = 0.25 + 1.5 * this.#random();
    const sinceDeployMs = fromMs - this.#deployMs;
    const usual = this.#perMs * (untilMs - fromMs);
    const visits = usual * (periods > 1 ? 1 : this.#load) * (sinceDeployMs >= 0 ? rise : 1);
    const isDown = outage !== undefined && sinceDeployMs >= outage.fromMs && sinceDeployMs < outage.untilMs;
    const downShare = isDown ? 1 : Math.min(1, this.#poisson(bursts * periods) / Math.max(1, periods));
    for (const server of servers) {
      this.#visit(server, visits * server.weight, downShare, fromMs, untilMs);
      if (sinceDeployMs >= 0) this.#answer(server.id, this.#poisson(usual * scanner * server.weight), 'rejected');
    }
    const anyServer = (): string => servers[Math.floor(this.#random() * servers.length)]?.id ?? '';
    const [open, cut] = [this.#open, (one: OpenRequest): boolean => !servers.some(({ id }) => id === one.taskId)];
    this.#open = open.filter((one) => !cut(one));
    for (const one of open.filter(cut)) {
      this.#countsOf(one.taskId).opened -= 1;
      this.#begin({ ...one, taskId: anyServer(), startMs: fromMs });
    }
    for (let count = this.#open.filter(({ isPoll }) => isPoll).length; pollers && count < pollers.count; count++)
      this.#begin({ ...pollers, taskId: anyServer(), startMs: fromMs - this.#random() * fastMs, isPoll: true });
    this.#end(untilMs, anyServer);
  }

  /** Returns the statistics since the last call, and the requests that wait for their headers. */
  take(nowMs: number): { stats: RequestStats; waiting: WaitingRequest[] } {
    const all = [...this.#tasks.values()];
    const sum = (key: keyof Counts): number => all.reduce((total, counts) => total + counts[key], 0);
    const stats = {
      serviceId,
      service: serviceId,
      responses: [0, sum('requests') - sum('errors') - sum('rejected'), 0, sum('rejected'), sum('errors')],
      latencies: [...latencyBoundsMs, 0].map((_, at) => this.#latencies[at] ?? 0),
      tasks: Object.fromEntries(this.#tasks),
      open: this.#open.length,
      opened: sum('opened'),
      abandoned: sum('abandoned'),
    };
    [this.#tasks, this.#latencies] = [new Map(), []];
    const waiting = this.#open
      .filter(({ sendsHeaders }) => !sendsHeaders)
      .map(({ id, taskId, startMs }) => ({ id, serviceId, taskId, waitedMs: nowMs - startMs }));
    return { stats, waiting };
  }

  #visit({ id, behaviour, sinceMs }: Server, mean: number, downShare: number, fromMs: number, untilMs: number): void {
    const { errors = 0, rejections = 0, unknownRejections = 0, long, start } = behaviour;
    let rest = mean;
    /** Draws a share of the requests that no earlier draw has taken. */
    const draw = (share: number): number => {
      const part = rest * share;
      rest -= part;
      return this.#poisson(part);
    };
    this.#answer(id, draw(this.#usual.missing), 'rejected');
    const startShare = start !== undefined && fromMs < sinceMs + start.forMs ? start.errors : 0;
    this.#answer(id, draw(downShare) + draw(startShare) + draw(errors), 'errors');
    this.#answer(id, draw(unknownRejections), 'rejected');
    const known = draw(rejections / (1 - unknownRejections)) + draw(this.#usual.invalid);
    this.#answer(id, known, 'rejected', 'rejectedKnown');
    for (let count = draw(long?.share ?? 0); long && count > 0; count--)
      this.#begin({ ...long, taskId: id, startMs: fromMs + this.#random() * (untilMs - fromMs), isPoll: false });
    this.#answer(id, draw(1));
  }

  #begin(request: Omit<OpenRequest, 'id'>): void {
    this.#open.push({ ...request, id: `${this.#opened++}` });
    this.#countsOf(request.taskId).opened += 1;
    if (request.sendsHeaders) this.#answer(request.taskId, 1);
  }

  #end(nowMs: number, anyServer: () => string): void {
    const isOver = ({ startMs, takesMs }: OpenRequest): boolean => startMs + takesMs <= nowMs;
    const ended = this.#open.filter(isOver);
    this.#open = this.#open.filter((one) => !isOver(one));
    for (const one of ended) {
      const counts = this.#countsOf(one.taskId);
      counts.opened -= 1;
      if (one.isAborted) counts.abandoned += 1;
      else if (!one.sendsHeaders) this.#time(counts, 1, one.takesMs);
      if (one.isPoll) this.#begin({ ...one, taskId: anyServer(), startMs: one.startMs + one.takesMs });
    }
  }

  #answer(taskId: string, count: number, ...kinds: (keyof Counts)[]): void {
    if (count === 0) return;
    const counts = this.#countsOf(taskId);
    for (const kind of kinds) counts[kind] += count;
    this.#time(counts, count, fastMs);
  }

  #time(counts: Counts, count: number, tookMs: number): void {
    const bucket = latencyBoundsMs.filter((boundMs) => boundMs <= tookMs).length;
    counts.requests += count;
    this.#latencies[bucket] = (this.#latencies[bucket] ?? 0) + count;
  }

  #countsOf(taskId: string): Counts {
    const none = { requests: 0, errors: 0, rejected: 0, rejectedKnown: 0, opened: 0, abandoned: 0 };
    const counts = this.#tasks.get(taskId) ?? none;
    this.#tasks.set(taskId, counts);
    return counts;
  }

  /** A large mean is drawn from the normal distribution, which is close and takes constant time. */
  #poisson(mean: number): number {
    if (mean <= 0) return 0;
    const gap = (): number => -Math.log(1 - this.#random());
    if (mean > 50)
      return Math.max(0, Math.round(mean + Math.sqrt(2 * mean * gap()) * Math.cos(2 * Math.PI * this.#random())));
    let count = 0;
    for (let sum = gap(); sum < mean; sum += gap()) count++;
    return count;
  }
}
