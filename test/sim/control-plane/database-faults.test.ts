/** Interrupts the upgrade of a database, and the undo of a migration, at each of their steps. */
import assert from 'node:assert/strict';
import { Writable } from 'node:stream';
import { describe, it, type TestContext } from 'node:test';
import type { View } from '../../../manager/store/index.ts';
import { sleep } from '../../../proto/base/index.ts';
import type { DesiredStackInput } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { SubmitDeploymentRequestInput } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { isWanted } from '../../../proto/model/index.ts';
import type { RunningAgent } from '../agent/host.ts';
import { CheckpointCluster } from './checkpoint-cluster.ts';
import { stateDirectory } from './disk.ts';
import { chain, labels, service, Stack } from './stack.ts';

const rows = ['r0', 'r1', 'r2'];
const rowMs = 100;

function release(version: number): DesiredStackInput {
  const commands = { 'tallship.backup.dump': 'dump', 'tallship.backup.restore': 'load' };
  const db = { ...service('s_db', `db:${version}`, { volume: 's_data' }), labels: { ...labels, ...commands } };
  return chain(db, service('s_web', 'web'));
}

/** A runtime's exec methods. `dump` prints its container's rows one by one, and `load` appends what it reads to files of format 2. */
function databaseCommands({ sim, host }: CheckpointCluster): object {
  const execs = new Map<string, { path: string; isDump: boolean; end: PromiseWithResolvers<number> }>();
  const execOf = (id: string) => execs.get(id) ?? assert.fail();
  const { disk } = host.machine;
  async function* dump(id: string): AsyncGenerator<{ stream: string; data: Buffer }> {
    const { path, isDump, end } = execOf(id);
    if (!isDump) return;
    for (const row of disk.read(path)?.split('\n').slice(1) ?? []) {
      await sleep(sim.clock, rowMs);
      yield { stream: 'stdout', data: Buffer.from(`\n${row}`) };
    }
    end.resolve(0);
  }
  const load = (id: string): Writable =>
    new Writable({
      write(data: Buffer, _encoding, done) {
        disk.put(execOf(id).path, `${disk.read(execOf(id).path) ?? '2'}${data.toString()}`);
        done();
      },
    }).on('finish', () => execOf(id).end.resolve(0));
  return {
    createExec(containerId: string, { command }: { readonly command: readonly string[] }) {
      const { config } = host.containers.list().find(({ id }) => id === containerId) ?? assert.fail();
      const { spec } = host.tasks.get(config.taskId ?? '') ?? assert.fail();
      const path = `${spec.container.mounts[0]?.volumeOptions['device']}/rows`;
      const id = String(execs.size);
      execs.set(id, { path, isDump: /\bdump\b/.test(command.join(' ')), end: Promise.withResolvers() });
      return { id };
    },
    startExec: async (id: string) => ({ stdin: load(id), output: dump(id), close: () => undefined }),
    waitExec: (id: string) => execOf(id).end.promise,
    getExec: () => ({ error: '' }),
    killExec: (id: string) => execOf(id).end.resolve(137),
  };
}

/** Whether a step has begun. */
type Sign = (cluster: CheckpointCluster, view: View) => boolean;
type Fault = (cluster: CheckpointCluster) => Promise<void>;

interface Operation {
  /** The versions of the database that are deployed first. Each leaves the files in its own format. */
  readonly history: readonly number[];
  readonly request: SubmitDeploymentRequestInput;
  /** The version that the request leads to. */
  readonly target: number;
  readonly steps: Readonly<Record<string, Sign>>;
}

const stagedFiles = ({ host }: CheckpointCluster): string[] =>
  host.machine.disk.list(`${stateDirectory}/volumes`).filter((path) => path.startsWith('.tallship-restore-'));

const stopping: Sign = (_, view) => !view.list('TASK').some((task) => task.serviceName === 's_db' && isWanted(task));
const copying: Sign = (cluster) => stagedFiles(cluster).length > 0;
const loading: Sign = (cluster) => stagedFiles(cluster).filter((path) => path.endsWith('/rows')).length === 2;
const swapping: Sign = (_, view) => view.list('RESTORE').some(({ mayHaveSwapped }) => mayHaveSwapped);
const starting: Sign = (cluster, view) => swapping(cluster, view) && !stopping(cluster, view);

const operations: Readonly<Record<string, Operation>> = {
  'an upgrade of a database': {
    history: [1],
    request: { desired: { ...release(2), upgradedServices: ['s_db'] } },
    target: 2,
    steps: { stopping, 'copying the old data': copying, 'dumping and loading': loading, swapping, starting },
  },
  'a rollback of a database with its data': {
    history: [1, 2],
    request: { rollbackTo: 1, withData: true },
    target: 1,
    steps: { stopping, 'copying the checkpoint': copying, swapping, starting },
  },
};

const faults: Readonly<Record<string, Fault>> = {
  'a new leader': async ({ sim }) => {
    await sim.abdicate();
    sim.lead();
  },
  'a power cut of all hosts': async ({ sim, host }) => {
    host.powerOff(2000);
    await sim.abdicate();
    await sim.clock.advance(1000);
    sim.lead({ followsOutage: true });
  },
  'a long power cut of its host': async ({ sim, host }) => {
    host.powerOff();
    while (sim.store.view().get('NODE', host.nodeId)?.status.state !== 'DOWN') await sim.clock.advance(500);
    host.powerOn();
  },
};

/** Returns a function that prepares an agent, once after each of its starts, to run the temporary tasks of an upgrade. */
function agentPreparer(cluster: CheckpointCluster): (agent: RunningAgent) => void {
  const commands = databaseCommands(cluster);
  const prepared = new WeakSet<RunningAgent>();
  return (agent) => {
    if (prepared.has(agent)) return;
    prepared.add(agent);
    Object.assign(agent.runtime, commands);
    // The temporary volumes bind a directory, but a simulated machine has no mounts that their removal could undo.
    const inspect = agent.volumes.inspect.bind(agent.volumes);
    agent.volumes.inspect = (name) => ({ ...inspect(name), options: {} });
  };
}

/** Checks that only this version runs, on its own files with every row, and that no temporary service, volume or journal is left. */
async function assertServes(cluster: CheckpointCluster, version: number | undefined): Promise<void> {
  const { sim, host } = cluster;
  await sim.clock.advance(40_000);
  const services = sim.store.view().list('SERVICE');
  const temporary = [
    ...services.map(({ spec }) => spec.name),
    ...['volumes', 'restores'].flatMap((name) => host.disk.driver.list(`${stateDirectory}/${name}`)),
  ].filter((name) => /^(\.tallship-|restore-)|\.json$/.test(name));
  assert.deepEqual(
    [cluster.images(), cluster.read('s_data'), temporary],
    [[`db:${version}`, 'web'], [version, ...rows].join(' '), []],
  );
}

/** Checks that the operation either happens whole, or changes nothing and then works when it is repeated. */
async function interrupt(t: TestContext, operation: Operation, hasBegun: Sign, strike: Fault): Promise<void> {
  const { history, request, target } = operation;
  const cluster = await CheckpointCluster.start(t, 1, { runsCommands: true });
  const { sim, host } = cluster;
  const stack = new Stack(sim);
  for (const version of history) {
    await stack.mustDeploy(release(version));
    host.disk.rows.set('s_data', [String(version), ...rows]);
    await sim.clock.advance(6000);
  }
  const prepare = agentPreparer(cluster);
  let hasStruck = false;
  stack.onTick = async () => {
    host.inAgent(prepare);
    if (hasStruck || !hasBegun(cluster, sim.store.view())) return;
    hasStruck = true;
    await strike(cluster);
  };
  const { state, error, rollback } = await stack.ended(await stack.submit(request));
  assert.ok(hasStruck, 'the operation has ended without reaching the step');
  if (/no data was replaced/.test((rollback?.error ?? error)?.message ?? '')) {
    assert.notEqual(state, 'DEPLOYMENT_SUCCEEDED');
    await assertServes(cluster, history.at(-1));
    assert.equal((await stack.ended(await stack.submit(request))).state, 'DEPLOYMENT_SUCCEEDED');
  }
  await assertServes(cluster, target);
}

for (const [name, operation] of Object.entries(operations))
  describe(name, () => {
    for (const [fault, strike] of Object.entries(faults))
      for (const [step, hasBegun] of Object.entries(operation.steps))
        it(`survives ${fault} while ${step}`, (t) => interrupt(t, operation, hasBegun, strike));
  });
