import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';

const promtool = findProgram('promtool');
const skip = skipUnless(promtool, 'promtool is not installed');

for (const command of ['check rules --lint-fatal alerts.yaml', 'test rules alerts.test.yaml']) {
  test(`promtool ${command}`, { skip }, () => {
    const result = spawnSync(promtool ?? '', command.split(' '), { cwd: import.meta.dirname, encoding: 'utf8' });
    assert.equal(result.status, 0, result.stdout + result.stderr);
  });
}

test('every alert has a test case', () => {
  const alertsIn = (file: string): Set<string> =>
    new Set(readFileSync(join(import.meta.dirname, file), 'utf8').match(/\bTallship\w+/g));
  assert.deepEqual(alertsIn('alerts.test.yaml'), alertsIn('alerts.yaml'));
});
