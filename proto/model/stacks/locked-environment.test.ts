import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DeployInputs } from '../../gen/tallship/v1/DeployInputs.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { replacedValues } from './locked-environment.ts';

function inputsOf(variables: Record<string, string>): DeployInputs {
  return { variables, envFiles: [], blanks: [], fromFiles: [], serviceFiles: [] };
}

function specOf(entry: string, secrets: readonly object[] = []): ServiceSpec {
  return { name: 'db', task: { container: { env: [entry], secrets } } } as unknown as ServiceSpec;
}

const variables = { PASS: 'word' };
const stored = { variables, envFiles: [], lockedVariables: ['PASS'], inputs: inputsOf(variables) };

test('a short word under another name counts only if the deploy stops using the locked variable', () => {
  const change = { before: specOf('PGPASSWORD=word'), after: specOf('PGPASSWORD=dev') };
  assert.deepEqual(replacedValues(stored, change, inputsOf(variables)), []);
  assert.deepEqual(replacedValues(stored, change, inputsOf({})), [{ name: 'PASS', service: 'db', key: 'PGPASSWORD' }]);
});

test('a secret may take the place of a locked value', () => {
  const after = specOf('PASS=secret://pass', [{ source: 'pass', target: 'secret://pass', inEnv: true }]);
  assert.deepEqual(replacedValues(stored, { before: specOf('PASS=word'), after }, inputsOf({})), []);
});

test('a service that still has the value from before `stack env set` can get only the stored value', () => {
  const changed = { ...stored, variables: { PASS: 'new' } };
  const countFor = (entry: string): number =>
    replacedValues(changed, { before: specOf('PASS=word'), after: specOf(entry) }).length;
  assert.deepEqual(['PASS=word', 'PASS=new', 'PASS=dev'].map(countFor), [0, 0, 1]);
});
