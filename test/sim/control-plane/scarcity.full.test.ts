import { test } from 'node:test';
import { runScarcity } from './scarcity.ts';

for (let seed = 3; seed <= 40; seed += 1)
  test(`services that ran survive a random life on a full cluster (seed ${seed})`, () => runScarcity(seed));
