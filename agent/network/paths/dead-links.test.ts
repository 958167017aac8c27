import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { NetworkService } from '../../../proto/gen/tallship/v1/NetworkService.ts';
import type { PathHealth } from '../../../proto/model/index.ts';
import { asInRules, changeOf } from '../balancer/balancer-plan.ts';
import { loadModel } from '../model.ts';
import { NetworkIndex } from '../network-index.ts';
import type { NetworkRecord } from '../records.ts';
import { testState, testTask } from '../testing/policies.ts';
import { deadLinksOf, noDeadLinks } from './dead-links.ts';

const path = (nodeId: string, state: PathHealth['state'], encrypted = false) => ({ nodeId, state, encrypted });
const web: NetworkService = { id: 'web', name: 'web', aliases: [], mode: 'VIP', ipv4: '10.1.0.2', ipv6: '' };
const stateWith = (networkId: string, hosts: readonly number[]) => ({
  ...testState(
    networkId,
    hosts.map((host, at) => testTask('web', { host, number: 10 + at })),
  ),
  services: [web],
});

test('only a path that is down is dead', () => {
  assert.deepEqual(deadLinksOf([path('a', 'up'), path('b', 'lossy'), path('c', 'unknown')]), noDeadLinks);
  assert.deepEqual(
    deadLinksOf([path('b', 'down'), path('a', 'down'), path('a', 'up', true), path('b', 'down', true)]),
    {
      clear: ['a', 'b'],
      encrypted: ['b'],
      isCutOff: false,
    },
  );
});

test('a host is cut off if it has several peers, and every path to them is down', () => {
  assert.ok(deadLinksOf([path('a', 'down'), path('b', 'down')]).isCutOff);
  for (const paths of [
    [],
    [path('a', 'down'), path('a', 'down', true)],
    [path('a', 'down'), path('b', 'down'), path('c', 'unknown')],
    [path('a', 'down'), path('b', 'down'), path('b', 'lossy', true)],
  ])
    assert.equal(deadLinksOf(paths).isCutOff, false);
});

test('a backend behind a dead link leaves the rules, but is not retired, in a small and in a large service', () => {
  for (const count of [2, 100, 200]) {
    const hosts = Array.from({ length: count }, (_, at) => 1 + (at % 2));
    const index = new NetworkIndex('net1', stateWith('net1', hosts));
    const before = index.balances();
    assert.deepEqual([index.setUnreachable(['node3']), index.balances() === before], [false, true]);
    assert.ok(index.setUnreachable(['node2']));
    const after = index.balances();
    assert.equal(asInRules(after)[0]?.backends.length, count / 2);
    const { steps, isStale } = changeOf(before)(after);
    assert.deepEqual([steps.length > 0, isStale], [true, undefined]);
  }
});

test('each network follows the path that carries it, also if it arrives after the link has died', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'dead-links-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const model = loadModel({ stateDirectory: directory, runDirectory: directory });
  model.setDeadLinks({ clear: ['node1'], encrypted: ['node2'], isCutOff: false });
  for (const [id, kind, expected] of [
    ['clear', { driver: 'overlay' }, ['10.1.0.11']],
    ['encrypted', { driver: 'overlay', encrypted: true }, ['10.1.0.10']],
    ['lan', { driver: 'macvlan' }, ['10.1.0.10', '10.1.0.11']],
  ] as const) {
    await model.saveState({ id, ...kind } as NetworkRecord, stateWith(id, [1, 2]));
    assert.deepEqual(asInRules(model.states.get(id)?.balances() ?? [])[0]?.backends, expected);
  }
});
