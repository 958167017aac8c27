/** Generates Compose projects from a seed, for comparison with docker-compose. Some are deliberately invalid. */
import { createHash } from 'node:crypto';

export interface GeneratedProject {
  readonly files: Readonly<Record<string, string>>;
  readonly env: Readonly<Record<string, string>>;
  readonly args?: readonly string[];
  readonly cwd?: string;
}

export class Dice {
  readonly #seed: number;
  #rolls = 0;

  constructor(seed: number) {
    this.#seed = seed;
  }

  below(limit: number): number {
    this.#rolls += 1;
    return createHash('sha256').update(`${this.#seed}:${this.#rolls}`).digest().readUInt32BE() % limit;
  }

  pick(...choices: readonly string[]): string {
    return choices[this.below(choices.length)] ?? '';
  }

  /** Keeps each item with a probability of 1 in `odds`. */
  some<T>(odds: number, items: readonly T[]): T[] {
    return items.filter(() => this.below(odds) === 0);
  }

  repeat(max: number, make: (index: number) => string): string {
    return Array.from({ length: 1 + this.below(max) }, (_, index) => make(index)).join('');
  }
}

const env = { SET: 'shell $X', EMPTY: '' };
const service = 'services:\n  a:\n    image: box\n';

function variable(dice: Dice): string {
  return dice.pick('SET', 'EMPTY', 'UNSET', 'K0', 'K1', 'K2', 'constructor', 'COMPOSE_PROJECT_NAME');
}

function template(dice: Dice, depth = 0): string {
  return dice.repeat(3, () => {
    const name = variable(dice);
    if (dice.below(400) === 0)
      return dice.pick('${', '${}', '${1}', '${SET:1}', '${ SET}', `\${${name}:?no}`, `\${${name}?}`);
    if (depth < 2 && dice.below(4) === 0)
      return `\${${name}${dice.pick('-', ':-', '+', ':+')}${template(dice, depth + 1)}}`;
    return dice.pick(
      `$${name}`,
      `\${${name}}`,
      '$$',
      '$5',
      '$ ',
      '$(x)',
      '{}',
      '{{.N}}',
      ...'{ } a é # = : - ?'.split(' '),
      ' ',
      depth === 0 ? ' #' : 'b',
      '\t',
    );
  });
}

function interpolation(dice: Dice): GeneratedProject {
  const values = dice.repeat(30, (index) => `      V${index}: ${JSON.stringify(template(dice))}\n`);
  return { env, files: { 'compose.yaml': `${service}    environment:\n${values}`, '.env': 'K0=file\nSET=file\n' } };
}

function envFile(dice: Dice): string {
  const escapes = String.raw`\n \t \a \\ \" \' \$x \x41 \0101 \012 \c \u00e9`.split(' ');
  const lines = dice.repeat(10, (index) => {
    if (dice.below(100) === 0) return dice.pick('A B=1\n', 'A/B=1\n', 'A="open\n', 'A # note\n');
    if (dice.below(6) === 0)
      return dice.pick('\n', '  # a="b\n', `${variable(dice)}\n`, 'a.b-c[0]=\n', '1é=x\n', 'SET=file\n');
    const quote = dice.pick('', '"', "'");
    const value = dice.repeat(3, () =>
      dice.pick(template(dice), dice.pick(...escapes), quote === '' ? `a"b'` : '\n', '#'),
    );
    const name = `${dice.pick('', '', ' ', 'export ')}K${index}${dice.pick('=', '=', ' = ', ': ', '=\t')}`;
    return `${name}${quote}${value}${quote}${dice.pick('', '', ' ', ' # note', '#note', '\t# note')}\n`;
  });
  return dice.pick('', '\uFEFF') + lines.replaceAll('\n', dice.pick('\n', '\r\n'));
}

function envFiles(dice: Dice): GeneratedProject {
  const list = dice.repeat(
    3,
    () => `${dice.pick('one', 'two', '{path: raw, format: raw}', '{path: none, required: false}')}, `,
  );
  const own = dice.some(2, ['K0', 'K1=own', 'K7', 'SET', '"V=${K2}"']).join(', ');
  const files = {
    'compose.yaml': `${service}    env_file: [${list}]\n    environment: [${own}]\n    label_file: two\n`,
    '.env': envFile(dice),
    one: envFile(dice),
    two: envFile(dice),
    raw: dice.repeat(5, (index) => dice.pick(` K${index}="${template(dice)}" \r\n`, '# note\n', `${variable(dice)}\n`)),
  };
  return { env, files, args: dice.some(3, ['--env-file=one', '--env-file=two']) };
}

const spellings = [
  'yes',
  'Off',
  'True',
  'FALSE',
  '~',
  '',
  'Null',
  '22:22',
  '!!str 010',
  '!!int "7"',
  '"a\n b"',
  "'it''s\n\nb'",
  '"a"#b',
  'a #b',
  'a\n        "b"',
  '|\n        a\n         b',
  '>-\n        a\n        b\n',
  '|+\n        a\n',
  '"\\x41\\u00e9\\e"',
  '9007199254740993',
  '18446744073709551616',
];

function scalars(dice: Dice): GeneratedProject {
  const number = (): string =>
    dice.pick('1', '0', '-1', '+0', '0x', '0o', '0b', '.5', '0.000') +
    dice.repeat(4, () => dice.pick(...'0 1 7 9 00 123 _ . e e-1 F'.split(' ')));
  const values = dice.repeat(40, (index) => `\n      V${index}: ${dice.pick(number(), dice.pick(...spellings))}`);
  const command = dice.pick(
    '[a, -, -]',
    '[\n"a",\n  b\n]',
    '"a\n    b"',
    '[a,#note\n b,]',
    "\n    - 'a\n    b'\n    - c",
  );
  const text = `${dice.pick('', '\uFEFF', '---\n', '%YAML 1.1\n---\n')}${service}    command: ${command}\n    environment:${values}`;
  return { env, files: { 'compose.yaml': text.replaceAll('\n', dice.pick('\n', '\r\n')) } };
}

/** `%` becomes a unique number: docker-compose drops an overriding list item that equals an earlier one, and the wrong value wins. */
const pairs = ['[A=%, B=%, A=%]', '{A: x%, C: 1.%0}', '[N%, SET]', '{B: %, N%: }', '["D=%${K0-none}"]'];
const serviceKeys: Readonly<Record<string, readonly string[]>> = {
  environment: pairs,
  labels: pairs,
  command: ['a b', '[c, c]', '[]'],
  user: ['one', 'two'],
  ports: ['["80:80", "81"]', '["80:80/tcp", "80:80/udp"]', '[{target: 80, published: "80"}]', '[81, 81]'],
  volumes: ['["./a%:/a", "/b%:/b"]', '["../c%:/a:ro"]', '[{type: bind, source: ./d%, target: /b}]', '[/anonymous]'],
  dns: ['10.0.0.1', '[10.0.0.2, 10.0.0.1]', '[10.0.0.2]'],
  cap_add: ['[KILL, CHOWN]', '[KILL, KILL]'],
  security_opt: ['[no-new-privileges]', '["seccomp=unconfined"]'],
  tmpfs: ['/t', '[/u, /t]'],
  extra_hosts: ['["h:10.0.0.1", "h=::1"]', '{h: 10.0.0.2}', '{i: [10.0.0.3]}'],
  logging: ['{driver: json-file, options: {max-size: 1m}}', '{options: {max-file: "2"}}', '{driver: local}'],
  healthcheck: [
    '{test: [CMD, a], retries: 2}',
    '{test: b}',
    '{test: d, retries: !reset null}',
    '{test: [CMD, c], interval: 5s}',
  ],
  ulimits: ['{nofile: 10}', '{nofile: {soft: 1, hard: 2}}', '{nproc: 5}'],
  depends_on: ['[db]', '{db: {condition: service_healthy, required: false}}'],
  networks: ['[front]', '{front: {aliases: [x]}}', '{front: {aliases: [z, x]}, default: }'],
  secrets: [
    '[{source: s, uid: "%"}]',
    '[{source: s, target: /run/secrets/s, uid: "%", mode: 0440}]',
    '[{source: s, target: other}]',
  ],
  build: ['./app', '{context: ., args: [A=1, SET]}', '{context: app, args: {B: 2}}'],
  env_file: ['vars', '[vars, .env]'],
  deploy: ['{replicas: 2, labels: [a=%]}', '{labels: {a: %}, placement: {constraints: [node.role==worker]}}'],
};

function body(dice: Dice): string {
  const lines = dice.some(3, Object.entries(serviceKeys)).map(([key, values]) => {
    const value = dice.pick(...values).replaceAll('%', () => String(dice.below(1e6)));
    const tag = dice.below(6) === 0 && !value.includes('!') ? dice.pick('!reset ', '!override ') : '';
    return `    ${key}: ${tag}${value}\n`;
  });
  return `    image: box\n${lines.join('')}`;
}

function merging(dice: Dice): GeneratedProject {
  const inherit = (): string =>
    dice.pick('', '    <<: *shared\n', '    extends: base\n', '    extends: {file: lib/base.yaml, service: b}\n');
  const document = (): string =>
    `x-${dice.below(1e9)}: &shared\n${body(dice)}services:\n  base:\n${body(dice)}  a:\n${inherit()}${body(dice)}`;
  const included = (): string => `services:\n  ${dice.pick('a', 'extra')}:\n${body(dice)}`;
  const includes = dice.some(3, [
    'lib/one.yaml',
    '{path: [lib/two.yaml, lib/one.yaml], env_file: vars}',
    '{path: lib/two.yaml, project_directory: .}',
  ]);
  const files = {
    'compose.yaml': `include: [${includes.join(', ')}]\n${document()}  db: {image: box}\nnetworks: {front: }\nsecrets: {s: {file: vars}}\n`,
    'compose.override.yaml': dice.pick('# empty\n', document(), `${document()}---\n${document()}`),
    'lib/base.yaml': `services:\n  b:\n    extends: c\n${body(dice)}  c:\n${body(dice)}`,
    'lib/one.yaml': included(),
    'lib/two.yaml': included(),
    'lib/.env': 'K0=lib\n',
    'lib/vars': 'LIB=1\n',
    '.env': '',
    vars: 'TOP=1\n',
  };
  return { env, files };
}

function discovery(dice: Dice): GeneratedProject {
  const names = ['compose', 'docker-compose'].flatMap((base) =>
    ['yml', 'yaml', 'override.yml', 'override.yaml'].map((end) => `${base}.${end}`),
  );
  const paths = [
    'docker-compose.yaml',
    'x.yaml',
    'My.App/x.yaml',
    'lib/y.yaml',
    'My.App/lib/y.yaml',
    ...dice.some(3, names),
    ...dice.some(8, names).map((name) => `My.App/${name}`),
  ];
  const settings = (odds: number, source: string): [string, string][] =>
    dice.some<[string, string]>(odds, [
      ['COMPOSE_FILE', dice.pick('x.yaml', 'lib/y.yaml:x.yaml')],
      ['COMPOSE_PROJECT_NAME', dice.below(10) === 0 ? 'Not Valid' : dice.pick(source, '')],
      ['COMPOSE_PROFILES', dice.pick('p', 'q, p', '*', '')],
      ['K0', source],
      ['K1', source],
    ]);
  const files: Record<string, string> = {};
  for (const [index, path] of paths.entries()) {
    files[path] = `${dice.pick('', '', `name: N.${index}\n`, 'name: n${K0}\n')}services:
  s${index}: {image: box, volumes: ["./d:/d"], environment: {V: "$K0 $K1 $COMPOSE_PROJECT_NAME"}}
  p${index}: {image: box, profiles: [${dice.pick('p', 'q', 'p, q', '""')}]}\n`;
  }
  for (const [index, path] of ['.env', 'My.App/.env', 'lib/.env', 'vars', 'My.App/vars'].entries()) {
    files[path] = settings(3, `file${index}`)
      .map((pair) => `${pair.join('=')}\n`)
      .join('');
  }
  const switches = dice.some<[string, string]>(8, [
    ['COMPOSE_ENV_FILES', '.env,vars'],
    ['COMPOSE_DISABLE_ENV_FILE', '1'],
    ['COMPOSE_PATH_SEPARATOR', ';'],
  ]);
  const args = dice.some(6, [
    '--file=lib/y.yaml',
    '--file=x.yaml',
    '--env-file=vars',
    '--profile=q',
    '--project-directory=lib',
  ]);
  return {
    files,
    args,
    env: Object.fromEntries([...settings(6, 'shell'), ...switches]),
    cwd: dice.pick('.', 'My.App'),
  };
}

export const generators: Readonly<Record<string, (dice: Dice) => GeneratedProject>> = {
  interpolation,
  'env files': envFiles,
  scalars,
  merging,
  discovery,
};
