import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { ServiceSpecInput } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import { loadCompose, type ComposeRequest, type ComposeResult } from './load.ts';
import { formatPosition } from './tree.ts';
import { bad, good } from '../values/parsed.ts';

/** Loads files from memory: the first is the Compose file, the others lie beside it. */
function load(files: Readonly<Record<string, string>> | string, more: Partial<ComposeRequest> = {}): ComposeResult {
  const all = typeof files === 'string' ? { 'c.yaml': files } : files;
  return loadCompose({
    paths: [Object.keys(all)[0] ?? ''],
    directory: '/project',
    stack: 's',
    profiles: [],
    variables: {},
    home: '/home/me',
    digest: (data) => String(data.length),
    read: (path) => {
      const text = all[path] ?? all[path.replace('/project/', '')];
      return text === undefined
        ? { ...bad('there is no such file'), isMissing: true }
        : good(new TextEncoder().encode(text));
    },
    ...more,
  });
}

function serviceOf(result: ComposeResult, name = 's_web'): ServiceSpecInput {
  assert.ok(result.ok, result.ok ? '' : problemsOf(result).join('\n'));
  const service = result.project.services.find(({ spec }) => spec.name === name);
  assert.ok(service, `no ${name}`);
  return service.spec;
}

function problemsOf(result: ComposeResult): string[] {
  return result.ok ? [] : result.problems.map(({ at, message }) => `${formatPosition(at)}: ${message}`);
}

describe('malformed Compose files are refused where they are wrong', () => {
  const cases: readonly (readonly [what: string, text: string, ...problems: string[]])[] = [
    ['broken YAML', 'services:\n  web: {image: a\n', 'c.yaml:3:1: invalid YAML: flow map must end with a }'],
    [
      'a key written twice',
      'services:\n  web: {image: a}\n  web: {image: b}\n',
      "c.yaml:3:3: the key 'web' is already defined on line 2",
    ],
    ['a list in place of a table', 'services:\n  - web\n', 'c.yaml:1:1: services: must be a mapping'],
    [
      'a misspelt key',
      'services:\n  web:\n    image: a\n    prots: ["80"]\n',
      "c.yaml:4:5: services.web: unknown key 'prots'; did you mean 'ports'?",
    ],
    [
      'a wrong type deep inside',
      'services:\n  web:\n    image: a\n    deploy:\n      update_config: {parallelism: [1]}\n',
      'c.yaml:5:23: services.web.deploy.update_config.parallelism: must be an integer or a string',
    ],
    [
      'a port that is none',
      'services:\n  web:\n    image: a\n    ports:\n      - "80:8o"\n',
      "c.yaml:5:9: services.web.ports: invalid port '80:8o': use 8080:80 or 8080:80/udp ('8o' is not a port from 1 to 65535)",
    ],
    [
      'a network that is not there',
      'services:\n  web:\n    image: a\n    networks: [back]\n',
      "c.yaml:4:16: services.web.networks: undefined network 'back'",
    ],
    [
      'a volume that is not there',
      'services:\n  web:\n    image: a\n    volumes: ["data:/data"]\n',
      "c.yaml:4:15: undefined volume 'data': declare it under volumes, or use ./data for a directory",
    ],
    [
      'a file that is not there',
      'services:\n  web: {image: a, configs: [x]}\nconfigs:\n  x:\n    file: ./x.conf\n',
      'c.yaml:5:5: configs.x.file: cannot read /project/x.conf: there is no such file',
    ],
    [
      'a variable that must be set',
      'services:\n  web:\n    image: "a:${TAG:?name the version}"\n',
      'c.yaml:3:15: the variable TAG must be set: name the version; set it in the shell or in .env',
    ],
    [
      'a broken variable',
      'services:\n  web:\n    image: a${b\n',
      'c.yaml:3:13: invalid interpolation: write ${NAME}, or $$ for a literal dollar sign',
    ],
    [
      'services that wait for each other',
      'services:\n  a: {image: a, depends_on: [b]}\n  b: {image: a, depends_on: [a]}\n',
      'c.yaml:1:1: services: dependency cycle detected',
    ],
    [
      'a service that extends itself',
      'services:\n  a:\n    extends: a\n    image: x\n',
      'c.yaml:3:5: services.a.extends: circular reference',
    ],
    [
      'a duration without a unit',
      'services:\n  web: {image: a, stop_grace_period: "10"}\n',
      "c.yaml:2:38: services.web.stop_grace_period: invalid duration '10': use a value such as 30s, 1m30s or 500ms",
    ],
    ['nothing at all', '', 'c.yaml:1:1: the Compose file is empty'],
    [
      'several mistakes at once',
      'services:\n  web:\n    container_name: one\n    privileged: maybe\n',
      'c.yaml:2:3: services.web.image: image or build is required',
      "c.yaml:4:17: services.web.privileged: 'maybe' is neither true nor false",
    ],
  ];
  for (const [what, text, ...problems] of cases) it(what, () => assert.deepEqual(problemsOf(load(text)), problems));
});

describe('Compose files become specs', () => {
  it('reads short and long forms alike', () => {
    const short = `
services:
  web:
    image: a
    command: run --name "two words"
    environment: [A=1, B]
    ports: ["8080:80/udp"]
    volumes: ["data:/data:ro"]
    networks: [front]
    secrets: [key]
volumes: {data: }
networks: {front: }
secrets: {key: {external: true}}
`;
    const long = `
services:
  web:
    image: a
    command: [run, --name, two words]
    environment: {A: 1, B: }
    ports: [{target: 80, published: "8080", protocol: udp}]
    volumes: [{type: volume, source: data, target: /data, read_only: true}]
    networks: {front: {aliases: [web]}}
    secrets: [{source: key, target: key}]
volumes: {data: {}}
networks: {front: {}}
secrets: {key: {external: {name: key}}}
`;
    const variables = { B: 'from outside' };
    const [one, other] = [short, long].map((text) => serviceOf(load(text, { variables })));
    assert.deepEqual(one?.task?.container?.env, ['A=1', 'B=from outside']);
    assert.deepEqual(one?.task?.container?.args, ['run', '--name', 'two words']);
    assert.deepEqual(one?.ports, other?.ports);
    assert.deepEqual(one?.task?.networks?.[0]?.aliases, other?.task?.networks?.[0]?.aliases);
    assert.equal(one?.task?.container?.mounts?.[0]?.source, 's_data');
    assert.equal(other?.task?.container?.mounts?.[0]?.readOnly, true);
    assert.equal(one?.task?.container?.secrets?.[0]?.source, other?.task?.container?.secrets?.[0]?.source);
  });

  it('fills variables in, with all their modifiers', () => {
    const variables = { SET: 'x', EMPTY: '' };
    const image = (text: string): unknown =>
      serviceOf(load(`services: {web: {image: "a${text}"}}`, { variables })).task?.container?.image;
    const cases = {
      '-$SET': 'a-x',
      '-${SET}y': 'a-xy',
      '-${EMPTY:-d}': 'a-d',
      '-${EMPTY-d}': 'a-',
      '-${NONE-d}': 'a-d',
      '-${NONE:-${SET}}': 'a-x',
      '-${SET:+yes}': 'a-yes',
      '-${EMPTY+yes}': 'a-yes',
      '-${EMPTY:+yes}': 'a-',
      '-$$SET': 'a-$SET',
    };
    for (const [text, expected] of Object.entries(cases)) assert.equal(image(text), expected, text);
  });

  it('warns of variables that are not set', () => {
    const result = load('services: {web: {image: "a$TAG"}}');
    assert.ok(result.ok);
    assert.deepEqual(
      result.warnings.map(({ at, message }) => `${formatPosition(at)}: ${message}`),
      ['c.yaml:1:27: the variable TAG is not set; using an empty string; set it in the shell or in .env'],
    );
  });

  it('lays files over each other', () => {
    const base = `
services:
  web:
    image: a
    command: [one]
    environment: [A=1, B=2]
    ports: ["80:80", "81:81"]
    volumes: ["/old:/data", "/keep:/keep"]
    labels: {x: "1"}
  gone: {image: b}
`;
    const over = `
services:
  web:
    command: [two]
    environment: {B: 3}
    ports: !override ["90:90"]
    volumes: ["/new:/data"]
    labels: !reset {}
  gone: !reset null
`;
    const result = load({ 'c.yaml': base, 'over.yaml': over }, { paths: ['c.yaml', 'over.yaml'] });
    const { task, ports } = serviceOf(result);
    assert.deepEqual(task?.container?.args, ['two']);
    assert.deepEqual(task?.container?.env, ['A=1', 'B=3']);
    assert.deepEqual(
      ports?.map(({ publishedPort }) => publishedPort),
      [90],
    );
    assert.deepEqual(
      task?.container?.mounts?.map(({ source }) => source),
      ['/keep', '/new'],
    );
    assert.deepEqual(Object.keys(task?.container?.labels ?? {}), ['com.docker.stack.namespace']);
    assert.ok(result.ok && result.project.services.length === 1);
  });

  it('takes in anchors, included files and extended services, with paths relative to where they are written', () => {
    const files = {
      'c.yaml': `
x-env: &env {A: "1"}
include: [other/more.yaml]
services:
  web:
    extends: {file: other/base.yaml, service: base}
    environment: {<<: *env, B: "2"}
`,
      'other/more.yaml': 'services: {db: {image: db, volumes: ["./d:/d"]}}',
      'other/base.yaml': 'services: {base: {image: base, env_file: base.env, volumes: ["./w:/w"]}}',
      'other/base.env': 'C="3 4" # a comment\nexport D=$C\n',
    };
    const result = load(files);
    const { container } = serviceOf(result).task ?? {};
    assert.deepEqual([container?.image, container?.mounts?.[0]?.source], ['base', '/project/other/w']);
    assert.deepEqual(container?.env, ['C=3 4', 'D=3 4', 'A=1', 'B=2']);
    assert.equal(serviceOf(result, 's_db').task?.container?.mounts?.[0]?.source, '/project/other/d');
  });

  it('leaves services out whose profile is not wanted', () => {
    const text = 'services: {web: {image: a}, debug: {image: b, profiles: [dev]}}';
    const count = (profiles: string[]): number => {
      const result = load(text, { profiles });
      return result.ok ? result.project.services.length : 0;
    };
    assert.deepEqual([count([]), count(['dev']), count(['*'])], [1, 2, 2]);
  });

  it('names data by its content, so that new data is a change', () => {
    const text = 'services: {web: {image: a, configs: [x]}}\nconfigs: {x: {content: "${V}"}}';
    const name = (V: string): unknown =>
      serviceOf(load(text, { variables: { V } })).task?.container?.configs?.[0]?.source;
    assert.deepEqual([name('a'), name('abc')], ['s_x-1', 's_x-3']);
  });

  it('makes only networks that are used, and the default one', () => {
    const result = load('services: {web: {image: a}}\nnetworks: {unused: {}}');
    assert.ok(result.ok);
    assert.deepEqual(
      result.project.networks.map(({ name, driver }) => [name, driver]),
      [['s_default', 'overlay']],
    );
  });

  it('lets a job end that others wait for', () => {
    const text = `services:
  migrate: {image: a}
  web: {image: b, depends_on: {migrate: {condition: service_completed_successfully}}}`;
    assert.equal(serviceOf(load(text), 's_migrate').task?.restart?.condition, 'RESTART_NONE');
  });
});
