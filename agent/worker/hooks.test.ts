import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FaultError } from '../../proto/rpc/fault-error.ts';
import { preStartLabel } from '../../proto/model/services/pre-start.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import type { Container, ContainerConfig } from '../runtime/index.ts';
import { runInitContainers, type HookRuntime } from './hooks.ts';

const main = { name: 'web.1.t1', config: {}, mounts: [] } as unknown as Container;
const broken = (): never => {
  throw new Error('the disk is gone');
};

/** Runs the shared hook `migrate` and then the `per_replica` hook `warm`. `events` lists what happens. */
function runHooks(overrides: Partial<HookRuntime>, sharedHooksPassed = false) {
  const events: string[] = [];
  const task = decode(
    'Task',
    encode('Task', {
      id: 't1',
      labels: { [preStartLabel]: 'once,per-replica' },
      spec: { container: { image: 'web', preStart: [{ command: ['migrate'] }, { command: ['warm'] }] } },
      status: { sharedHooksPassed },
    }),
  );
  /** The IDs of the containers that exist, by their names. */
  const ids = new Map<string, string>();
  const runtime = {
    async create({ name, command = [] }: ContainerConfig) {
      assert.ok(!ids.has(name), `the name ${name} is in use`);
      ids.set(name, command.join());
      return { id: command.join() };
    },
    find: (name: string) => (ids.has(name) ? { id: ids.get(name) } : undefined),
    start: async (id: string) => void events.push(id),
    wait: async () => ({ exitCode: 0 }),
    remove: async (id: string) => ids.forEach((own, name) => own === id && ids.delete(name)),
    logs: () => [{ data: Buffer.from('no such table') }],
    ...overrides,
  } as unknown as HookRuntime;
  const ended = runInitContainers(task, main, {
    runtime,
    log: { warn: () => void events.push('warning') },
    prepare: async ({ spec }) => ({ name: main.name, image: 'web', command: spec.container.args }),
    onSharedPassed: () => void events.push('passed'),
    signal: new AbortController().signal,
  });
  return { events, ended };
}

describe('pre_start hooks', () => {
  it('report that the shared ones have passed before a later one starts', async () => {
    const { events, ended } = runHooks({});
    await ended;
    assert.deepEqual(events, ['migrate', 'passed', 'warm']);
  });

  it('leave out the shared ones that passed under an earlier agent', async () => {
    const { events, ended } = runHooks({}, true);
    await ended;
    assert.deepEqual(events, ['warm']);
  });

  for (const [name, overrides, output] of [
    ['its log cannot be read', { logs: broken }, /exited with code 3: its output cannot be read: the disk is gone/],
    ['its container cannot be removed', { remove: async () => broken() }, /exited with code 3: no such table/],
  ] as const)
    it(`do not leave a failed migration to the restart policy if ${name}`, async () => {
      const { ended } = runHooks({ wait: async () => ({ exitCode: 3, error: '' }), ...overrides });
      await assert.rejects(
        ended,
        (error) => error instanceof FaultError && error.fault.kind === 'migration-failed' && output.test(error.message),
      );
    });

  it('all run although their containers cannot be removed', async () => {
    const { events, ended } = runHooks({ remove: async () => broken() });
    await ended;
    assert.deepEqual(events, ['migrate', 'warning', 'passed', 'warm', 'warning']);
  });
});
