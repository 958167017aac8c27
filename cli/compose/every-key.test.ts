import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { parse } from 'yaml';
import { schemaKeys } from '../schema/validate.ts';
import { unsupportedKeys } from './convert/support.ts';
import { loadText } from './convert/testing/load-text.ts';

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');

function without(value: unknown, path: readonly string[]): unknown {
  if (Array.isArray(value)) return value.map((item) => without(item, path));
  if (typeof value !== 'object' || value === null) return value;
  const [first, ...rest] = path;
  const entries = Object.entries(value).flatMap(([key, child]: [string, unknown]) => {
    if (first !== '*' && first !== key) return [[key, child]];
    return rest.length === 0 ? [] : [[key, without(child, rest)]];
  });
  return Object.fromEntries(entries);
}

test('every schema key changes the result, or is listed as warned or refused', () => {
  const file: unknown = parse(read('convert/testing/every-key.yaml'));
  const whole = loadText(JSON.stringify(file));
  assert.ok(whole.ok, JSON.stringify(whole));
  const testedElsewhere = /^(include|name|version|services\.\*\.(build|env_file\.|extends\.))/;
  const keys = schemaKeys.filter(
    (key) =>
      !testedElsewhere.test(key) && !Object.keys(unsupportedKeys).some((other) => `${key}.`.startsWith(`${other}.`)),
  );
  assert.ok(keys.length > 200, `only ${keys.length} keys`);
  const inert = keys.filter((key) => {
    const result = loadText(JSON.stringify(without(file, key.split('.'))));
    return result.ok && isDeepStrictEqual(result.project, whole.project);
  });
  // For these, the default is the only value that can be honoured.
  assert.deepEqual(inert, ['networks.*.enable_ipv4', 'networks.*.ipam.driver', 'services.*.gpus.capabilities']);
});
