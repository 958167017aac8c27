import { describe, it } from 'node:test';
import { runChaos } from './chaos.ts';

describe('the control plane in a random life', () => {
  for (const seed of [23, 42]) {
    it(`breaks no rule and is as asked at the end (seed ${seed})`, () => runChaos(seed));
  }
});
