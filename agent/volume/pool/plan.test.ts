import assert from 'node:assert/strict';
import { test } from 'node:test';
import { growthOf } from './plan.ts';

const mebibyte = 1024 ** 2;
const capacity = (total: number, free: number) => ({ total: total * mebibyte, free: free * mebibyte });

for (const [name, pool, host, needed, expected] of [
  ['starts with 1 GiB', [0, 0], [100_000, 50_000], 0, 1024],
  ['starts small on a small disk', [0, 0], [1000, 900], 0, 256],
  ['is not created in less than the minimum', [0, 0], [1000, 250], 0, 0],
  ['stays while half of the headroom is free', [2048, 512], [100_000, 50_000], 0, 0],
  ['regains its headroom', [2048, 496], [100_000, 50_000], 0, 528],
  ['keeps a quarter of its content free', [8192, 0], [100_000, 50_000], 0, 2048],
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
