import assert from 'node:assert/strict';
import { test } from 'node:test';
import { holdWriters } from './hold-writers.ts';
import { checkPeriodMsOf, growthOf } from './plan.ts';

const mebibyte = 1024 ** 2;
const capacity = (total: number, free: number) => ({ total: total * mebibyte, free: free * mebibyte });

for (const [name, pool, host, needed, expected] of [
  ['starts with 3 GiB', [0, 0], [100_000, 50_000], 0, 3072],
  ['starts with a tenth of a 10 GiB disk', [0, 0], [10_240, 4000], 0, 1024],
  ['starts with what a 10 GiB disk can spare', [0, 0], [10_240, 400], 0, 400],
  ['starts small on a small disk', [0, 0], [1000, 900], 0, 256],
  ['is not created in less than the minimum', [0, 0], [1000, 250], 0, 0],
  ['stays while three quarters of the headroom are free', [4096, 2304], [100_000, 50_000], 0, 0],
  ['regains its headroom', [4096, 2288], [100_000, 50_000], 0, 784],
  ['keeps a quarter of its content free', [16_384, 0], [100_000, 50_000], 0, 4096],
  ['keeps at most 16 GiB free', [500_000, 0], [2_000_000, 1_000_000], 0, 16_384],
  ['takes only what the host can spare', [2048, 0], [100_000, 100], 0, 96],
  ['takes nothing from a host below its reserve', [2048, 0], [100_000, -100], 0, 0],
  ['does not grow for a copy that cannot fit', [2048, 1024], [100_000, 1000], 5000, 0],
] as const) {
  test(`the pool ${name}`, () => {
    assert.equal(
      growthOf(capacity(pool[0], pool[1]), capacity(host[0], host[1]), needed * mebibyte) / mebibyte,
      expected,
    );
  });
}

test('a pool with less headroom is checked more often', () => {
  const periodsMs = [1000, 10_240, 100_000].map((total) => checkPeriodMsOf(capacity(4096, 1024), capacity(total, 0)));
  assert.deepEqual(periodsMs, [20, 64, 192]);
});

test('only running containers that can write to the pool are held', () => {
  const containers = [
    ['writer', 'running', 'pooled', false],
    ['reader', 'running', 'pooled', true],
    ['outside', 'running', 'plain', false],
    ['ended', 'exited', 'pooled', false],
  ] as const;
  const frozen: string[] = [];
  const runtime = {
    list: () =>
      containers.map(([id, status, name, readOnly]) => ({ id, status, mounts: [{ type: 'volume', name, readOnly }] })),
    whileFrozen: async (ids: string[]) => void frozen.push(...ids),
  };
  holdWriters({ runtime, volumes: { isPooled: (name) => name === 'pooled' }, log: console }, Promise.resolve());
  assert.deepEqual(frozen, ['writer']);
});
