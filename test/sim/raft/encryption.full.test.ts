import { test } from 'node:test';
import { crashAtSteps, sweeps } from './encrypted-disk.ts';

for (const sweep of sweeps) {
  test(`a ${sweep.crash} at any other step of a ${sweep.name} loses nothing and leaves no clear copy`, () =>
    crashAtSteps(sweep, 'rest'));
}
