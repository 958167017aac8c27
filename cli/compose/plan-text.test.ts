import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import protobuf from 'protobufjs';
import { composeKeyOf } from '../../proto/model/stacks/compose-keys.ts';
import { hideValues } from '../../proto/model/stacks/hidden-values.ts';
import { listChanges, planLines } from '../../proto/model/stacks/stack-changes.ts';
import { planStack, type StackPlan, type StackSpecs } from '../../proto/model/stacks/stack-plan.ts';
import { specsOf } from '../commands/stack/deploy/changes.ts';
import { schemaKeys } from '../schema/validate.ts';
import { loadText } from './convert/testing/load-text.ts';

function specsFor(service: object, sections: object): StackSpecs {
  const result = loadText(JSON.stringify({ services: { web: { image: 'web:1', ...service } }, ...sections }));
  assert.ok(result.ok, JSON.stringify(result));
  return specsOf(result.project);
}

function planOf(before: object, after: object, sections: readonly [object, object] = [{}, {}]): StackPlan {
  const { services, networks } = specsFor(before, sections[0]);
  const stored = <Spec>(specs: readonly Spec[]) => specs.map((spec) => ({ id: 'id', version: 1, spec }));
  return planStack(specsFor(after, sections[1]), {
    services: stored(services),
    networks: stored(networks),
    secrets: [],
    configs: [],
  });
}

function linesOf(plan: StackPlan, showsValues = false): string[] {
  return planLines(plan, false, showsValues).flatMap((line) => (line.startsWith('      ') ? line.trim() : []));
}

test('a plan and its JSON name only the ports that change, whatever their neighbours are', () => {
  const common = 'protocol=TCP targetPort=81';
  const cases: [before: string[], after: string[], line: string, inJson: string][] = [
    [['80:80'], ['80:80', '81:81'], '+ 81:81', `+ ${common} publishedPort=81 mode=INGRESS`],
    [['80-82:80-82'], ['80:80', '82:82'], '- 81:81', `- ${common} publishedPort=81 mode=INGRESS`],
    [['80-82:80-82'], ['80-82:80-82', '81'], '+ 81', `+ ${common} mode=INGRESS`],
  ];
  for (const [before, after, line, inJson] of cases) {
    const plan = planOf({ ports: before }, { ports: after });
    assert.deepEqual(linesOf(plan), [`ports: ${line}`]);
    assert.deepEqual(listChanges(plan, false)[0]?.differences, [`ports: ${inJson}`]);
  }
});

test('a plan shows a changed range as one line, and its JSON lists each port', () => {
  const plan = planOf({ ports: ['5000-5999:6000-6999/udp'] }, { ports: ['5002-6002:6002-7002/udp'] });
  assert.deepEqual(linesOf(plan), ['ports: - 5000-5001:6000-6001/udp', 'ports: + 6000-6002:7000-7002/udp']);
  const lineOf = (sign: string, port: number): string =>
    `ports: ${sign} protocol=UDP targetPort=${port + 1000} publishedPort=${port} mode=INGRESS`;
  assert.deepEqual(listChanges(plan, false)[0]?.differences, [
    ...[5000, 5001].map((port) => lineOf('-', port)),
    ...[6000, 6001, 6002].map((port) => lineOf('+', port)),
  ]);
});

test("a plan uses the file's keys, units and syntax", () => {
  const cases: [object, object, ...string[]][] = [
    [{}, { image: 'web:2' }, 'image: web:1 -> web:2'],
    [
      { environment: { TITLE: 'a', B: '' } },
      { environment: { TITLE: 'b' } },
      'environment.TITLE: a -> b',
      'environment.B: (empty) -> (none)',
    ],
    [{ ports: ['8080:80'] }, { ports: ['127.0.0.1:53:53/udp'] }, 'ports: - 8080:80', 'ports: + 127.0.0.1:53:53/udp'],
    [
      { mem_limit: '512m' },
      { mem_limit: '1g', cpus: 0.5 },
      'deploy.resources.limits.cpus: (none) -> 0.5',
      'deploy.resources.limits.memory: 512m -> 1g',
    ],
    [{ healthcheck: { interval: '10s' } }, { healthcheck: { interval: '5s' } }, 'healthcheck.interval: 10s -> 5s'],
    [{}, { healthcheck: { test: 'true' } }, 'healthcheck.test: (none) -> ["CMD-SHELL","true"]'],
    [{}, { stop_grace_period: '0s' }, 'stop_grace_period: (none) -> 0s'],
    [{}, { scale: 0 }, 'deploy.replicas: 1 -> 0'],
    [{}, { restart: 'on-failure' }, 'deploy.restart_policy.condition: any -> on-failure'],
    [
      { command: 'a b' },
      { command: 'b a', entrypoint: [] },
      'command: ["a","b"] -> ["b","a"]',
      'entrypoint: (none) -> []',
    ],
    [{ volumes: ['/a:/b'] }, { volumes: ['/a:/b:ro'] }, 'volumes: - /a:/b', 'volumes: + /a:/b:ro'],
    [{ tmpfs: '/t:size=1m' }, { tmpfs: '/t:size=2m' }, 'volumes[/t (type: tmpfs)].tmpfs.size: 1m -> 2m'],
    [{ dns: ['192.0.2.1', '192.0.2.2'] }, { dns: ['192.0.2.2', '192.0.2.1'] }, 'dns: reordered'],
    [{}, { pre_start: [{ command: 'a' }] }, 'pre_start[0].command: (none) -> ["a"]'],
    [{ pre_start: [{ command: 'a' }] }, { pre_start: [{ command: 'a' }], scale: 2 }, 'deploy.replicas: 1 -> 2'],
    [
      { pre_start: [{ command: 'a' }] },
      { pre_start: [{ command: 'a', per_replica: true }] },
      'pre_start[0].per_replica: false -> true',
    ],
  ];
  for (const [before, after, ...lines] of cases)
    assert.deepEqual(linesOf(planOf(before, after), true).toSorted(), lines.toSorted());
});

test('every field of a service has a key of the Compose schema, or is derived', () => {
  const { root } = protobuf.parse(
    readFileSync(join(import.meta.dirname, '../../proto/tallship/v1/specs.proto'), 'utf8'),
  );
  const unknown = (type: protobuf.Type, parent: string, prefix: string): string[] =>
    type.fieldsArray.flatMap((field) => {
      const { key, isDerived, pair, item } = composeKeyOf(parent, field.name);
      const full = [prefix, key].filter(Boolean).join('.');
      const { resolvedType } = field.resolve();
      if (isDerived || key.startsWith('x-')) return [];
      if (resolvedType instanceof protobuf.Type && !field.repeated && !pair && !item)
        return unknown(resolvedType, field.name, full);
      return schemaKeys.includes(full) ? [] : [`${type.name}.${field.name} is ${full}`];
    });
  const service = root.lookupType('ServiceSpec');
  // No file sets these.
  assert.deepEqual(unknown(service, '', 'services.*'), [
    'ServiceSpec.name is services.*.name',
    'Resources.generic is services.*.deploy.resources.limits.generic_resources',
    'Resources.pids is services.*.deploy.resources.reservations.pids',
    'ServiceSpec.maxConcurrent is services.*.deploy.max_concurrent',
  ]);
});

function withPassword(password: string): [service: object, sections: object] {
  const pairs = { key: password };
  const hook = [{ command: ['login', password], environment: pairs }];
  const service = {
    environment: { PASSWORD: password },
    command: ['run', password],
    entrypoint: [password],
    healthcheck: { test: `check ${password}` },
    labels: { ...pairs, 'tallship.backup.dump': password, 'tallship.backup.restore': password },
    annotations: pairs,
    deploy: { labels: pairs },
    logging: { driver: 'json-file', options: pairs },
    storage_opt: pairs,
    pre_start: hook,
    post_start: hook,
    pre_stop: hook,
    networks: { default: { driver_opts: pairs } },
    volumes: ['data:/data'],
  };
  const options = { driver_opts: pairs, labels: pairs };
  return [service, { volumes: { data: options }, networks: { default: options } }];
}

test('a plan names the keys that can hold a password, and shows their values only on request', () => {
  const none: [object, object] = [{}, {}];
  const [old, next] = [withPassword('hunter1 -> a\nhunter1'), withPassword('hunter2=hunter2')];
  for (const [before, after] of [
    [none, next],
    [old, next],
    [old, none],
  ] as const) {
    const plan = planOf(before[0], after[0], [before[1], after[1]]);
    const [text, json] = [planLines(plan, true), listChanges(plan, true).flatMap(({ differences }) => differences)];
    assert.doesNotMatch([...text, ...json].join('\n'), /hunter/);
    // Clients hide the values of stored lines once more.
    assert.deepEqual([...text, ...json].map(hideValues), [...text, ...json]);
    assert.match(JSON.stringify(listChanges(plan, true, true)), /env: . PASSWORD=hunter/);
  }
  const lines = linesOf(planOf(old[0], next[0], [old[1], next[1]]));
  for (const key of [
    'environment.PASSWORD',
    'command',
    'post_start[0].environment.key',
    'volumes[s_data:/data].driver_opts.key',
  ])
    assert.ok(lines.includes(`${key}: changed`), lines.join('\n'));
  assert.deepEqual(
    linesOf(planOf({ environment: ['A=1'] }, { environment: ['B=1'], labels: { 'tallship.host': 'h1' } })).toSorted(),
    ['deploy.labels.tallship.host: (none) -> h1', 'environment.A: removed', 'environment.B: added'],
  );
});

test('the order of keys is no change, but that of the addresses of one host is', () => {
  const pairs = { a: '192.0.2.1', b: '192.0.2.2' };
  const serviceOf = (mapping: object, ulimits: object): object => ({
    environment: mapping,
    extra_hosts: mapping,
    labels: mapping,
    ulimits,
    post_start: [{ command: 'true', environment: mapping }],
  });
  const plan = planOf(
    serviceOf(pairs, { nofile: 1, nproc: 2 }),
    serviceOf({ b: pairs.b, a: pairs.a }, { nproc: 2, nofile: 1 }),
  );
  assert.deepEqual(listChanges(plan, false), []);
  const hosts = Object.values(pairs);
  assert.deepEqual(linesOf(planOf({ extra_hosts: { a: hosts } }, { extra_hosts: { a: hosts.toReversed() } })), [
    'extra_hosts: reordered',
  ]);
});
