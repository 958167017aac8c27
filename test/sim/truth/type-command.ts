/** Runs the real `tsctl` against the simulated shop. */
import assert from 'node:assert/strict';
import { FakeEngine, type Answer } from '../../../cli/testing/fake-engine.ts';
import { serveTunnel } from '../../../cli/testing/serve-tunnel.ts';
import { backupsService } from '../../../manager/api/backups/backups.ts';
import { operationsService } from '../../../manager/api/data/operations.ts';
import { createControl, notificationsService } from '../../../manager/api/index.ts';
import { jobsService } from '../../../manager/api/services/run-job.ts';
import { ingressOverview } from '../../../manager/routes/index.ts';
import { guarded } from '../../../manager/testing/guarded.ts';
import { sumUsage } from '../../../proto/model/health/usage.ts';
import type { Implementations } from '../../../proto/rpc/index.ts';
import { probesFor } from '../../../manager/notifications/testing/notified.ts';
import type { Typed } from '../../truth/player.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { raft } from '../control-plane/data-backups.ts';
import { Terminal } from '../control-plane/terminal.ts';
import { diskBytes } from './ingress-host.ts';
import type { Shop } from './shop.ts';

/** These commands examine a real kernel, use SSH, or send real requests to a domain. */
const needsHosts = /^tsctl (--node \S+ )?(doctor|machine|network (trace|check))\b/;
const restartsAgent = /^tsctl machine ssh (\S+) sudo systemctl restart tsagent$/;
/** When the user interrupts a command. An update may watch the requests for three minutes. */
const commandMsMax = 300_000;

export async function typeCommand(shop: Shop, command: string): Promise<Typed> {
  const { agents, store, clock, leader } = shop.sim;
  const host = agents.find(({ nodeId }) => nodeId === restartsAgent.exec(command)?.[1]);
  if (host !== undefined) {
    if (!host.isReachable) return { code: 255, output: 'ssh: connection timed out' };
    host.restart(1000);
    return { code: 0, output: '' };
  }
  if (needsHosts.test(command)) return { code: 0, output: '', isSkipped: true };
  const engines: Record<string, FakeEngine> = {};
  for (const one of agents.filter(({ hasAgent, isReachable }) => hasAgent && isReachable))
    engines[one.nodeId] = new FakeEngine(answersOf(shop, one));
  const terminal = new Terminal(leader, guarded(servicesOf(shop, engines), store));
  const interrupt = new AbortController();
  clock.after(commandMsMax, () => interrupt.abort());
  const { code, out, err } = await terminal.run(command.replace(/^tsctl /, ''), { signal: interrupt.signal });
  await terminal.close();
  return { code, output: out + err };
}

function servicesOf(shop: Shop, engines: Record<string, FakeEngine>): Implementations {
  const { sim, applications, health, backups, reports, send } = shop;
  const { store, clock } = sim;
  const unused = (): never => assert.fail('the simulated cluster does not have this');
  const control = createControl({
    store,
    raft: { ...raft, linearizableRead: async () => undefined },
    openTunnel: unused,
    readMetrics: unused,
    probes: () => probesFor(store),
    async *readLogs({ serviceIds, taskIds, tail }) {
      yield* applications.logsOf(taskIds.length > 0 ? taskIds : serviceIds, tail);
    },
  });
  async function* readReports(): AsyncGenerator<{ reports: Shop['reports']; caughtUp: boolean }> {
    yield { reports, caughtUp: true };
  }
  return {
    Control: { ...control, Tunnel: (stream) => serveTunnel(stream, engines) },
    Notifications: notificationsService(store, () => health, send),
    Backups: backupsService({ store, backups: () => backups.leader }),
    Operations: operationsService(store),
    Jobs: jobsService(store),
    Ingress: {
      GetIngress: async () => ingressOverview(store.view(), sim.proxies?.() ?? [], clock.now(), health.list().problems),
      ConfigureIngress: unused,
      SetMaintenance: unused,
      WatchIngress: unused,
    },
    Telemetry: {
      async *ReadUsage(request) {
        yield* sumUsage(request, reports, clock.now());
      },
      ReadStats: readReports,
      ReadFlows: readReports,
      GetTopology: unused,
      ListOutages: unused,
      GetTimeline: unused,
    },
  };
}

function answersOf({ applications }: Shop, host: SimulatedHost): Record<string, Answer> {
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
