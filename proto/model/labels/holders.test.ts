import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkLabels } from './check.ts';

for (const holder of ['node', 'secret', 'config', 'volume', 'network'] as const) {
  const isWarning = holder !== 'volume' && holder !== 'network';
  test(`a service's label on a ${holder} is ${isWarning ? 'a warning' : 'refused'}`, () => {
    const findings = checkLabels(holder, { 'tallship.keep-scale': 'true' });
    assert.deepEqual(
      findings.map((one) => [one.message, one.isWarning === true]),
      [[`label tallship.keep-scale has no effect on a ${holder}; put it on the service`, isWarning]],
    );
  });
}
