import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import { currentPrograms } from '../e2e/bundles.ts';
import { differencesOf, entries } from './transcript/compare.ts';
import { play } from './transcript/play.ts';
import type { Result } from './transcript/recording.ts';
import { scripts } from './transcript/script.ts';

describe('the commands that were recorded on each release', () => {
  let results: ReadonlyMap<string, readonly Result[]>;
  // This hook runs every script, so on a busy machine it needs more than the limit for one test.
  before(
    async () => {
      results = await play(await currentPrograms(), scripts);
    },
    { timeout: 840_000 },
  );

  for (const script of scripts) {
    it(`${script} differs only as differences.yaml says`, () => {
      const found = differencesOf(script, results.get(script) ?? []);
      const listed = entries
        .flatMap(({ differences }) => differences)
        .filter((line) => line.startsWith(`${script} | `));
      const problems = [
        ...found.filter((line) => !listed.includes(line)).map((line) => `not listed: ${line}`),
        ...listed.filter((line) => !found.includes(line)).map((line) => `stale: ${line}`),
      ];
      assert.ok(problems.length === 0, `see test/compat/transcript/README.md\n${problems.join('\n')}`);
    });
  }
});
