/** The proxy and the telemetry of one host. The agent's own code judges the tasks, chooses among them, and counts their requests. */
import { ConfigReplica } from '../../../agent/ingress/config-replica.ts';
import { requestsBetween, type Reading } from '../../../agent/ingress/requests/counters.ts';
import { TaskMonitor } from '../../../agent/ingress/requests/task-monitor.ts';
import type { ProbeOptions, ProbeResult, ProbeTarget } from '../../../agent/ingress/requests/task-probe.ts';
import { sleep } from '../../../proto/base/index.ts';
import type { FlowInput } from '../../../proto/gen/tallship/v1/Flow.ts';
import type { NodeReportInput } from '../../../proto/gen/tallship/v1/NodeReport.ts';
import { isEqual } from '../../../proto/model/index.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { ingressCapability } from '../../../proto/model/routes/ingress-nodes.ts';
import type { RequestStats } from '../../../proto/model/routes/request-stats.ts';
import { ingressDrained, ingressFeed } from '../../../proto/rpc/feed-page.ts';
import { stack } from '../../truth/plan.ts';
import type { AgentExtension, SimulatedHost } from '../agent/host.ts';
import type { Applications, Connection, Instance } from './applications.ts';
import { FakeHaproxy } from './haproxy.ts';
import { processClock } from '../machine/clock.ts';

export const diskBytes = 160e9;

export class IngressHost {
  readonly host: SimulatedHost;
  proxy: FakeHaproxy;
  readonly #applications: Applications;
  /** Reads the proxy's counters. It must run in the agent's process. */
  #read: () => void = () => undefined;
  #requests: RequestStats[] = [];
  /** The peers that answered no probe in the last period. A path changes its state one report late. */
  #silent = new Set<SimulatedHost>();

  constructor(host: SimulatedHost, applications: Applications) {
    this.host = host;
    this.#applications = applications;
    this.proxy = new FakeHaproxy(host, applications);
    host.capabilities.push(ingressCapability);
    host.extend = () => this.#extend();
  }

  powerOff(): void {
    this.host.powerOff();
    this.proxy = new FakeHaproxy(this.host, this.#applications);
  }

  /** What the agent has measured since its last report. */
  report(peers: readonly SimulatedHost[], connections: readonly Connection[]): NodeReportInput {
    const { host } = this;
    host.inAgent(() => this.#read());
    const paths = peers.map((peer) => {
      const { nodeId: peerNodeId } = peer;
      if (this.#silent.has(peer)) return { peerNodeId, state: 'down', loss: 1 };
      const isLossy = this.#applications.isLossy(host, peer);
      return { peerNodeId, state: isLossy ? 'lossy' : 'healthy', loss: isLossy ? 0.3 : 0 };
    });
    this.#silent = new Set(peers.filter((peer) => !peer.hasAgent || !this.#applications.reaches(host, peer)));
    const used = (this.#applications.isDiskFull(host) ? 1 : 0.3) * diskBytes;
    const prunable = this.#applications.hasUnusedImages(host) && { prunableBytes: diskBytes / 2 };
    const own = this.#applications.running().filter((one) => one.host === host);
    return {
      nodeId: host.nodeId,
      hostname: host.nodeId,
      paths,
      flows: connections.filter(({ from }) => from.host === host).map(flowOf),
      requests: this.#requests.splice(0),
      stats: {
        cpuCount: 4,
        memoryBytes: 1e9,
        memoryTotalBytes: 4e9,
        diskBytes: used,
        diskTotalBytes: diskBytes,
        ...prunable,
      },
      containers: own.map(({ container, task }) => ({
        name: container.name,
        taskId: task.id,
        service: task.serviceName,
      })),
    };
  }

  /** Does the job of `IngressLink` and `IngressNode`, which need a real HAProxy. */
  #extend(): AgentExtension {
    const replica = new ConfigReplica();
    let [version, sent]: [number, unknown] = [0, undefined];
    let last: Reading = this.proxy.read();
    this.#requests = [];
    const send = (): void =>
      this.host.inAgent(({ node: { session } }) => {
        const proxy = { serving: true, error: '', refused: {}, tasks: monitor.findings() };
        if (version === 0 || isEqual(sent, [proxy, version])) return;
        sent = [proxy, version];
        session.send({ proxy });
        session.acknowledge();
      });
    const apply = (): void => {
      if (typeof replica.desired !== 'object') return;
      const { config } = replica.desired;
      this.proxy.apply({ ...config, servers: monitor.select(config.servers) });
      monitor.update(config);
      if (monitor.needsReading) this.#read();
      this.proxy.isAnnounced ||= version === 0;
      ({ version } = replica.desired);
      send();
    };
    const monitor = new TaskMonitor({
      namespacePath: '',
      clock: processClock,
      log: { debug: () => undefined },
      onChange: () => queueMicrotask(send),
      onSelection: () => queueMicrotask(apply),
      probe: (target, options) => this.#probe(target, options),
    });
    this.#read = () => {
      const [before, after] = [last, this.proxy.read()];
      last = after;
      this.#requests.push(...requestsBetween(before, after, this.proxy.services));
      monitor.observe(before, after);
    };
    return {
      describe: () =>
        this.#applications.isDiskFull(this.host) ? { diskPressure: 'no space is free in /var/lib/tallship' } : {},
      acknowledged: () => [ingressFeed, ingressDrained].map((networkId) => ({ networkId, version })),
      onMessage({ assignments }) {
        if (assignments !== undefined && replica.receive(assignments)) apply();
      },
      onConnected() {
        sent = undefined;
        send();
      },
    };
  }

  /** Gives the results that `probeTask` gives for such a task. */
  async #probe({ address, port, site }: ProbeTarget, { clock, signal }: ProbeOptions): Promise<ProbeResult> {
    const target = this.proxy.connect(address);
    if (typeof target === 'string') {
      await sleep(clock, target === 'timeout' ? 2000 : 1, signal);
      const reason = `the proxy cannot connect to port ${port}: connection ${target === 'timeout' ? 'timed out' : target}`;
      return { failure: { kind: 'unreachable', reason, connection: target } };
    }
    const response = this.#applications.respond(target, 'page');
    await sleep(clock, response?.durationMs ?? 20_000, signal);
    if (response === undefined)
      return { failure: { kind: 'stalled', reason: 'the task does not respond within 10 s' } };
    const { status } = response;
    const reason = `the task responds with HTTP ${status}`;
    if (status >= 500) return { failure: { kind: 'errors', reason } };
    return {
      answers: site.routes.map((route) => ({ route: formatRoute(route), status, ...(status >= 400 && { reason }) })),
    };
  }
}

function flowOf({ from, to, outcome }: Connection): FlowInput {
  const peerOf = ({ container, task, address }: Instance): NonNullable<FlowInput['source']> => ({
    kind: 'container',
    address,
    name: container.name,
    service: task.serviceName,
    nodeId: task.nodeId,
  });
  return {
    source: peerOf(from),
    destination: to === undefined ? { kind: 'service', service: `${stack}_db` } : peerOf(to),
    protocol: 'tcp',
    port: 5432,
    connections: 1,
    ...(outcome === 'answered' ? { bytesReceived: 500 } : { [outcome]: 1 }),
  };
}
