/** A deployment stores one outcome, and every view prints it. */
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { exitCodes } from '../../../cli/base/exit-codes.ts';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { kindOf, outcomeOf, phaseOf } from '../../../proto/model/stacks/deployment.ts';
import { attachCli } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';

interface Case {
  readonly name: string;
  /** The image of the release after `v1`, and the flags of its deploy. Without it, `v2` is deployed, and the stack is rolled back. */
  readonly deploy?: { readonly image: string; readonly flags: string };
  /** The images whose tasks exit with an error from then on. Those of the image `slow` never start. */
  readonly failing: readonly string[];
  readonly exitCode: number;
  /** The kind, the phase, the fault, the service and the way back. */
  readonly stored: string;
  readonly wayBack?: string;
}

const cases: readonly Case[] = [
  {
    name: 'a failed deploy',
    deploy: { image: 'v2', flags: '' },
    failing: ['v2'],
    exitCode: 1,
    stored: 'KIND_DEPLOY PHASE_FAILED tasks-failed s_web 1',
    wayBack: 'tsctl stack rollback s 1',
  },
  {
    name: 'a timeout',
    deploy: { image: 'slow', flags: '--timeout 20s ' },
    failing: [],
    exitCode: exitCodes.notConverged,
    stored: 'KIND_DEPLOY PHASE_FAILED not-converged s_web 1',
    wayBack: 'tsctl stack rollback s 1',
  },
  {
    name: 'a failed rollback',
    failing: ['v1'],
    exitCode: exitCodes.rollbackFailed,
    stored: 'KIND_ROLLBACK PHASE_ROLLBACK_FAILED tasks-failed s_web 1',
    wayBack: 'tsctl stack rollback s 1',
  },
  {
    name: 'a deploy that was rolled back',
    deploy: { image: 'v2', flags: '--rollback-on-failure ' },
    failing: ['v2'],
    exitCode: exitCodes.rolledBack,
    stored: 'KIND_DEPLOY PHASE_ROLLED_BACK tasks-failed s_web 0',
  },
  {
    name: 'a deploy whose rollback failed too',
    deploy: { image: 'v2', flags: '--rollback-on-failure ' },
    failing: ['v1', 'v2'],
    exitCode: exitCodes.rollbackFailed,
    stored: 'KIND_DEPLOY PHASE_ROLLBACK_FAILED tasks-failed s_web 1',
    wayBack: 'tsctl stack rollback s 1',
  },
];

async function check(t: TestContext, version: number, { deploy, failing, exitCode, stored, wayBack }: Case) {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
  t.after(() => cluster.stop());
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: version }));
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const more = { Notifications: notificationsService(cluster.store, () => notified.detector) };
  const run = async (line: string, code: number, image?: string): Promise<string> => {
    const cli = await attachCli(cluster, more);
    const outcome = await cli.tsctl(line, { services: { web: { image } } });
    await cli.stop();
    assert.equal(outcome.code, code, `${line}: ${outcome.err}`);
    return `${outcome.out} ${outcome.err}`.replaceAll(/\s+/g, ' ');
  };
  const deployLine = (flags = ''): string => `stack deploy ${flags}--resolve-image never -c - s`;
  for (const image of deploy ? ['v1'] : ['v1', 'v2']) await run(deployLine(), 0, image);
  const runningIds = new Set(
    cluster.store
      .view()
      .list('TASK')
      .map(({ id }) => id),
  );
  cluster.fate = ({ id, spec: { container } }) =>
    container.image === 'slow'
      ? 'STARTING'
      : failing.includes(container.image) && !runningIds.has(id)
        ? 'FAILED'
        : 'RUNNING';

  const command = await run(deploy ? deployLine(deploy.flags) : 'stack rollback s', exitCode, deploy?.image);
  await cluster.clock.advance(1000);
  const views = {
    command,
    wait: await run('stack wait s', exitCode),
    stackStatus: await run('stack status s', 0),
    status: await run('status', 1),
  };

  const deployment = cluster.store.view().lookup('DEPLOYMENT', 'stack', 's').at(-1) ?? assert.fail();
  const { fault, service, wayBack: back } = outcomeOf(deployment) ?? assert.fail();
  assert.equal([kindOf(deployment), phaseOf(deployment), fault.kind, service, back.revision].join(' '), stored);
  const { kind, phase, outcome, error } = deployment.status;
  assert.equal([kind, phase, outcome].filter(Boolean).length, version < 6 ? 0 : 3);
  const causes = [fault.params, { detail: error?.message }].flatMap((one) => ('detail' in one && one.detail) || []);
  assert.ok(causes.length > 0);
  for (const [name, text] of Object.entries(views)) {
    for (const cause of causes) assert.ok(text.includes(cause), `${name} lacks "${cause}": ${text}`);
    assert.equal(/tsctl stack rollback s \d+/.exec(text)?.[0], wayBack, `${name}: ${text}`);
  }
}

describe('the command, `stack wait`, `stack status` and the status print one cause and one way back', () => {
  for (const version of [formatVersion, 5])
    for (const one of cases) it(`for ${one.name}, in format version ${version}`, (t) => check(t, version, one));
});
