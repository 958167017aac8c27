/** Types what a rollback suggests after it could not pull its image, and after it was typed again. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { unavailableImages } from '../agent/runtime.ts';
import { startCliCluster } from './cli-cluster.ts';

interface Site {
  /** Checks the exit code, and returns the lines of standard error. */
  readonly run: (line: string, code?: number) => Promise<string[]>;
  readonly serving: () => string[];
}

/** Deploys `v1` and `v2`, and makes `v1` unavailable. */
async function openSite(t: TestContext): Promise<Site> {
  const { cluster, tsctl, stop } = await startCliCluster(formatVersion);
  t.after(stop);
  t.after(() => unavailableImages.clear());
  const run = async (line: string, expected = 0, file: object = {}): Promise<string[]> => {
    const { code, err } = await tsctl(line, file);
    assert.equal(code, expected, `${line}: ${err}`);
    return err.trimEnd().split('\n');
  };
  for (const image of ['v1', 'v2'])
    await run('stack deploy --no-resolve-image -c - s', 0, { services: { web: { image } } });
  unavailableImages.add('v1');
  const tasks = () => cluster.store.view().list('TASK');
  return {
    run,
    serving: () =>
      tasks()
        .filter(isServing)
        .map(({ spec }) => spec.container.image),
  };
}

function lastCommand(lines: readonly string[]): string {
  return /run: tsctl (.*)$/.exec(lines.at(-1) ?? '')?.[1] ?? assert.fail(lines.join('\n'));
}

for (const [line, code, retry] of [
  ['stack rollback s', 7, 'stack rollback s 1'],
  ['service rollback s_web', 1, 'service update --force s_web'],
] as const) {
  test(`a failed \`${line}\` prints a retry that works`, async (t) => {
    const { run, serving } = await openSite(t);
    assert.equal(lastCommand(await run(line, code)), retry);
    unavailableImages.clear();
    assert.doesNotMatch((await run(retry)).join('\n'), /warning/);
    assert.deepEqual(serving(), ['v1']);
  });

  test(`a repeated \`${line}\` says first and last that it undoes the failed one`, async (t) => {
    const { run, serving } = await openSite(t);
    await run(line, code);
    unavailableImages.clear();
    const lines = await run(line);
    assert.match(lines[0] ?? '', /^warning: .* failed, .* returns to .* was leaving; /);
    assert.ok(lines.length > 2 && lines.at(-1) === lines[0], lines.join('\n'));
    assert.deepEqual(serving(), ['v2']);
    await run(lastCommand(lines));
    assert.deepEqual(serving(), ['v1']);
  });
}

test('`stack wait` suggests the retry only until the stack is changed', async (t) => {
  const { run } = await openSite(t);
  await run('stack rollback s', 7);
  assert.equal(lastCommand(await run('stack wait s', 7)), 'stack rollback s 1');
  await run('service update --no-resolve-image --image v3 s_web');
  assert.equal(lastCommand(await run('stack wait s', 7)), 'stack status s');
});
