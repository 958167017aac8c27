import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import {
  closeCluster,
  converged,
  eventually,
  inTask,
  killAgent,
  listNodes,
  listTasks,
  managers,
  onHost,
  openCluster,
  tsctl,
  type Cluster,
} from './cluster.ts';

let cluster: Cluster;
before(async () => {
  cluster = await openCluster();
});
after(() => closeCluster(cluster));

function createOnWorker(name: string, script: string): Promise<string> {
  const flags = ['-d', '--init', '--name', name, '--constraint', 'node.hostname==h4'];
  return tsctl(cluster, ['service', 'create', ...flags, cluster.image, 'sh', '-c', script]);
}

test('a node under disk pressure says so, and takes tasks again when space returns', async () => {
  const path = '/var/lib/tallship/projects';
  const fill = `mkdir -p ${path} && mount -t tmpfs -o size=1m small ${path} && head -c 1000000 /dev/zero >${path}/fill`;
  await onHost(cluster, 'h4', ['sh', '-c', fill]);
  try {
    await eventually('h4 reports it', async () =>
      (await listNodes(cluster)).some(
        ({ description }) => description.hostname === 'h4' && Boolean(description.diskPressure),
      ),
    );
    assert.match(await tsctl(cluster, ['node', 'ls']), /h4 +Ready \(disk pressure\)/);
    await createOnWorker('late', 'sleep 3600');
    await eventually('the task says why it waits', async () =>
      (await tsctl(cluster, ['service', 'ps', '--no-trunc', 'late'])).includes('1 is under disk pressure'),
    );
    await onHost(cluster, 'h4', ['rm', `${path}/fill`]);
    await converged(cluster, 'late', 1);
  } finally {
    await onHost(cluster, 'h4', ['umount', path]);
  }
});

test('lines arrive whole, once and in order across an agent crash, a change of leader and the removal of the task', async () => {
  const loop = 'i=0; until [ -e /stop ]; do i=$((i+1)); printf "$i "; usleep 5000; echo whole; done';
  await createOnWorker('talk', `${loop}; printf "%012000d\\nend $i" 0; touch /stopped; sleep 3600`);
  const [replica] = await converged(cluster, 'talk', 1);
  assert.ok(replica);
  const leader = (await listNodes(cluster)).find(({ manager }) => manager?.leader)?.description.hostname ?? '';
  const other = { on: managers.find((host) => host !== leader) ?? '' };
  await killAgent(cluster, 'h4');
  await lab.cut(cluster.lab, leader);
  await inTask(cluster, replica, ['sh', '-c', 'touch /stop; until [ -e /stopped ]; do usleep 10000; done']);
  await eventually('another manager leads', async () => (await listNodes(cluster, other)).length > 0);
  await tsctl(cluster, ['service', 'scale', '-d', 'talk=0'], other);
  await eventually('the task is removed', async () =>
    (await listTasks(cluster, other)).every(({ id }) => id !== replica.task.id),
  );

  let text = '';
  await eventually('the last line arrives', async () => {
    text = await tsctl(cluster, ['service', 'logs', 'talk'], other);
    return text.includes('| end ');
  });
  const length = Number(/end (\d+)/.exec(text)?.[1]);
  const lines = [...Array.from({ length }, (_, index) => `${index + 1} whole`), '0'.repeat(12_000), `end ${length}`];
  assert.deepEqual(
    text.trim().split('\n'),
    lines.map((line) => `talk.1@h4 | ${line}`),
  );

  const isSpooled = async (): Promise<boolean> =>
    (await onHost(cluster, 'h4', ['ls', '/var/lib/tallship/agent/unsent-logs'])).includes(replica.task.id);
  await eventually('the node keeps the log for the unreachable manager', isSpooled);
  await lab.heal(cluster.lab);
  await eventually('that manager has received it', async () => !(await isSpooled()));
});
