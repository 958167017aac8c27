import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom } from '../../../proto/base/random.ts';
import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { formatCapabilities, formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError, withDefaults } from '../../../proto/rpc/index.ts';
import { deployChanges } from '../../deployments/index.ts';
import type { RaftStatus } from '../../raft/index.ts';
import { createMemoryStore, type Store } from '../../store/index.ts';
import { checkDeploy } from './plan-deploy.ts';
import { stackWriter } from './stack-writer.ts';

const raft = { status: () => ({}) as RaftStatus };
const own = { [stackLabel]: 's' };

const volumes = {
  plain: {},
  failover: { 'tallship.copies': '2', 'tallship.failover': 'auto' },
  'single-writer': { 'tallship.access': 'single-writer' },
} as const;

/** What a service does with the volume. */
const roles = {
  absent: {},
  writer: {},
  reader: { readOnly: true, update: { order: 'START_FIRST' } },
  waiting: { labels: { 'tallship.outage-policy': 'wait' } },
  disposable: { labels: { 'tallship.disposable': 'true' } },
  replicas: { replicas: 2 },
  apart: { replicas: 2, placement: { maxReplicasPerNode: 1 } },
  server: { image: 'postgres' },
  idle: { image: 'postgres', replicas: 0 },
} satisfies Record<string, Role>;

interface Role extends Pick<ServiceSpecInput, 'labels' | 'replicas' | 'update'> {
  readonly image?: string;
  readonly readOnly?: boolean;
  readonly placement?: { readonly maxReplicasPerNode: number };
}

type State = readonly [volume: keyof typeof volumes, a: keyof typeof roles, b: keyof typeof roles];

const orders = [[['a', 'b']], [['a'], ['b']], [['b'], ['a']]] as const;

function stackOf([volume, a, b]: State, order: (typeof orders)[number] = orders[0]): DesiredStack {
  const services = Object.entries({ a, b }).flatMap(([name, kind]): ServiceSpecInput[] => {
    const role: Role = roles[kind];
    const { image = name, readOnly = false, placement = {}, labels, ...rest } = role;
    const [target, volumeLabels] = ['/var/lib/postgresql/data', { ...own, ...volumes[volume] }];
    const container = {
      image,
      mounts: [{ type: 'VOLUME', source: 's_data', target, readOnly, volumeLabels } as const],
    };
    const spec = { name, replicas: 1, ...rest, labels: { ...own, ...labels }, task: { container, placement } };
    return kind === 'absent' ? [] : [spec];
  });
  const groups = order.map((names) => ({ services: [...names] }));
  return withDefaults('DesiredStack', { services, groups, prune: true });
}

async function clusterWith(state: State, version: number): Promise<Store> {
  const store = createMemoryStore();
  await store.update((tx) => {
    tx.create('CLUSTER', { formatVersion: version });
    for (const id of ['h1', 'h2'])
      tx.create('NODE', {
        id,
        description: { hostname: id, capabilities: formatCapabilities, storage: {} },
        status: { state: 'READY' },
      });
  });
  for (const { changes, remainder } of deployChanges(store.view(), 's', stackOf(state)))
    await store.update((tx) => void stackWriter(raft).change(tx, changes, remainder));
  return store;
}

/** Empty if the deploy is accepted. */
function refusalOf(store: Store, desired: DesiredStack): Promise<string> {
  return checkDeploy({ store, raft, openTunnel: () => assert.fail('no host is asked') }, 's', desired).then(
    () => '',
    (error: unknown) => (error instanceof AppError ? error.message : assert.fail(String(error))),
  );
}

for (const version of [formatVersion - 1, formatVersion])
  test(`the order of a deploy's steps does not decide whether it is accepted (format version ${version})`, async () => {
    const kinds = Object.keys(roles) as State[1][];
    const states = (Object.keys(volumes) as State[0][]).flatMap((volume) =>
      kinds.flatMap((a) => kinds.map((b): State => [volume, a, b])),
    );
    const empty = await clusterWith(['plain', 'absent', 'absent'], version);
    const valid: State[] = [];
    const refusalsOf = (store: Store, state: State): Promise<string[]> =>
      Promise.all(orders.map((order) => refusalOf(store, stackOf(state, order))));
    for (const state of states) {
      const verdicts = new Set((await refusalsOf(empty, state)).map((refusal) => refusal === ''));
      assert.equal(verdicts.size, 1, state.join());
      if (verdicts.has(true)) valid.push(state);
    }
    assert.ok(valid.length > states.length / 3 && valid.length < states.length);
    const random = createRandom(version);
    const pick = (): State => valid[Math.floor(random() * valid.length)] ?? assert.fail();
    for (let count = 0; count < 400; count += 1) {
      const [from, to] = [pick(), pick()];
      const refusals = await refusalsOf(await clusterWith(from, version), to);
      assert.equal(refusals.join(''), '', `${from.join()} -> ${to.join()}: ${refusals.join('|')}`);
    }
  });
