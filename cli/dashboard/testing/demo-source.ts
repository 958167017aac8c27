import type { Problem, ProblemList, Snapshot, TracedPath, Usage, UsageQuery } from '../api.ts';
import type { Source } from '../routes.ts';
import { isFaulty } from '../view/health.ts';

function listOf({ tunnels, services, tasks, hosts }: Snapshot): ProblemList {
  const links = tunnels.filter(isFaulty).map(({ hostIds, health }) => ({
    kind: 'link-down',
    health,
    object: hostIds.join(' and '),
    title: `the link between ${hostIds.join(' and ')} is down`,
    cause: 'no probe is answered',
    command: 'tsctl network topology',
    serviceIds: [],
    nodeIds: hostIds,
  }));
  const failing = services.filter(isFaulty).map(({ id, name, state, health, requests }) => ({
    kind: 'tasks-failing',
    health,
    object: name,
    title: requests?.errors ? `37% of the requests to ${name} fail` : `service ${name} has ${state}`,
    cause: tasks.find((task) => task.serviceId === id && isFaulty(task))?.message ?? '',
    command: `tsctl service ps ${name}`,
    serviceIds: [id],
    nodeIds: [],
  }));
  const [crashing] = failing.filter(({ health }) => health === 'failed');
  const volumes = (crashing ? [crashing] : []).map((cause) => ({
    ...cause,
    kind: 'volume-unavailable',
    object: `${cause.object}-data`,
    title: `volume ${cause.object}-data is unavailable`,
    cause: 'no copy has taken over',
    command: 'tsctl volume ls --cluster',
    wait: 'a standby copy takes over within a minute',
    causedBy: `${cause.kind}/${cause.object}`,
  }));
  const disks = hosts.slice(0, crashing ? 1 : 0).map(({ id, name }) => ({
    kind: 'disk-filling',
    health: 'unknown' as const,
    object: name,
    title: `the disk of node ${name} is 93% full`,
    cause: '14GiB of 200GiB are free',
    command: `tsctl --node ${name} system df`,
    serviceIds: [],
    nodeIds: [id],
  }));
  const complete = (one: Omit<Problem, 'id' | 'sinceMs'>): Problem => ({
    ...one,
    id: `${one.kind}/${one.object}`,
    sinceMs: Date.now() - 60_000,
  });
  return {
    problems: [...links, ...failing, ...volumes].map(complete),
    risks: disks.map(complete),
    acknowledged: [],
    unchecked: crashing ? ['the clock of node h2 is unknown, because its agent is too old to report it'] : [],
    gap: '',
  };
}

/** A daily rhythm with two deploys and a gap. A service whose requests fail has done so since the second deploy. */
function usageOf({ services }: Snapshot, { id, spanMs }: UsageQuery, untilMs: number): Usage {
  const { requests } = services.find((service) => service.id === id) ?? {};
  const [sinceMs, stepMs] = [untilMs - spanMs, Math.max(5000, spanMs / 288)];
  const deploys = [600, 130].map((minutes, index) => ({
    atMs: untilMs - minutes * 60_000,
    text: `the deploy succeeded (revision ${6 + index})`,
  }));
  const samples = Array.from({ length: spanMs / stepMs }, (_, index) => {
    const atMs = sinceMs + index * stepMs;
    const load = 1 + 0.6 * Math.sin((atMs - untilMs) / 13_750_000) + 0.08 * Math.sin(atMs / 170_000);
    const isBroken = Boolean(requests?.errors) && deploys.every((deploy) => deploy.atMs < atMs);
    const rates = requests && {
      requestsPerSecond: requests.perSecond * load,
      errorPercent: isBroken ? 37 * load : 0,
      latencyP50Ms: (isBroken ? 300 : 12) * load,
      latencyP95Ms: (isBroken ? 1240 : 38) * load,
    };
    return { atMs, cpuPercent: 40 * load, memoryBytes: 3e8 + 2e7 * load, ...rates };
  });
  return {
    sinceMs,
    untilMs,
    stepMs,
    samples: samples.filter((_, index) => index < 60 || index > 68),
    deploys: deploys.filter(({ atMs }) => atMs >= sinceMs),
  };
}

/** Answers the page from a sample cluster, with made-up problems, charts, logs and traces. */
export function demoSource(snapshot: () => Snapshot): Source {
  const lastMinutes = (count: number): number[] =>
    Array.from({ length: count }, (_, index) => Date.now() - ((count - index) * 300_000) / count);
  return {
    snapshot: async ({ atMs = Date.now() }) => ({ ...snapshot(), atMs }),
    problems: async () => listOf(snapshot()),
    history: async () => ({ oldestMs: Date.now() - 3_600_000, nowMs: Date.now(), outages: [] }),
    usage: async (of, { atMs = Date.now() }) => usageOf(snapshot(), of, atMs),
    logs: async (serviceId) =>
      lastMinutes(40).map((atMs, index) => ({ atMs, task: `${serviceId}.1`, text: `GET /items/${index} 200` })),
    trace: async ({ from, to }): Promise<TracedPath[]> => [
      { title: `${from} → ${to}`, health: 'unknown', verdict: 'A sample cluster sends no packets.', hops: [] },
    ],
  };
}
