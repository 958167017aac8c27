/** Follows the manual's steps for changing a network's layout. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { isShownAs, readSteps } from '../../e2e/guides/page.ts';
import { Installation } from './installation.ts';

const steps = readSteps(readFileSync(new URL('../../../deploy/docs/networking.md', import.meta.url), 'utf8'));

test("a stack's network gets another layout, and its database keeps its data", async (t) => {
  const file = steps.find((step) => step.kind === 'write') ?? assert.fail();
  const [edit, deploy] = steps.filter(({ heading }) => heading === "Change a network's layout");
  assert.ok(edit?.kind === 'edit' && deploy?.kind === 'run');
  // The simulation builds no images.
  const before = file.text.replaceAll('build: .', 'image: shop:1');
  const cluster = await Installation.start(t);
  const run = async (stdin: string): Promise<string> => {
    const { code, stdout, stderr } = await cluster.type(`${deploy.command} --no-resolve-image -c -`, stdin);
    assert.equal(code, 0, stderr);
    return stdout + stderr;
  };
  const database = () => {
    const view = cluster.view();
    const { nodeId, spec } =
      view.list('TASK').find((task) => task.serviceName === 'shop_db' && isServing(task)) ?? assert.fail();
    const { disk } = cluster.host(Number(nodeId.at(-1)));
    return {
      disk,
      isCompose: spec.networks.map(({ network }) => view.get('NETWORK', network)?.singleInterface === true),
    };
  };
  await cluster.configure({ networkLayout: 'swarm' });
  await run(before);
  database().disk.rows.set('shop_data', ['order 1']);
  assert.deepEqual(database().isCompose, [false]);

  const output = await run(before.replace(edit.before, edit.after));
  assert.ok(isShownAs(output, deploy.output), output);
  assert.deepEqual(database().isCompose, [true]);
  assert.deepEqual(database().disk.rows.get('shop_data'), ['order 1']);
});
