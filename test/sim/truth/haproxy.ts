/** A model of the HAProxy process on one host: round robin, connection checks, retries and counters. */
import type { Reading, Server } from '../../../agent/ingress/requests/counters.ts';
import type { IngressConfig } from '../../../proto/gen/tallship/v1/IngressConfig.ts';
import { latencyBoundsMs } from '../../../proto/model/routes/request-stats.ts';
import type { SimulatedHost } from '../agent/host.ts';
import type { Applications, Instance, Request, Response } from './applications.ts';

type Counters = { -readonly [Key in keyof Server]: Server[Key] };

interface Slot {
  readonly counters: Counters;
  address: string;
  weight: number;
  /** The slot's standing in the weighted round robin. */
  credit: number;
  failedChecks: number;
}

const connectTimeoutMs = 2000;
const attemptsMax = 4;
/** After this many checks without an agent, the proxy avoids its host's tasks. */
const agentChecksMax = 10;
const unused = { started: 0, inFlight: 0, answered: 0, answered4xx: 0, answered5xx: 0, brokenOff: 0, failures: 0 };

/** It outlives the agent, but not a power failure. */
export class FakeHaproxy {
  /** Whether load balancers send it requests. */
  isAnnounced = false;
  services: IngressConfig['services'] = [];
  /** The requests that have got no response. */
  readonly hanging: Pick<Server, 'backend' | 'taskId'>[] = [];
  readonly #host: SimulatedHost;
  readonly #applications: Applications;
  readonly #slots = new Map<string, Slot>();
  readonly #responses = new Map<string, number[]>();
  readonly #latencies = new Map<string, number>();
  #checksWithoutAgent = 0;

  constructor(host: SimulatedHost, applications: Applications) {
    this.#host = host;
    this.#applications = applications;
  }

  apply({ services, servers }: Pick<IngressConfig, 'services' | 'servers'>): void {
    this.services = services;
    const keys = new Set(servers.map(({ serviceId, id }) => `${serviceId}/${id}`));
    for (const [key, { counters }] of this.#slots) if (!keys.has(key)) counters.state = 'unused';
    for (const { id: taskId, serviceId: backend, address, weight } of servers) {
      const counters = this.#slots.get(`${backend}/${taskId}`)?.counters ?? {
        ...unused,
        backend,
        taskId,
        state: 'up',
        reason: '',
      };
      if (counters.state === 'unused') counters.state = 'up';
      this.#slots.set(`${backend}/${taskId}`, { counters, address, weight, credit: 0, failedChecks: 0 });
    }
  }

  /** The program that accepts a connection to an address, or why none does. */
  connect(address: string): Instance | 'refused' | 'timeout' {
    const instance = this.#applications.at(address);
    if (instance === undefined) return 'refused';
    return this.#applications.reaches(this.#host, instance.host) ? instance : 'timeout';
  }

  /** Runs the connection checks, of which two in a row must fail. */
  check(): void {
    this.#checksWithoutAgent = this.#host.hasAgent ? 0 : this.#checksWithoutAgent + 1;
    for (const slot of this.#slots.values()) {
      if (slot.counters.state === 'unused') continue;
      slot.failedChecks = typeof this.connect(slot.address) === 'string' ? slot.failedChecks + 1 : 0;
      if (slot.failedChecks !== 1) slot.counters.state = slot.failedChecks === 0 ? 'up' : 'down';
    }
  }

  forward(domain: string, request: Request): Response {
    const backend = this.services.find(({ routes }) => routes.some(({ host }) => host === domain))?.id;
    if (backend === undefined) return { status: 404, durationMs: 1 };
    const tried = new Set<Slot>();
    let waitedMs = 0;
    for (let slot = this.#next(backend, tried); slot !== undefined; slot = this.#next(backend, tried)) {
      const { counters } = slot;
      const target = this.connect(slot.address);
      counters.started += 1;
      if (typeof target === 'string') {
        counters.failures += 1;
        waitedMs += target === 'timeout' ? connectTimeoutMs : 0;
        if (tried.add(slot).size === attemptsMax) break;
        continue;
      }
      const response = this.#applications.respond(target, request);
      if (response === undefined) {
        this.hanging.push({ backend, taskId: counters.taskId });
        return void (counters.inFlight += 1);
      }
      counters.answered += 1;
      if (response.status >= 400) counters[response.status >= 500 ? 'answered5xx' : 'answered4xx'] += 1;
      const durationMs = waitedMs + response.durationMs;
      const bucket = latencyBoundsMs.filter((boundMs) => boundMs <= durationMs).length;
      this.#latencies.set(`${bucket}/${backend}`, (this.#latencies.get(`${bucket}/${backend}`) ?? 0) + 1);
      return this.#count(backend, response.status, durationMs);
    }
    return this.#count(backend, 503, waitedMs);
  }

  read(): Reading {
    const idle = { inFlight: 0, withoutStatus: 0, brokenOff: 0 };
    return {
      pid: 1,
      isStopping: false,
      backends: new Map(this.#responses.entries().map(([id, all]) => [id, { ...idle, responses: [...all] }])),
      servers: new Map(this.#slots.entries().map(([key, { counters }]) => [key, { ...counters }])),
      latencies: new Map(this.#latencies),
    };
  }

  #next(backend: string, tried: ReadonlySet<Slot>): Slot | undefined {
    const all = [...this.#slots.values()].filter(
      (slot) => slot.counters.backend === backend && slot.counters.state === 'up' && !tried.has(slot),
    );
    const isElsewhere = ({ address }: Slot): boolean => this.#applications.at(address)?.host !== this.#host;
    const up = this.#checksWithoutAgent >= agentChecksMax && all.some(isElsewhere) ? all.filter(isElsewhere) : all;
    for (const slot of up) slot.credit += slot.weight;
    const [best] = up.toSorted((a, b) => b.credit - a.credit);
    if (best !== undefined) best.credit -= up.reduce((sum, { weight }) => sum + weight, 0);
    return best;
  }

  #count(backend: string, status: number, durationMs: number): Response {
    const responses = this.#responses.get(backend) ?? [0, 0, 0, 0, 0];
    const at = Math.floor(status / 100) - 1;
    this.#responses.set(backend, responses.with(at, (responses[at] ?? 0) + 1));
    return { status, durationMs };
  }
}
