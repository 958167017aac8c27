import assert from 'node:assert/strict';
import { describe, it, mock } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createLog, VirtualClock } from '../../proto/base/index.ts';
import type { TaskState } from '../../proto/gen/tallship/v1/TaskState.ts';
import type { Task } from '../../proto/model/index.ts';
import { AppError, decode, encode } from '../../proto/rpc/index.ts';
import type { Container } from '../runtime/index.ts';
import type { TaskPorts, TaskRuntime } from './task-ports.ts';
import { TaskRunner } from './task-runner.ts';

const log = createLog({ component: 'test', level: 'silent' });

/** An in-memory runtime with one container, for testing the order of the runner's calls. */
class OneContainer implements TaskRuntime {
  container: Container | undefined;
  readonly #ended = Promise.withResolvers<number>();

  find = (): Container | undefined => this.container;
  list = (): Container[] => (this.container === undefined ? [] : [this.container]);

  async create(): Promise<Container> {
    if (this.container !== undefined) throw new AppError('conflict', `the name ${this.container.name} is in use`);
    this.container = this.#state({ status: 'created' });
    return this.container;
  }

  async start(): Promise<Container> {
    this.container = this.#state({ status: 'running', pid: 7 });
    return this.container;
  }

  async stop(): Promise<void> {
    this.exit(143);
  }

  execCollect: TaskRuntime['execCollect'] = () => assert.fail('these tasks have no hooks');
  logs: TaskRuntime['logs'] = () => assert.fail('these tasks have no hooks');

  exit(code: number): void {
    this.#ended.resolve(code);
  }

  async wait(): Promise<{ exitCode: number; error: string }> {
    return { exitCode: await this.#ended.promise, error: '' };
  }

  async remove(): Promise<void> {
    this.container = undefined;
  }

  #state(change: Partial<Container>): Container {
    return { id: 'c1', name: 'web.1.t1', config: {}, ports: [], pid: 0, ...change } as Container;
  }
}

function pendingHooks(isPending = false): TaskPorts['pendingHooks'] {
  return { get: () => isPending, set: async (value) => void (isPending = value) };
}

function run(
  desiredState: TaskState,
  ports: Partial<TaskPorts> = {},
  state: TaskState = 'ASSIGNED',
): {
  runtime: OneContainer;
  runner: TaskRunner;
  reached: (state: TaskState) => Promise<Task>;
  states: TaskState[];
} {
  const runtime = new OneContainer();
  const states: TaskState[] = [];
  const waiting = new Map<TaskState, PromiseWithResolvers<Task>>();
  const entry = (state: TaskState): PromiseWithResolvers<Task> => {
    const known = waiting.get(state) ?? Promise.withResolvers<Task>();
    waiting.set(state, known);
    return known;
  };
  const task = decode('Task', encode('Task', { id: 't1', desiredState, status: { state } }));
  const runner = new TaskRunner(task, 'web.1.t1', {
    runtime,
    tasks: () => [],
    runnerOf: () => undefined,
    interruptionRecord: { read: () => undefined, write: async () => undefined, remove: () => undefined },
    processEnd: () => new Promise(() => undefined),
    pendingHooks: pendingHooks(),
    prepare: async () => ({ name: 'web.1.t1', image: 'web' }),
    admit: async () => undefined,
    serve: async () => undefined,
    listeners: () => assert.fail('the task has no domain'),
    reload: () => assert.fail('no reload was requested'),
    onStatus: (changed) => {
      states.push(changed.status.state);
      entry(changed.status.state).resolve(changed);
    },
    clock: new VirtualClock(),
    log,
    ...ports,
  });
  runner.start();
  return { runtime, runner, states, reached: (state) => entry(state).promise };
}

describe('TaskRunner', () => {
  it('holds back a task with a domain until it listens, and says what it listens on instead', async () => {
    const clock = new VirtualClock();
    let open = [{ port: 3000, loopback: false }];
    const { runner, runtime, reached } = run('TASK_READY', { clock, listeners: () => open });
    const start = runtime.start.bind(runtime);
    runtime.start = async () => Object.assign(await start(), { startedAt: new Date(clock.now()).toISOString() });
    const options = decode('ServiceOptions', encode('ServiceOptions', { domain: { port: 8000 } }));
    runner.update({ ...(await reached('TASK_READY')), desiredState: 'RUNNING', options });
    const after = async (ms: number): Promise<string> => {
      await setImmediate();
      await clock.advance(ms);
      const { state, healthy, error, message } = runner.task.status;
      return `${state} ${healthy}: ${error || message}`;
    };
    assert.match(await after(80_000), /^STARTING false: waiting for it to listen on port 8000; it listens on 3000, so/);
    assert.match(runner.task.status.error, /it listens on 3000/);
    assert.equal(runner.task.status.obstacle, 'OBSTACLE_WRONG_PORT');
    assert.match(await after(12_000), /^RUNNING false: nothing listens on port 8000/);
    open = [{ port: 8000, loopback: true }];
    assert.match(await after(2000), /^RUNNING false: .* only at localhost/);
    open = [{ port: 8000, loopback: false }];
    assert.equal(await after(2000), 'RUNNING true: started');
    open = [];
    assert.equal(await after(2000), 'RUNNING true: started');
  });

  for (const health of [undefined, { status: 'healthy', failingStreak: 0, log: [] }])
    it(`reports a paused container ${health ? 'with' : 'without'} a health check as unhealthy, until it resumes`, async () => {
      const roles: string[] = [];
      const { runner, runtime, reached } = run('RUNNING', { serve: async (_, role) => void roles.push(role) });
      await reached('RUNNING');
      const after = async (status: Container['status']): Promise<unknown[]> => {
        runtime.container = { ...runtime.container, status, health } as Container;
        runner.observe(runtime.container);
        await setImmediate();
        const { state, healthy, error, obstacle } = runner.task.status;
        return [state, healthy, error, obstacle, roles.at(-1)];
      };
      const paused = ['RUNNING', false, 'its container is paused', 'OBSTACLE_PAUSED', 'fallback'];
      assert.deepEqual(await after('paused'), paused);
      assert.deepEqual(await after('running'), ['RUNNING', true, '', undefined, 'ready']);
    });

  it('reports a failed reload, retries it, and does not repeat one that succeeded', async () => {
    let calls = 0;
    const reload = async (): Promise<void> => {
      if (++calls === 1) throw new Error('cannot render config site');
    };
    const { runner, reached } = run('RUNNING', { reload });
    runner.update({ ...(await reached('RUNNING')), reload: { sequence: 1, signal: 'HUP' } });
    await runner.reload();
    assert.deepEqual(runner.task.status.reload, { sequence: 1, error: 'cannot render config site' });
    await Promise.all([runner.reload(), runner.reload()]);
    assert.deepEqual([calls, runner.task.status.state, runner.task.status.reload?.error], [2, 'RUNNING', '']);
  });

  it('applies a reload that arrives during preparation before the container starts', async () => {
    const seen: unknown[] = [];
    const started = run('RUNNING', { reload: async () => void seen.push(started.runtime.container?.status) });
    started.runner.update({ ...started.runner.task, reload: { sequence: 1, signal: 'HUP' } });
    await started.runner.reload();
    await started.reached('RUNNING');
    assert.deepEqual(seen, ['created']);
  });

  it('stops the container and fails the task when a post_start hook fails', async () => {
    const { runtime, runner, reached } = run('TASK_READY');
    runtime.execCollect = async () => ({ exitCode: 2, output: 'no such table\n' });
    const spec = decode('TaskSpec', encode('TaskSpec', { container: { postStart: [{ command: ['seed'] }] } }));
    runner.update({ ...(await reached('TASK_READY')), spec, desiredState: 'RUNNING' });
    const { error, exitCode } = (await reached('FAILED')).status;
    assert.deepEqual([error, exitCode], ['post_start hook exited with code 2: no such table', 143]);
  });

  it('is not running before its post_start hooks have finished, even if it is healthy', async () => {
    const { runtime, runner, reached } = run('TASK_READY');
    const hook = Promise.withResolvers<{ exitCode: number; output: string }>();
    runtime.execCollect = () => hook.promise;
    const spec = decode('TaskSpec', encode('TaskSpec', { container: { postStart: [{ command: ['seed'] }] } }));
    runner.update({ ...(await reached('TASK_READY')), spec, desiredState: 'RUNNING' });
    await setImmediate();
    runner.observe({ ...runtime.container, health: { status: 'healthy' } } as Container);
    await setImmediate();
    assert.equal(runner.task.status.message, 'running post_start hooks');
    hook.resolve({ exitCode: 0, output: '' });
    await reached('RUNNING');
  });

  it('creates the container again when its namespace owner is gone before it starts', async () => {
    const { runtime, runner, reached } = run('TASK_READY');
    const network = { mode: 'container', joins: 'gone' };
    const ready = await reached('TASK_READY');
    Object.assign(runtime.container ?? {}, { config: { network } });
    const create = mock.method(runtime, 'create');
    runner.update({ ...ready, desiredState: 'RUNNING' });
    await reached('RUNNING');
    assert.equal(create.mock.callCount(), 1);
  });

  it('takes a task through its states and reports how it ended', async () => {
    const { runtime, reached, states } = run('RUNNING');
    await reached('RUNNING');
    runtime.exit(3);
    const failed = await reached('FAILED');
    assert.equal(failed.status.exitCode, 3);
    assert.deepEqual(states, ['ACCEPTED', 'PREPARING', 'TASK_READY', 'STARTING', 'RUNNING', 'FAILED']);
  });

  it('stops routing connections as soon as the process exits', async () => {
    const { runtime, runner, reached } = run('RUNNING', { processEnd: () => Promise.resolve() });
    await reached('RUNNING');
    await setImmediate();
    assert.deepEqual([runner.task.status.state, runner.task.status.healthy], ['RUNNING', false]);
    runtime.exit(3);
    await reached('FAILED');
  });

  it('holds a ready task until it is to run', async () => {
    const { runner, reached, runtime } = run('TASK_READY');
    await reached('TASK_READY');
    assert.equal(runtime.container?.status, 'created');
    runner.update({ ...runner.task, desiredState: 'RUNNING' });
    await reached('RUNNING');
  });

  it('stops the container when the task is shut down', async () => {
    const { runner, reached } = run('RUNNING');
    await reached('RUNNING');
    runner.update({ ...runner.task, desiredState: 'SHUTDOWN' });
    assert.equal((await reached('SHUTDOWN')).status.exitCode, 143);
  });

  it('stops a container once if it becomes unhealthy while stopping', async () => {
    const { runner, reached, runtime } = run('RUNNING');
    let stops = 0;
    runtime.stop = async () => {
      stops++;
    };
    await reached('RUNNING');
    runner.update({ ...runner.task, desiredState: 'SHUTDOWN' });
    assert.ok(runtime.container);
    runner.observe({ ...runtime.container, health: { status: 'unhealthy', failingStreak: 3, log: [] } });
    await setImmediate();
    assert.equal(stops, 1);
    runtime.exit(0);
    await reached('SHUTDOWN');
  });

  it('stops an unhealthy container once if the leader also shuts the task down', async () => {
    const { runner, reached, runtime } = run('RUNNING');
    let stops = 0;
    runtime.stop = async () => {
      stops++;
    };
    await reached('RUNNING');
    assert.ok(runtime.container);
    runner.observe({ ...runtime.container, health: { status: 'unhealthy', failingStreak: 3, log: [] } });
    await reached('FAILED');
    runner.update({ ...runner.task, desiredState: 'SHUTDOWN' });
    await setImmediate();
    assert.equal(stops, 1);
  });

  it('reports why a fenced task is unhealthy while its container is still stopping', async () => {
    const fence = {
      leaseFile: '',
      hold: async () => undefined,
      leave: mock.fn(),
      expire: () => undefined,
      release: mock.fn(),
      explains: () => false,
    };
    const { runner, reached, runtime } = run('RUNNING', { fence });
    runtime.stop = async () => undefined;
    await reached('RUNNING');
    assert.ok(runtime.container);
    const probe = { start: '', end: '', exitCode: -1, output: 'exceeded timeout (5s)' };
    runner.observe({ ...runtime.container, health: { status: 'unhealthy', failingStreak: 3, log: [probe] } });
    await setImmediate();
    const { state, healthy, error } = runner.task.status;
    assert.deepEqual([state, healthy], ['RUNNING', false]);
    assert.match(error, /unhealthy: exceeded timeout \(5s\)/);
    runtime.exit(137);
    assert.equal((await reached('FAILED')).status.error, error);
  });

  it('tells the leader that a Compose task has failed its health check', async () => {
    const { runner, reached, runtime } = run('RUNNING');
    const options = decode('ServiceOptions', encode('ServiceOptions', { compose: true }));
    runner.update({ ...(await reached('RUNNING')), options });
    assert.ok(runtime.container);
    runner.observe({ ...runtime.container, health: { status: 'unhealthy', failingStreak: 3, log: [] } });
    assert.equal((await reached('FAILED')).status.checkFailure, 'CHECK_FAILS');
  });

  it('stops the container of a task that failed before the agent started', async () => {
    const runtime = new OneContainer();
    await runtime.start();
    run('RUNNING', { runtime }, 'FAILED');
    assert.equal((await runtime.wait()).exitCode, 143);
  });

  it('never starts a task that was shut down during preparation', async () => {
    const prepared = Promise.withResolvers<void>();
    const { runner, reached, runtime } = run('RUNNING', {
      prepare: async (_, signal) => {
        await prepared.promise;
        signal.throwIfAborted();
        return { name: '', image: '' };
      },
    });
    await reached('PREPARING');
    runner.update({ ...runner.task, desiredState: 'SHUTDOWN' });
    prepared.resolve();
    await reached('SHUTDOWN');
    assert.equal(runtime.container, undefined);
  });

  it('ignores a task after handing it to another runner', async () => {
    const prepared = Promise.withResolvers<void>();
    const { runner, reached, runtime, states } = run('RUNNING', {
      prepare: async () => {
        await prepared.promise;
        return { name: '', image: '' };
      },
    });
    await reached('PREPARING');
    runner.leave();
    prepared.resolve();
    await setImmediate();
    assert.equal(runtime.container, undefined);
    assert.equal(states.at(-1), 'PREPARING');
  });

  it('rejects a task on a permanent error, with the reason', async () => {
    const { reached } = run('RUNNING', {
      prepare: () => Promise.reject(new AppError('notFound', 'there is no image web:9')),
    });
    assert.equal((await reached('REJECTED')).status.error, 'there is no image web:9');
  });

  it('takes the container away with the task', async () => {
    const { runner, reached, runtime } = run('RUNNING');
    await reached('RUNNING');
    await runner.stop();
    await runner.remove();
    assert.equal(runtime.container, undefined);
  });
});
