/** A host of an installation. Beside its `WorkerNode`, its agent runs the real code for statistics, certificates and the Engine API. */
import { AsyncResource } from 'node:async_hooks';
import type { Duplex } from 'node:stream';
import { snapshotOf } from '../../../agent/backup/state.ts';
import { containerRoutes } from '../../../agent/engine-api/containers/routes.ts';
import type { ApiContext } from '../../../agent/engine-api/context.ts';
import { Router } from '../../../agent/engine-api/http/router.ts';
import { makeServer } from '../../../agent/engine-api/http/server.ts';
import { volumeRoutes } from '../../../agent/engine-api/volumes.ts';
import { CertificateRenewer } from '../../../agent/membership/certificate-renewer.ts';
import { renewCertificate } from '../../../agent/membership/certificate.ts';
import type { LocalNode } from '../../../agent/membership/local-node.ts';
import type { ManagerRole } from '../../../agent/membership/manager-role.ts';
import { backupRoutes } from '../../../agent/routes/backup.ts';
import { leftoverRoutes } from '../../../agent/routes/leftovers.ts';
import type { Runtime } from '../../../agent/runtime/index.ts';
import { certificateStats } from '../../../agent/telemetry/certificate-stats.ts';
import { StatsSampler } from '../../../agent/telemetry/stats-sampler.ts';
import { bindUsage } from '../../../agent/worker/disk/bind-usage.ts';
import { createLog, Reconciler, SerialQueue } from '../../../proto/base/index.ts';
import type { NodeReportInput } from '../../../proto/gen/tallship/v1/NodeReport.ts';
import { flushedPeriodMsMin, reportPeriodMs, type ReportKind } from '../../../proto/model/health/telemetry.ts';
import type { Node } from '../../../proto/model/index.ts';
import { encode, type Credentials } from '../../../proto/rpc/index.ts';
import type { Typed } from '../../remedies/follow-remedy.ts';
import { serveBackups } from '../agent/backups.ts';
import type { RequestStats } from '../../../proto/model/routes/request-stats.ts';
import { UnansweredRequests } from '../../../proto/model/routes/unanswered.ts';
import type { AgentExtension, RunningAgent, SimulatedHost } from '../agent/host.ts';
import { stateDirectory } from '../control-plane/disk.ts';
import { processClock } from '../machine/clock.ts';
import { writeFile } from '../machine/modules/fs-promises.ts';
import { requireProcess } from '../machine/process.ts';
import { IngressHost } from '../truth/ingress-host.ts';
import { managerAddress, managerSocket } from './manager.ts';
import type { Programs } from './programs.ts';

export interface ServerOptions {
  readonly programs: Programs;
  readonly credentials: Credentials;
  readonly peers: readonly SimulatedHost[];
  readonly publish: (kind: ReportKind, data: Uint8Array) => void;
  /** The clock offset that NTP sets. */
  readonly trueOffsetMs: () => number;
}

const blockBytes = 4096;
const inodeCount = 256;

export interface MountUsage {
  readonly totalBytes: number;
  readonly usedBytes: number;
  readonly freeInodes?: number;
}

export class Server {
  readonly host: SimulatedHost;
  readonly ingress: IngressHost;
  /** The log of the host's agents. */
  readonly journal: string[] = [];
  /** Runs commands in containers, from the next start of the agent on. */
  execs: object = {};
  readonly #options: ServerOptions;
  readonly #mounts = new Map<string, MountUsage>();
  #credentials: Credentials;
  #flush: (() => void) | undefined;
  #engine: ReturnType<typeof makeServer> | undefined;

  constructor(host: SimulatedHost, options: ServerOptions) {
    this.host = host;
    this.#options = options;
    this.#credentials = options.credentials;
    this.ingress = new IngressHost(host, options.programs);
    const { extend } = host;
    host.extend = () => this.#withMembership(extend?.());
  }

  /** Mounts a further disk, or changes how much of it is used. */
  mount(path: string, usage: MountUsage): void {
    this.host.disk.states.set(path, 'STORAGE_EMPTY');
    this.host.disk.driver.mountTable.set(path, 'ext4');
    this.#mounts.set(path, usage);
  }

  /** Call it in each agent process as it starts. */
  boot(agent: RunningAgent): void {
    const { nodeId } = this.host;
    serveBackups(agent, { nodeId, hostname: nodeId }, () => snapshotOf(managerSocket));
    Object.assign(agent.runtime, this.execs);
    const runtime = this.#measured(agent);
    this.#serveEngine(agent, runtime);
    this.#report(agent, new StatsSampler(runtime));
  }

  /** Delivers the leader's request for an early report. */
  flush(): void {
    if (this.host.hasAgent && this.host.isReachable) this.host.inAgent(() => this.#flush?.());
  }

  /** Lets a connection to the Engine API in. It breaks when the agent ends, as the manager's keepalive breaks a real tunnel. */
  connect(socket: Duplex): void {
    if (!this.host.hasAgent) return void socket.destroy();
    const drop = AsyncResource.bind(() => void socket.destroy());
    this.host.inAgent(() => {
      const { onEnd } = requireProcess();
      onEnd.add(drop);
      socket.on('close', () => onEnd.delete(drop));
    });
    this.#engine?.emit('connection', socket);
  }

  /** Does what the systemd units do when the host shuts down. */
  shutDown(): Promise<void> {
    const { host } = this;
    const proxy = { failHealthCheck: async () => undefined, close: async () => undefined };
    const handedOver = new Promise((resolve) =>
      host.inAgent(({ node }) => node.handOver({ proxy, balancerDelayMs: 0, report: () => undefined }).then(resolve)),
    );
    return host.machine.world.runUntil(handedOver).then(() => this.ingress.powerOff());
  }

  /** Does what `tsctl machine ssh` would run on the host. */
  ssh(command: string): Typed {
    const { host } = this;
    const done = (stdout = ''): Typed => ({ code: 0, stdout, stderr: '' });
    const mount = this.#mounts.entries().find(([path]) => command.startsWith(`df -h ${path}`));
    if (!host.isOn) return { code: 255, stdout: '', stderr: 'ssh: connection timed out' };
    if (mount !== undefined)
      return done(`${Math.round((100 * mount[1].usedBytes) / mount[1].totalBytes)}% ${mount[0]}`);
    const counted = this.#mounts.entries().find(([path]) => /^sudo du --inodes .* (\S+)$/.exec(command)?.[1] === path);
    if (counted !== undefined) return done(`${inodeCount - (counted[1].freeInodes ?? inodeCount)} ${counted[0]}`);
    if (command === 'sudo journalctl -u tsagent -n 50') return done(this.journal.slice(-50).join('\n'));
    if (command === 'sudo systemctl restart tsagent') host.restart(1000);
    else if (command === 'sudo timedatectl set-ntp true') host.machine.clockOffsetMs = this.#options.trueOffsetMs();
    else return { code: 127, stdout: '', stderr: `a simulated host cannot run: ${command}` };
    return done();
  }

  /** Does the job of `Membership` for the host's claim, renewals and root rotations. */
  #withMembership(extension: AgentExtension | undefined): AgentExtension {
    const node = {
      member: { managers: [managerAddress] },
      observed: undefined as Node | undefined,
      queue: new SerialQueue(),
      history: {},
      credentials: () => this.#credentials,
      saveRenewal: async (renewed: Credentials): Promise<void> => {
        await writeFile(`${stateDirectory}/identity.new`, JSON.stringify(renewed), { flush: true });
        this.#credentials = renewed;
        this.host.reportDisk();
      },
    };
    const role = { localAddresses: [], requestRenewal: () => renewCertificate(managerAddress, this.#credentials) };
    const renewer = new CertificateRenewer(node as unknown as LocalNode, role as unknown as ManagerRole, processClock);
    const log = createLog({ component: 'membership' });
    const renewals = new Reconciler({
      clock: processClock,
      periodMs: 10_000,
      reconcile: () => renewer.renewIfDue(),
      onError: (error) => log.warn({ err: error }, 'certificate renewal failed; retrying'),
    });
    renewals.markDirty();
    return {
      onConnected: () => undefined,
      ...extension,
      claim: { generation: 0, bootId: String(this.host.boots) },
      describe: () => ({ ...extension?.describe(), trust: renewer.trust() }),
      onMessage(message, client) {
        extension?.onMessage(message, client);
        node.observed = message.node ?? node.observed;
      },
    };
  }

  /** Adds the cgroups' figures to the fake runtime. */
  #measured({ runtime }: RunningAgent): Runtime {
    const sample = (id: string): ReturnType<Runtime['sample']> => ({
      cpuTotalNs: 0,
      memoryBytes: this.#options.programs.memoryOf(id),
      memoryLimitBytes: runtime.get(id).config.limits?.memoryBytes ?? 0,
    });
    const stats = async (id: string): Promise<object> => ({ ...sample(id), memoryDetail: {}, networks: {}, pids: 1 });
    return Object.assign(runtime, { sample, stats }) as unknown as Runtime;
  }

  #serveEngine({ node, volumes }: RunningAgent, runtime: Runtime): void {
    const log = createLog({ component: 'api' });
    const parts = { runtime, volumes, stateDirectory, log, clock: processClock, node: () => node };
    const context = {
      ...parts,
      images: { resolve: () => undefined },
      networks: { inspectNetwork: () => undefined },
      events: { emit: () => undefined },
      findRunner: async (taskId: string) => node.worker.runnerOf(taskId),
    } as unknown as ApiContext;
    const routes = [
      ...containerRoutes(context),
      ...volumeRoutes(context),
      ...backupRoutes(parts),
      ...leftoverRoutes(parts),
    ];
    const { commands } = this.host.containers;
    const inAgent = routes.map((route): typeof route => ({
      ...route,
      handler: (exchange) => {
        // The simulated containers check that none starts again without a request.
        if (route.pattern === '/containers/{id}/start') {
          const id = exchange.parameter('id');
          commands.set(id, [...(commands.get(id) ?? []), 'start']);
        }
        return new Promise((resolve) => this.host.inAgent(() => resolve(Promise.try(route.handler, exchange))));
      },
    }));
    this.#engine = makeServer(new Router(inAgent), log, '0');
  }

  /** Does the job of `NodeTelemetry`. The paths and the requests come from the simulated network and proxy. */
  #report({ node }: RunningAgent, sampler: StatsSampler): void {
    const { host } = this;
    const { peers, programs, publish } = this.#options;
    const runId = String(host.machine.world.count);
    const statfs = (path: string): Parameters<typeof bindUsage>[1][number] => {
      const { totalBytes = 0, usedBytes = 0, freeInodes = inodeCount } = { ...this.#mounts.get(path) };
      const inodes = { files: inodeCount, ffree: freeInodes };
      const free = (totalBytes - usedBytes) / blockBytes;
      return { type: 0xef53, bsize: blockBytes, blocks: totalBytes / blockBytes, bfree: free, bavail: free, ...inodes };
    };
    host.machine.disk.put('/proc/stat', 'cpu 0');
    let sequence = 0;
    const unanswered = new UnansweredRequests();
    const seenAt = new WeakMap<object, number>();
    let lastMs = processClock.now();
    const send = (): void => {
      const startMs = Math.max(
        Math.min(lastMs, processClock.now() - flushedPeriodMsMin),
        processClock.now() - reportPeriodMs,
      );
      lastMs = processClock.now();
      cancel = processClock.after(reportPeriodMs, send);
      const own = programs.connections.filter(({ from }) => from.host === host);
      programs.connections = programs.connections.filter(({ from }) => from.host !== host);
      const {
        paths = [],
        flows = [],
        requests: answered = [],
        stats: disk,
      } = this.ingress.report(
        peers.filter((peer) => peer !== host),
        own,
      );
      if (!host.isReachable) return;
      const { stats, containers } = sampler.sample();
      const others = {
        ...bindUsage(node.storage.writtenBinds(), [], statfs),
        ...certificateStats(this.#credentials.certificate),
      };
      const endMs = processClock.now();
      const waiting = this.ingress.proxy.hanging.map((one, at) => {
        seenAt.set(one, seenAt.get(one) ?? endMs);
        return {
          id: String(at),
          serviceId: one.backend,
          taskId: one.taskId,
          waitedMs: endMs - (seenAt.get(one) ?? endMs),
        };
      });
      const requests = unanswered.count(answered as RequestStats[], waiting, endMs);
      const header = {
        runId,
        sequence: (sequence += 1),
        oldestSequence: sequence,
        startMs,
        endMs,
      };
      const reports: Record<ReportKind, NodeReportInput> = {
        flow: { paths, flows },
        stat: { stats: { ...disk, ...stats, ...others }, containers, requests },
      };
      for (const kind of ['flow', 'stat'] as const)
        publish(kind, encode('NodeReport', { ...header, ...reports[kind] }));
    };
    let cancel = processClock.after(reportPeriodMs, send);
    this.#flush = (): void => {
      cancel();
      cancel = processClock.after(Math.max(0, flushedPeriodMsMin - Math.abs(processClock.now() - lastMs)), send);
    };
  }
}
