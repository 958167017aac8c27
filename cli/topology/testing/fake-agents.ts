import type { HostAudit, ProbeResult, ProbeTarget } from '../../../proto/model/index.ts';
import { Context } from '../../context.ts';
import type { Io } from '../../base/io.ts';
import { Agents, type CaptureQuery, type Captures, type TcpResult } from '../agents.ts';
import { shortName, type Host } from '../model.ts';
import type { TraceEndpoint } from '../trace/trace-path.ts';
import type { Workloads } from '../workloads.ts';

const network = { id: 'net', name: 'net', driver: 'bridge', vni: 0, subnets: [], ports: [], remote: [] };

/** A host that publishes port 80, with containers whose IDs equal their names. */
export function fakeHost(name: string, ...containers: string[]): Host {
  const devices = [{ name: 'eth0', networkId: 'net', mac: '', up: true, addresses: ['172.17.0.2/16'] }];
  const seen = {
    nodeId: name,
    vtep: '',
    networks: [{ ...network, virtualAddresses: [] }],
    containers: containers.map((id) => ({ id, name: id, devices })),
    publishedPorts: [{ protocol: 'tcp', hostIp: '', port: 80, targets: [] }],
    differences: [],
  };
  return { name, address: '', seen };
}

/** Sends nothing. Every name is dual-stack, and every probe is answered unless it starts on a `silent` host. */
export class FakeAgents extends Agents {
  readonly silent = new Set<string>();

  /** The results of the next measurements. The last one repeats. */
  tcp: TcpResult[] = [{}];
  readonly probed: string[] = [];

  constructor(hosts: readonly Host[], workloads?: Workloads) {
    super(new Context({} as Io), { hosts, services: {} }, workloads);
  }

  override async probeAll({ host, container }: TraceEndpoint, targets: readonly ProbeTarget[]): Promise<ProbeResult[]> {
    this.probed.push(...targets.map(({ address, port }) => `${shortName(container)} ${address} ${port}`));
    return targets.map(() => ({ outcome: this.silent.has(host) ? 'silent' : 'answered', tookMs: 1, localPort: 1 }));
  }

  override async measureTcp(): Promise<TcpResult> {
    return (this.tcp.length > 1 ? this.tcp.shift() : this.tcp[0]) ?? {};
  }

  override async audit(): Promise<HostAudit> {
    return { resolvers: [], problems: [] };
  }

  override async resolve(): Promise<string[]> {
    return ['2001:db8::1', '192.0.2.1'];
  }

  override async capture<Result>(
    _: ReadonlyMap<string, CaptureQuery>,
    send: () => Promise<Result>,
  ): Promise<{ result: Result; captures: Captures }> {
    return { result: await send(), captures: new Map() };
  }
}
