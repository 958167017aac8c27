import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { systemClock } from '../../../proto/base/index.ts';
import type { TaskInput } from '../../../proto/gen/tallship/v1/Task.ts';
import type { WatchEvent } from '../../../proto/gen/tallship/v1/WatchEvent.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { Filters } from '../filters.ts';
import { matchesFilters, type RemoteContainer } from './documents.ts';
import { RemoteContainers } from './remote-containers.ts';

function containerOf(nodeId: string, Id: string): RemoteContainer {
  return {
    nodeId,
    summary: {
      Id,
      Names: [`/web.${Id}`],
      Image: 'web:1',
      ImageID: 'sha256:1',
      Created: 0,
      Labels: {},
      State: 'running',
      Status: '',
      Mounts: [],
      Ports: [{ PrivatePort: 80, Type: 'tcp' }],
      NetworkSettings: { Networks: { front: { NetworkID: 'n' } } },
    },
    details: { Id, State: { StartedAt: '' }, Config: { Labels: {} }, NetworkSettings: { Ports: {} } },
  };
}

function running(id: string, fields: TaskInput = {}): TaskInput {
  return { id, nodeId: 'other', desiredState: 'RUNNING', status: { state: 'RUNNING', containerId: id }, ...fields };
}

async function* watch(...tasks: TaskInput[]): AsyncGenerator<WatchEvent> {
  for (const task of tasks) yield decode('WatchEvent', encode('WatchEvent', { object: { task } }));
  await settle();
  yield decode('WatchEvent', encode('WatchEvent', { action: 'CAUGHT_UP' }));
}

test('follows the running tasks of other nodes across watches, fetching each once', async () => {
  const log: string[] = [];
  const containers = new RemoteContainers({
    clock: systemClock,
    fetch(nodeId, id) {
      log.push(`fetch ${id}`);
      return Promise.resolve(containerOf(nodeId, id));
    },
    emit: (action, { summary }) => log.push(`${action} ${summary.Id}`),
  });
  await containers.follow(
    watch(running('a1'), running('a2'), running('b'), running('c', { nodeId: 'local' }), running('d', { status: {} })),
    'local',
  );
  assert.deepEqual(log.splice(0).toSorted(), ['fetch a1', 'fetch a2', 'fetch b', 'start a1', 'start a2', 'start b']);
  assert.equal(containers.find('web.b')?.summary.Id, 'b');
  assert.throws(() => containers.find('a'), /multiple IDs/);

  await containers.follow(watch(running('a1'), running('b', { desiredState: 'SHUTDOWN' })), 'local');
  assert.deepEqual(log, ['die b', 'stop b', 'destroy b', 'die a2', 'stop a2', 'destroy a2']);
  assert.deepEqual(containers.list(), [containers.find('a')]);
});

test('a container appears once its node is reachable again', async () => {
  const { promise, resolve } = Promise.withResolvers<string>();
  let isReachable = false;
  const containers = new RemoteContainers({
    clock: systemClock,
    fetch: (nodeId, id) =>
      isReachable ? Promise.resolve(containerOf(nodeId, id)) : Promise.reject(new Error('no session')),
    emit: resolve,
  });
  await containers.follow(watch(running('a')), 'local');
  assert.equal(containers.isComplete, false);
  isReachable = true;
  assert.equal(await promise, 'start');
  assert.equal(containers.isComplete, true);
});

test('list filters apply to remote containers', () => {
  const matches = (filter: string): boolean => {
    const [name = '', value = ''] = filter.split('=');
    return matchesFilters(containerOf('other', 'abc'), new Filters(new Map([[name, [value]]])));
  };
  for (const filter of 'id=ab name=^web status=running health=none ancestor=web network=front expose=79-81'.split(' '))
    assert.ok(matches(filter), filter);
  for (const filter of 'id=b name=db status=exited exited=0 is-task=false network=back publish=80 volume=v'.split(' '))
    assert.ok(!matches(filter), filter);
});
