import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Node, Service, Task } from '../../../proto/model/index.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { rollBackInTurn, upgradeInTurn } from './rolling-upgrade.ts';
import { incompleteGroup } from '../testing/incomplete-group.ts';
import { quietIo } from '../testing/quiet-io.ts';

type Fault = 'sick' | 'unreachable' | 'down' | 'not voting' | 'no session' | 'unhealthy task' | 'failed install';

/** A cluster in which `fault` strikes the follower when it is upgraded. */
class Cluster {
  members: Service[] = [];
  readonly steps: string[] = [];
  fault: Fault | undefined;

  async nodes(): Promise<Node[]> {
    return ['worker', 'leader', 'follower'].map((id) => {
      const fault = id === 'follower' ? this.fault : undefined;
      const manager = {
        spec: { role: 'MANAGER' },
        manager: {
          leader: id === 'leader',
          voter: fault !== 'not voting',
          reachability: fault === 'unreachable' ? 'UNREACHABLE' : 'REACHABLE',
        },
      } as const;
      const status = { state: fault === 'down' ? 'DOWN' : 'READY' } as const;
      const conditions = fault === 'sick' ? [{ kind: 'runtime-broken', params: { error: 'no crun' } }] : [];
      return decode(
        'Node',
        encode('Node', { id, description: { hostname: id, conditions }, status, ...(id !== 'worker' && manager) }),
      );
    });
  }

  async services(): Promise<Service[]> {
    return this.members;
  }

  async tasks(): Promise<Task[]> {
    const status = { state: 'RUNNING', healthy: this.fault !== 'unhealthy task' } as const;
    return [
      decode(
        'Task',
        encode('Task', { serviceName: 'db', slot: 1, nodeId: 'follower', desiredState: 'RUNNING', status }),
      ),
    ];
  }

  async ping(): Promise<void> {
    if (this.fault === 'no session') throw new Error('not connected');
  }

  async snapshot(): Promise<void> {
    this.steps.push('snapshot');
  }

  async targets(fault?: Fault, only?: string) {
    return (await this.nodes())
      .filter(({ id }) => id === (only ?? id))
      .map((node) => ({
        node,
        name: node.id,
        install: async (): Promise<void> => {
          this.steps.push(node.id);
          this.fault = fault;
          if (fault === 'failed install') throw new Error('no space left');
        },
      }));
  }

  async rollBack(fault?: Fault): Promise<void> {
    await rollBackInTurn(quietIo(), this, await this.targets(fault), { timeoutMs: 0, stableMs: 0 });
  }

  async upgrade(fault?: Fault, only?: string): Promise<void> {
    const targets = await this.targets(fault, only);
    await upgradeInTurn(quietIo(), this, targets, { snapshotFile: 'saved', advice: '', timeoutMs: 0, stableMs: 0 });
  }
}

test('takes a snapshot, then upgrades followers, the leader and workers', async () => {
  const cluster = new Cluster();
  await cluster.upgrade();
  assert.deepEqual(cluster.steps, ['snapshot', 'follower', 'leader', 'worker']);
});

for (const [fault, reason] of [
  ['down', 'follower is not ready'],
  ['not voting', 'not voting'],
  ['unreachable', 'not voting'],
  ['sick', 'follower is sick: .*no crun'],
  ['no session', 'not connected'],
  ['unhealthy task', 'task db.1 is not healthy'],
  ['failed install', 'no space left'],
] as const) {
  test(`stops at the first unhealthy host: ${fault}`, async () => {
    const cluster = new Cluster();
    await assert.rejects(cluster.upgrade(fault), new RegExp(`${reason}.*Not upgraded: leader, worker.*saved`, 's'));
    assert.deepEqual(cluster.steps, ['snapshot', 'follower']);
  });
}

test('a sick host does not hold up the upgrade that repairs it', async () => {
  const cluster = Object.assign(new Cluster(), { fault: 'sick' });
  await cluster.upgrade();
  assert.deepEqual(cluster.steps, ['snapshot', 'follower', 'leader', 'worker']);
});

test('upgrades nothing without a snapshot', async () => {
  const cluster = new Cluster();
  cluster.snapshot = () => Promise.reject(new Error('disk full'));
  await assert.rejects(cluster.upgrade(), /disk full/);
  assert.deepEqual(cluster.steps, []);
});

test('while a manager is down, upgrades only that manager', async () => {
  const cluster = new Cluster();
  cluster.fault = 'down';
  await assert.rejects(cluster.upgrade(undefined, 'leader'), /follower is not ready; no host was upgraded/);
  await cluster.upgrade(undefined, 'follower');
  assert.deepEqual(cluster.steps, ['snapshot', 'follower']);
});

test('does not upgrade the host of a member while another member is missing', async () => {
  const cluster = Object.assign(new Cluster(), { members: incompleteGroup() });
  await assert.rejects(cluster.upgrade(), /db\.1 is waiting for the members of db of group pg to start/);
  assert.deepEqual(cluster.steps, ['snapshot']);
});

test('rolls back the workers, then followers, then the leader', async () => {
  const cluster = new Cluster();
  await cluster.rollBack();
  assert.deepEqual(cluster.steps, ['worker', 'follower', 'leader']);
});

test('a rollback stops at an unhealthy host, and restarts no further manager while one is down', async () => {
  const cluster = new Cluster();
  await assert.rejects(cluster.rollBack('down'), /follower is not ready.*Not rolled back: follower, leader/s);
  await assert.rejects(cluster.rollBack(), /follower is not ready; no host was rolled back/);
  assert.deepEqual(cluster.steps, ['worker']);
});
