import { describe, it } from 'node:test';
import { expectInvariants } from './crash-sweep.ts';
import { scenarios } from './scenarios.ts';

describe('an agent that is killed or loses power at the points outside the sample', () => {
  for (const [name, scenario] of Object.entries(scenarios))
    it(`keeps every invariant while ${name}`, (t) => expectInvariants(t, scenario, 'rest'));
});
