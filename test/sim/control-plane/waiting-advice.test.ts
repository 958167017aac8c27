import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { attachCli } from './cli-cluster.ts';
import { DataCluster } from './data-cluster.ts';

interface Case {
  readonly cause: (cluster: DataCluster) => Promise<void>;
  /** How the suggested command begins. */
  readonly command: string;
  readonly node: number;
}

const drain = (cluster: DataCluster): Promise<void> => cluster.setAvailability(1, 'DRAIN');

async function loseNodeAndRestore(cluster: DataCluster): Promise<void> {
  await cluster.power(1, 'off');
  await cluster.setDisk(2, 'data', 'STORAGE_USED');
  cluster.agent(2).disk.rows.set('data', ['a']);
}

const cases: Record<string, Case> = {
  'a drained node is activated': { cause: drain, command: 'node update', node: 1 },
  'the data leaves a drained node': { cause: drain, command: 'volume move', node: 2 },
  'a restored copy replaces that of a lost node': { cause: loseNodeAndRestore, command: 'volume adopt', node: 2 },
};

describe('a task that waits starts on its data after the command in its message', { concurrency: true }, () => {
  for (const [name, { cause, command, node }] of Object.entries(cases))
    it(name, async (t) => {
      const cluster = await DataCluster.start(t);
      await cluster.setDisk(1, 'data', 'STORAGE_USED');
      await cluster.deploy('db', ['data']);
      cluster.agent(1).disk.rows.set('data', ['a']);
      await cause(cluster);
      const messages = cluster.sim.store
        .view()
        .list('TASK')
        .map(({ status }) => status.message)
        .join('\n');
      const [, line = ''] = new RegExp(`\`tsctl (${command} .*?)\``).exec(messages) ?? assert.fail(messages);
      const { tsctl, stop } = await attachCli(cluster.sim);
      const { code, err } = await tsctl(line.replace('NODE', `node${node}`));
      await stop();
      assert.equal(code, 0, err);
      await cluster.settle();
      assert.deepEqual([cluster.nodesOf('db'), cluster.agent(node).disk.rows.get('data')], [[node], ['a']]);
    });
});
