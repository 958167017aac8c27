import assert from 'node:assert/strict';
import { scaleService } from '../../../manager/orchestrator/scale.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import type { Service, Task } from '../../../proto/model/index.ts';
import { attachCli, type CliCluster } from './cli-cluster.ts';
import { SimulatedCluster, type ClusterOptions } from './cluster.ts';

export const gibibyte = 2 ** 30;

/** Nodes with 4 GiB each, one small network that all services share, and the real `tsctl`. */
export class ScarceCluster {
  readonly cluster: SimulatedCluster;
  readonly tsctl: CliCluster['tsctl'];
  readonly #cli: CliCluster;

  private constructor(cli: CliCluster) {
    this.cluster = cli.cluster;
    this.tsctl = cli.tsctl;
    this.#cli = cli;
  }

  static async start(options: ClusterOptions, prefix: number): Promise<ScarceCluster> {
    const cluster = await SimulatedCluster.start({ pollMs: 500, ...options });
    await cluster.store.update((tx) => {
      tx.patch('CLUSTER', 'c', { formatVersion });
      const subnets = [{ cidr: `10.77.0.0/${prefix}` }];
      tx.create('NETWORK', { id: 'small', spec: { name: 'small', driver: 'overlay', subnets } });
    });
    return new ScarceCluster(await attachCli(cluster));
  }

  async stop(): Promise<void> {
    await this.#cli.stop();
    await this.cluster.stop();
  }

  wait(seconds: number): Promise<void> {
    return this.cluster.clock.advance(seconds * 1000);
  }

  service(name: string): Service {
    return this.cluster.store.view().byName('SERVICE', name) ?? assert.fail(`no service ${name}`);
  }

  async create(name: string, { task, ...spec }: ServiceSpecInput = {}): Promise<void> {
    const own = { container: { image: 'app:0' }, networks: [{ network: 'small' }], ...task };
    await this.cluster.create({ name, replicas: 1, update: { parallelism: 1, monitorMs: 1000 }, ...spec, task: own });
    await this.wait(3);
  }

  /** Scales without the API's checks, which cannot know what other services will take or which nodes will stay. */
  async forceScale(name: string, replicas: number): Promise<void> {
    await this.cluster.store.update((tx) => scaleService(tx, this.service(name), replicas));
    await this.wait(3);
  }

  /** The service's tasks whose containers run, as the hosts see it. */
  running(name: string): Task[] {
    return this.cluster.agents.flatMap((agent) => agent.running()).filter(({ serviceName }) => serviceName === name);
  }

  crash({ nodeId, status }: Task): void {
    this.cluster.agents.find((agent) => agent.nodeId === nodeId)?.containers.exit(status.containerId, 1);
  }

  async setAvailability(nodeId: string, availability: 'active' | 'pause' | 'drain'): Promise<void> {
    const { code, err } = await this.tsctl(`node update --availability ${availability} ${nodeId}`);
    assert.equal(code, 0, err);
  }

  /** `meanwhile` happens while there is no leader. */
  async changeLeader(meanwhile: () => void = () => undefined): Promise<void> {
    await this.cluster.abdicate();
    meanwhile();
    await this.wait(0.5);
    this.cluster.lead();
  }
}
