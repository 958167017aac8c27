import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { Task } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { FakeManager, runTasks, type FakeBehaviour } from '../../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../../testing/run-tsctl.ts';

const compose = 'services: {db: {image: "registry.test/db:${TAG:-1}", volumes: ["data:/data"]}}\nvolumes: {data: {}}';

interface Deployed {
  readonly manager: FakeManager;
  readonly deploy: (env?: Record<string, string>) => Promise<Outcome>;
}

/** A running stack, whose later deploys go to the leader. `onCall` may delay or refuse the calls that those make. */
async function deployed(t: TestContext, onCall: (name: string) => unknown): Promise<Deployed> {
  let isDeployed = false;
  const answer = async <T>(name: string, value: T): Promise<T> => {
    if (isDeployed) await onCall(name);
    return value;
  };
  const methods: FakeBehaviour['methods'] = {
    PlanDeployment: () => answer('PlanDeployment', {}),
    PlanVolumes: () => answer('PlanVolumes', {}),
    SubmitDeployment: () => answer('SubmitDeployment', { state: 'DEPLOYMENT_SUCCEEDED' } as const),
  };
  const manager = await FakeManager.start({ onChange: runTasks, methods });
  t.after(() => manager.stop());
  manager.put('NODE', { id: 'n1', description: { hostname: 'host1' } });
  writeFileSync(join(manager.directory, 'compose.yaml'), compose);
  const deploy: Deployed['deploy'] = (env) =>
    runTsctl('stack deploy --detach --no-resolve-image shop', {
      env: { ...manager.env, ...env },
      cwd: manager.directory,
    });
  assert.equal((await deploy()).code, 0);
  manager.put('CLUSTER', { formatVersion: 3 });
  isDeployed = true;
  return { manager, deploy };
}

test('an unchanged deploy asks for both plans at once', async (t) => {
  const arrivals = new EventEmitter();
  const both = Promise.all([once(arrivals, 'PlanDeployment'), once(arrivals, 'PlanVolumes')]);
  const { deploy } = await deployed(t, (name) => (arrivals.emit(name), both));
  assert.equal((await deploy()).code, 0);
});

test('a change that fails its rehearsal is not announced to the scheduler', async (t) => {
  const calls: string[] = [];
  const { deploy } = await deployed(t, (name) => {
    calls.push(name);
    throw new AppError('invalid', 'the port is taken');
  });
  assert.match((await deploy({ TAG: '2' })).err, /the port is taken/);
  assert.deepEqual(calls, ['PlanDeployment']);
});

for (const [state, isReadAgain] of [
  ['RUNNING', false],
  ['STARTING', true],
] as const) {
  test(`an unchanged deploy reads a ${state} task beside the submission, and ${isReadAgain ? 'again' : 'not'} after it`, async (t) => {
    const read = Promise.withResolvers<void>();
    const { manager, deploy } = await deployed(t, async (name) => {
      // After the plans, the services and their tasks are listed.
      let lists = 0;
      if (name === 'PlanDeployment')
        manager.behaviour.beforeCall = (method) => {
          if (method === 'List' && ++lists === 2) read.resolve();
        };
      if (name !== 'SubmitDeployment') return;
      await read.promise;
      update('RUNNING', 'read after');
    });
    const update = (next: Task['status']['state'], warning: string): Task =>
      manager.put('TASK', { ...manager.all('TASK')[0], status: { state: next }, storage: { warning } });
    update(state, 'read beside');
    assert.match((await deploy()).err, isReadAgain ? /read after/ : /read beside/);
  });
}
