/** Runs the real `tsctl` against the simulated shop. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { FakeEngine, type Answer } from '../../../cli/testing/fake-engine.ts';
import { runTsctl } from '../../../cli/testing/run-tsctl.ts';
import { serveTunnel } from '../../../cli/testing/serve-tunnel.ts';
import { backupsService } from '../../../manager/api/backups/backups.ts';
import { operationsService } from '../../../manager/api/data/operations.ts';
import { createControl, notificationsService } from '../../../manager/api/index.ts';
import { jobsService } from '../../../manager/api/services/run-job.ts';
import { ingressOverview } from '../../../manager/routes/index.ts';
import type { View } from '../../../manager/store/index.ts';
import { guarded } from '../../../manager/testing/guarded.ts';
import { sumUsage } from '../../../proto/model/health/usage.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import { serve, type Implementations } from '../../../proto/rpc/index.ts';
import type { Typed } from '../../truth/player.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { raft } from '../control-plane/data-backups.ts';
import { diskBytes } from './ingress-host.ts';
import type { Shop } from './shop.ts';

/** These commands examine a real kernel, use SSH, or send real requests to a domain. */
const needsHosts = /^tsctl (--node \S+ )?(doctor|machine|network (trace|check))\b/;
const restartsAgent = /^tsctl machine ssh (\S+) sudo systemctl restart tsagent$/;
/** The simulated time that a command gets to follow what it has started. */
const followMs = 60_000;
/** The limit of that time for a command that has started an update or a deploy. An update may watch the requests for three minutes. */
const releaseMsMax = 300_000;
const releasePollMs = 5000;
/** How long the world stands still for a command, in real time, before the command is interrupted. */
const realMsMax = 90_000;

/**
 * `tsctl` runs in real time. To keep a run reproducible, the world stands still until the command has ended or changed the store. After a
 * change, the world runs for `followMs`, and on until any update or deploy that the command has started is over. It then stands still again
 * until the command ends.
 */
export class Terminal {
  readonly #shop: Shop;
  /** What the world must wait for before it goes on. */
  #pause: Promise<unknown> | undefined;

  constructor(shop: Shop) {
    this.#shop = shop;
  }

  async settled(): Promise<void> {
    await this.#pause;
  }

  async type(command: string): Promise<Typed> {
    const host = this.#shop.sim.agents.find(({ nodeId }) => nodeId === restartsAgent.exec(command)?.[1]);
    if (host !== undefined) {
      if (!host.isReachable) return { code: 255, output: 'ssh: connection timed out' };
      host.restart(1000);
      return { code: 0, output: '' };
    }
    if (needsHosts.test(command)) return { code: 0, output: '', isSkipped: true };
    const { store, clock } = this.#shop.sim;
    const { version } = store.view();
    const progress = { hasEnded: false };
    const typedAtMs = clock.now();
    const interrupt = new AbortController();
    const typed = this.#run(command, interrupt.signal).finally(() => (progress.hasEnded = true));
    const standStill = (until: Promise<unknown>): Promise<unknown> => {
      const timer = setTimeout(() => interrupt.abort(), realMsMax);
      return (this.#pause = until.finally(() => clearTimeout(timer)));
    };
    const untilChanged = async (): Promise<void> => {
      while (!progress.hasEnded && store.view().version === version) await sleep(10);
      // A command may write several times before it waits.
      await Promise.race([typed, sleep(300)]);
    };
    await standStill(untilChanged());
    if (store.view().version === version) return typed;
    const letRun = (durationMs: number): Promise<void> =>
      new Promise((resolve) => void clock.after(durationMs, resolve));
    const isReleasing = (): boolean => hasReleaseSince(store.view(), typedAtMs);
    await letRun(followMs);
    while (isReleasing() && clock.now() < typedAtMs + releaseMsMax) await letRun(releasePollMs);
    // The command would wait in vain, because its release cannot end while the world stands still.
    if (isReleasing()) interrupt.abort();
    await standStill(typed);
    return typed;
  }

  async #run(command: string, signal: AbortSignal): Promise<Typed> {
    const { agents, store } = this.#shop.sim;
    const directory = await mkdtemp(join(tmpdir(), 'tallship-truth-'));
    const engines: Record<string, FakeEngine> = {};
    for (const host of agents.filter((one) => one.hasAgent && one.isReachable))
      engines[host.nodeId] = await FakeEngine.start(this.#answersOf(host));
    const socket = `${directory}/manager.sock`;
    const services = guarded(this.#services(engines), store);
    const server = await serve({ address: `unix:${socket}`, services, onError: () => undefined });
    const env = { HOME: directory, TALLSHIP_MANAGER_SOCKET: socket, TALLSHIP_AGENT_SOCKET: `${directory}/none` };
    const options = { env, cwd: directory, signal };
    const { code, out, err } = await runTsctl(command.replace(/^tsctl /, ''), options);
    await Promise.all([server.stop(100), ...Object.values(engines).map((engine) => engine.stop())]);
    await rm(directory, { recursive: true });
    return { code, output: out + err };
  }

  #services(engines: Record<string, FakeEngine>): Implementations {
    const { sim, applications, health, backups } = this.#shop;
    const { store, clock } = sim;
    const unused = (): never => assert.fail('the simulated cluster does not have this');
    const control = createControl({
      store,
      raft: { ...raft, linearizableRead: async () => undefined },
      openTunnel: unused,
      readMetrics: unused,
      async *readLogs({ serviceIds, taskIds, tail }) {
        yield* applications.logsOf(taskIds.length > 0 ? taskIds : serviceIds, tail);
      },
    });
    const reports = (): NodeReport[] => {
      const offsetMs = Math.floor(Date.now() - clock.now());
      return this.#shop.reports.map((one) => ({
        ...one,
        startMs: one.startMs + offsetMs,
        endMs: one.endMs + offsetMs,
      }));
    };
    async function* readReports(): AsyncGenerator<{ reports: NodeReport[]; caughtUp: boolean }> {
      yield { reports: reports(), caughtUp: true };
    }
    return {
      Control: { ...control, Tunnel: (stream) => serveTunnel(stream, engines) },
      Notifications: notificationsService(store, () => health),
      Backups: backupsService({ store, backups: () => backups.leader }),
      Operations: operationsService(store),
      Jobs: jobsService(store),
      Ingress: {
        GetIngress: async () =>
          ingressOverview(store.view(), sim.proxies?.() ?? [], clock.now(), health.list().problems),
        ConfigureIngress: unused,
        SetMaintenance: unused,
      },
      Telemetry: {
        async *ReadUsage(request) {
          yield* sumUsage(request, reports(), Date.now());
        },
        ReadStats: readReports,
        ReadFlows: readReports,
        GetTopology: unused,
        ListOutages: unused,
        GetTimeline: unused,
      },
    };
  }

  #answersOf(host: SimulatedHost): Record<string, Answer> {
    const { applications } = this.#shop;
    const UsedBytes = (applications.isDiskFull(host) ? 1 : 0.3) * diskBytes;
    return {
      'GET /system/df': { Disks: [{ MountPoint: '/', UsedBytes, FreeBytes: diskBytes - UsedBytes, Parts: [] }] },
      'POST /containers/prune': {},
      'POST /networks/prune': {},
      'POST /build/prune': {},
      'POST /images/prune'() {
        if (applications.hasUnusedImages(host)) applications.faults.delete('disk-full');
        host.reportDisk();
        return {};
      },
    };
  }
}

/** Whether an update or a deploy that began at `sinceMs` or later is still running. */
function hasReleaseSince(view: View, sinceMs: number): boolean {
  const updates = view.list('SERVICE').map(({ update }) => update);
  return (
    updates.some(({ state, startedAtMs }) => ['UPDATING', 'ROLLING_BACK'].includes(state) && startedAtMs >= sinceMs) ||
    view.lookup('DEPLOYMENT', 'running').some(({ createdAtMs }) => createdAtMs >= sinceMs)
  );
}
