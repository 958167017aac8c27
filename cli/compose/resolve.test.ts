import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { LoadContext, type LoadResult } from './context.ts';
import { renderProject } from './render.ts';
import { resolveProject, type ResolvedProject } from './resolve.ts';
import { findProject, type Invocation } from './settings.ts';
import { childOf, dataOf, formatPosition, type Tree } from './tree.ts';
import { bad, good } from '../values/parsed.ts';

type Files = string | Readonly<Record<string, string | Uint8Array>>;
type Result = LoadResult<ResolvedProject>;

/** Loads a project in /app from memory. A string is its compose.yaml. */
function resolve(input: Files, more: Partial<Invocation> = {}): Result {
  const files = typeof input === 'string' ? { 'compose.yaml': input } : input;
  const find = (path: string): string | Uint8Array | undefined => files[path.replace('/app/', '')];
  const context = new LoadContext((path) => {
    const content = find(path);
    return content === undefined ? { ...bad('no such file'), isMissing: true } : good(Buffer.from(content));
  });
  const invocation: Invocation = {
    files: [],
    envFiles: [],
    profiles: [],
    projectDirectory: undefined,
    stack: undefined,
    env: {},
    cwd: '/app',
    home: '/home',
    exists: (path) => find(path) !== undefined,
    ...more,
  };
  return context.run(() => resolveProject(findProject(invocation, context), context));
}

function messages(result: Result): string {
  return (result.ok ? result.warnings : result.problems)
    .map(({ at, message }) => `${formatPosition(at)}: ${message}`)
    .join('\n');
}

function valueAt(result: Result, path: string): unknown {
  assert.ok(result.ok, messages(result));
  const tree = path.split('.').reduce<Tree | undefined>(childOf, result.file);
  return tree?.kind === 'scalar' ? tree.text : tree && dataOf(tree);
}

function lines(count: number, line: (index: number) => string): string {
  return Array.from({ length: count }, (_, index) => `${line(index)}\n`).join('');
}

const service = 'services:\n  a:\n    image: box\n';

describe('values', () => {
  const envLines = {
    'V=#abc': '#abc',
    'V=a#b #c': 'a#b',
    'export V: a': 'a',
    "V='$a\\'b'": "$a'b",
    'V="a\\n\\$b\nc"': 'a\n$b\nc',
    'A=1\r\nV=${A}$': '1$',
  };
  for (const [text, expected] of Object.entries(envLines)) {
    it(`reads the env file ${JSON.stringify(text)}`, () => {
      for (const vars of [text, Buffer.from(`\uFEFF${text}`, 'utf16le')]) {
        assert.equal(
          valueAt(resolve({ 'compose.yaml': `${service}    env_file: vars`, vars }), 'services.a.environment.V'),
          expected,
        );
      }
    });
  }

  const scalars = {
    '^a+$': '^a+$',
    $5: '$5',
    '${toString-x}': 'x',
    '${A:-{"a":1}}': '{"a":1}',
    $COMPOSE_PROJECT_NAME: 'app',
    '010': '8',
    True: 'true',
    no: 'no',
    '2024-01-02': '2024-01-02',
    '"a\nb"': 'a b',
    '9007199254740993': '9007199254740993',
  };
  for (const [text, expected] of Object.entries(scalars)) {
    it(`reads the scalar ${JSON.stringify(text)}`, () => {
      assert.equal(valueAt(resolve(`${service}    labels:\n      V: ${text}`), 'services.a.labels.V'), expected);
    });
  }

  it('warns when YAML changes the spelling of a number', () => {
    assert.match(
      messages(resolve(`${service}    environment: {V: 1.10}`)),
      /:4:22: 1.10 is a YAML number and becomes 1.1;/,
    );
  });

  it('accepts bare dashes and any indentation in brackets', () => {
    assert.deepEqual(valueAt(resolve(`${service}    command: [\na, -, -]`), 'services.a.command'), ['a', '-', '-']);
  });
});

describe('projects', () => {
  it('merges documents, and validates only the result', () => {
    const result = resolve(
      `${service}    environment: [A=1, B=2]\n---\nservices: {a: {image: , environment: {A: !reset null}}}\n---\n`,
    );
    assert.deepEqual(valueAt(result, 'services.a'), { image: 'box', environment: { B: '2' } });
  });

  it("applies an anchor's tag to a key that the service sets again", () => {
    const override = 'x-a: &a {dns: !reset []}\nservices: {a: {<<: *a, dns: [new]}}';
    assert.deepEqual(valueAt(resolve(`${service}    dns: [old]\n---\n${override}`), 'services.a.dns'), ['new']);
  });

  it('takes files, name and profiles from .env', () => {
    const result = resolve({
      '.env': 'COMPOSE_FILE=a.yaml:b.yaml\nCOMPOSE_PROJECT_NAME=shop\nCOMPOSE_PROFILES=on',
      'a.yaml': `${service}    profiles: [on]`,
      'b.yaml': 'services: {b: {profiles: [off], env_file: absent, secrets: [s]}}\nsecrets: {s: {file: absent}}',
    });
    assert.deepEqual(valueAt(result, 'secrets'), {});
    assert.deepEqual(result.ok && result.inactiveServices, ['b']);
  });

  it('finds the file and its override in a parent directory', () => {
    const files = {
      'compose.yaml': service,
      'docker-compose.override.yml': 'services: {a: {user: $U}}',
      '.env': 'U=me',
    };
    assert.equal(valueAt(resolve(files, { cwd: '/app/src/deep' }), 'services.a.user'), 'me');
  });

  it("gives an included project's secrets its variables, and does not take its name", () => {
    const result = resolve({
      'compose.yaml': 'include: [db/c.yaml]',
      'db/c.yaml': `${service}name: db\nsecrets: {s: {environment: P}}`,
      'db/.env': 'P=word',
    });
    assert.deepEqual(result.ok && [result.stack, result.variables['P']], ['app', 'word']);
  });

  it('prints a project that loads to the same values', () => {
    const values = JSON.stringify(['$$x', 'a: b', 'a:', '', '1_0', 'null', '#', 'a\n b', '\u0085', '- a', '${U-}*a']);
    const result = resolve(`${service}    command: ${values}`);
    assert.ok(result.ok);
    assert.deepEqual(
      valueAt(resolve(renderProject(result.file, '/app', true)), 'services'),
      valueAt(result, 'services'),
    );
  });
});

describe('refusals name the file and the line', () => {
  const cases: readonly (readonly [string, Files, RegExp])[] = [
    ['a large file', `#${'x'.repeat(2 ** 22)}`, /limit of 4 MiB/],
    ['too many items', `x-a: [${'a,'.repeat(200_001)}]`, /limit of 200000 keys/],
    ['too many lines', '\n'.repeat(500_001), /limit of 500000 lines/],
    ['values without separators', `x-a: [${'"" '.repeat(20_000)}]`, /invalid YAML/],
    ['invalid escapes', 'x-a: [["\\q\\w"]]', /:1:9: invalid YAML: invalid escape sequence .q$/],
    ['deep brackets', `x-a: ${'['.repeat(50_000)}`, /YAML nesting/],
    ['deep aliases', `x-0: &a a\n${lines(200, (n) => `x-a${n}: &a${n} [*a${n === 0 ? '' : n - 1}]`)}`, /YAML nesting/],
    [
      'aliases that multiply',
      `x-0: &a0 a\n${lines(40, (n) => `x-${n + 1}: &a${n + 1} [*a${n}, *a${n}]`)}`,
      /1000000 values/,
    ],
    ['a recursive alias', 'x-a: &a [*a]', /contains itself/],
    ['deep defaults', `x-a: ${'${A-'.repeat(5000)}${'}'.repeat(5000)}`, /variable nesting/],
    ['variables that multiply', { 'compose.yaml': service, '.env': `A=a\n${'A=$A$A\n'.repeat(60)}` }, /32 MiB of text/],
    ['too many documents', '---\n'.repeat(3000), /2000 YAML documents/],
    ['a long extends chain', `services:\n${lines(200, (n) => `  s${n}: {extends: s${n + 1}}`)}`, /extends nesting/],
    ['an include cycle', 'include: [compose.yaml, compose.yaml]', /circular reference/],
    [
      'an extends cycle through a file',
      `${service}    extends: {file: compose.yaml, service: a}`,
      /circular reference/,
    ],
    ['a remote include', 'include: ["oci://registry.invalid/app"]', /remote Compose files/],
    ['an open quote', { 'compose.yaml': service, '.env': 'A="secret' }, /A has no closing quote$/],
    ['too many errors', lines(500, (n) => `key${n}: a`), /too many errors/],
  ];
  for (const [name, files, expected] of cases) {
    it(name, () => {
      const result = resolve(files);
      assert.equal(result.ok, false);
      assert.match(messages(result), /^[\w/.]+:\d+:\d+: /);
      assert.match(messages(result), expected);
    });
  }
});
