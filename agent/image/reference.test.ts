import assert from 'node:assert/strict';
import { test } from 'node:test';
import { locate, nameOf, normalize, parseReference, taggedName } from './reference.ts';

const digest = `sha256:${'a'.repeat(64)}`;

test('takes references apart as users write them', () => {
  const cases: [string, [string, string, string, string]][] = [
    ['web', ['', 'web', '', '']],
    ['shop/web:1.2', ['', 'shop/web', '1.2', '']],
    ['localhost/web', ['localhost', 'web', '', '']],
    ['localhost:5000/a/b/c:v1', ['localhost:5000', 'a/b/c', 'v1', '']],
    ['registry.example/web', ['registry.example', 'web', '', '']],
    [`registry.example:443/a/web:9@${digest}`, ['registry.example:443', 'a/web', '9', digest]],
    ['[fd00::1]:5000/web', ['[fd00::1]:5000', 'web', '', '']],
    ['a__b/c-_d', ['', '', '', '']],
    ['my--app_x.y', ['', 'my--app_x.y', '', '']],
  ];
  for (const [text, [domain, path, tag, sum]] of cases) {
    if (path === '') assert.throws(() => parseReference(text), { code: 'invalid' }, text);
    else assert.deepEqual(parseReference(text), { domain, path, tag, digest: sum }, text);
  }
});

test('rejects invalid references with a reason', () => {
  const bad = [
    '',
    ':tag',
    'Web',
    'a//b',
    'web:',
    'web:-x',
    'web@sha256:12',
    '/web',
    'web/',
    'a..b',
    'x'.repeat(300),
    'a b',
    '../x',
  ];
  for (const text of bad) assert.throws(() => parseReference(text), /invalid reference format/, text);
  assert.throws(() => parseReference('shop/Web'), /must be lowercase/);
});

test('omits the address of the default registry', () => {
  const settings = { defaultRegistry: 'hub.example', defaultNamespace: 'library' };
  const short = (text: string): string => taggedName(normalize(parseReference(text), settings));
  assert.equal(short('hub.example/library/web'), 'web:latest');
  assert.equal(short('hub.example/shop/web:2'), 'shop/web:2');
  assert.equal(short('other.example/web'), 'other.example/web:latest');
  assert.equal(nameOf(normalize(parseReference('hub.example/library/a/b'), settings)), 'library/a/b');
});

test('finds the registry of a reference, and names the setting where there is none', () => {
  const settings = { defaultRegistry: 'hub.example', defaultNamespace: 'library' };
  assert.deepEqual(locate(parseReference('web'), settings), { registry: 'hub.example', repository: 'library/web' });
  assert.deepEqual(locate(parseReference('a/web'), settings), { registry: 'hub.example', repository: 'a/web' });
  assert.deepEqual(locate(parseReference('x.example/web'), {}), { registry: 'x.example', repository: 'web' });
  assert.throws(() => locate(parseReference('web'), {}), /defaultRegistry/);
});
