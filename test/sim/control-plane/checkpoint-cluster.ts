import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import type { TestContext } from 'node:test';
import { stackWriter } from '../../../manager/api/index.ts';
import { submitDeployment } from '../../../manager/api/stacks/deployments.ts';
import { startRestorer } from '../../../manager/backups/restore/index.ts';
import { replacementsOf } from '../../../manager/deployments/index.ts';
import { createLog } from '../../../proto/base/index.ts';
import { restoreProtocol } from '../../../proto/model/backups/restore.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { checkpointProtocol } from '../../../proto/model/data/checkpoint-steps.ts';
import type { Task } from '../../../proto/model/index.ts';
import { serveBackups } from '../agent/backups.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { attachCli } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';
import { raft } from './stack.ts';

type RestoreSteps = Parameters<typeof startRestorer>[0]['steps'];

/** Simulated containers run no commands, so an upgrade's dump and load only create an empty PostgreSQL database. */
function withoutCommands(steps: RestoreSteps, hosts: () => readonly SimulatedHost[]): RestoreSteps {
  return {
    async run(call, ...rest) {
      const { step } = call;
      if (step.type !== 'pipe') return step.type === 'probe' ? {} : steps.run(call, ...rest);
      const host = hosts().find(({ nodeId }) => nodeId === call.nodeId) ?? assert.fail();
      const { spec } = host.tasks.get(step.taskId) ?? assert.fail();
      host.machine.disk.put(`${spec.container.mounts[0]?.volumeOptions['device']}/PG_VERSION`, '');
      return {};
    },
    pair: (...args) => steps.pair(...args),
  };
}

/**
 * One node with the agent's own steps of checkpoints and restores. The image `app:N` migrates each of its mounts to schema N, and fails on
 * a newer schema. `app:N-bad` and the command `fail` migrate and then fail, and `job:N` migrates the volume `shop_data` and completes.
 */
export class CheckpointCluster {
  readonly sim: SimulatedCluster;
  readonly host: SimulatedHost;
  /** Each start of an `app` on data of another schema than its own, such as `app:2 on 1`. */
  readonly mismatches: string[] = [];
  /** Further services of the manager that `tsctl` may call. */
  services: NonNullable<Parameters<typeof attachCli>[1]> = {};
  /** Replacements for the manager's methods that `tsctl` calls. */
  readonly methods: NonNullable<Parameters<typeof attachCli>[3]> = {};

  private constructor(sim: SimulatedCluster) {
    this.sim = sim;
    this.host = sim.agents[0] ?? assert.fail();
    const fates = new Map<string, ReturnType<SimulatedCluster['fate']>>();
    sim.fate = (task) => {
      const fate = fates.get(task.id) ?? this.#start(task);
      fates.set(task.id, fate);
      return task.status.state === 'STARTING' ? 'RUNNING' : fate;
    };
  }

  /** With `runsCommands`, an upgrade's commands reach the agent, and the test must give its runtime the exec methods. */
  static async start(t: TestContext, seed = 1, { nodes = 1, runsCommands = false } = {}): Promise<CheckpointCluster> {
    const sim: SimulatedCluster = await SimulatedCluster.start({
      seed,
      nodes,
      onBoot: (agent, nodeId) => serveBackups(agent, { nodeId, hostname: nodeId }),
      onLead(cluster, relay) {
        const { store, clock } = cluster;
        cluster.checkpointSteps = relay.steps(checkpointProtocol);
        return [
          startRestorer({
            store,
            clock,
            log: createLog({ component: 'restores', level: process.env['SIM_LOG'] ?? 'fatal' }),
            steps: runsCommands
              ? relay.steps(restoreProtocol)
              : withoutCommands(relay.steps(restoreProtocol), () => sim.agents),
            writer: stackWriter(raft),
            replacements: replacementsOf(stackWriter(raft)),
            deploy: (request) => submitDeployment(store, raft, request, 'user'),
          }),
        ];
      },
    });
    t.after(() => sim.stop());
    await sim.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
    return new CheckpointCluster(sim);
  }

  #start({ id, spec }: Task): ReturnType<SimulatedCluster['fate']> {
    const [, kind, schema = '', flaw] = /^(app|job):(\d+)(-bad)?/.exec(spec.container.image) ?? [];
    const { mounts = [] } = { ...this.host.containers.list().find(({ config }) => config.taskId === id) };
    const sources = kind === 'job' ? ['shop_data'] : mounts.map(({ name, source }) => name || source);
    for (const source of kind === undefined ? [] : sources) {
      const [found = schema, ...rows] = this.host.disk.rows.get(source) ?? [];
      if (kind === 'app' && found !== schema) this.mismatches.push(`${spec.container.image} on ${found}`);
      if (found > schema) return 'FAILED';
      this.host.disk.rows.set(source, [schema, ...rows]);
    }
    const fails = flaw !== undefined || spec.container.args.includes('fail');
    return fails ? 'FAILED' : kind === 'job' ? 'COMPLETE' : 'RUNNING';
  }

  /** The schema and the rows of a volume or directory. */
  read(source: string): string {
    return this.host.disk.rows.get(source)?.join(' ') ?? 'missing';
  }

  write(source: string, row: string): void {
    this.host.disk.rows.set(source, [...(this.host.disk.rows.get(source) ?? []), row]);
  }

  images(): string[] {
    return this.host
      .running()
      .map(({ spec }) => spec.container.image)
      .toSorted();
  }

  /** The names of the copies that the node reports. */
  copies(): readonly string[] {
    return this.sim.store.view().get('NODE', this.host.nodeId)?.description.storage?.checkpoints ?? [];
  }

  /** Runs `tsctl`, checks its exit code, and returns all that it printed. `typed` answers a question on a terminal. */
  async run(line: string, { code = 0, file = {}, typed = '' } = {}): Promise<string> {
    const cli = await attachCli(this.sim, this.services, undefined, this.methods);
    try {
      await writeFile(`${cli.directory}/compose.yaml`, JSON.stringify({ name: 'shop', ...file }));
      const outcome = await (typed === '' ? cli.tsctl(line) : cli.answer(line, typed));
      assert.equal(outcome.code, code, `${line}: ${outcome.out}${outcome.err}`);
      return outcome.out + outcome.err;
    } finally {
      await cli.stop();
    }
  }

  async deploy(services: object, flags = '', code = 0): Promise<string> {
    const file = { services, volumes: { data: {}, files: {} } };
    const said = await this.run(`stack deploy --no-resolve-image ${flags}`.trim(), { code, file });
    await this.sim.clock.advance(6000);
    return said;
  }
}

export const app = (image: string, volumes = ['data:/data'], more: object = {}): object => ({
  app: { image, volumes, ...more },
});

export function advised(said: string, start: string): string {
  return new RegExp(`${start}.*?, run: tsctl (.*)`).exec(said)?.[1] ?? assert.fail(said);
}

export async function start(t: TestContext, services: object, source = 'shop_data'): Promise<CheckpointCluster> {
  const cluster = await CheckpointCluster.start(t);
  assert.doesNotMatch(await cluster.deploy(services), /checkpoint/);
  cluster.write(source, 'a');
  return cluster;
}
