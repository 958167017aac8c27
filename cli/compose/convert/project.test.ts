import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { problemsOfService } from '../../../proto/model/index.ts';
import { specsOf } from '../../commands/stack/deploy/changes.ts';
import { planStack, type StackSpecs, type StoredStack } from '../../../proto/model/stacks/stack-plan.ts';
import type { Project } from '../project.ts';
import { adaptStack } from '../../../proto/model/stacks/adapt-stack.ts';
import { expandPorts } from '../../../proto/model/network/port-range.ts';
import { withDefaults } from '../../client/defaults.ts';
import { desiredStack } from '../../commands/stack/deploy/desired.ts';
import { good } from '../../values/parsed.ts';
import { startOrder } from './project.ts';
import { loadText } from './testing/load-text.ts';

const fileOf = (keys: string, rest = ''): string =>
  `services: {a: {image: i, ${keys}}, b: {image: i, container_name: bee}}\n${rest}`;

function load(text: string): { project: Project; specs: StackSpecs; first: ServiceSpec; warnings: string[] } {
  const result = loadText(text);
  assert.ok(result.ok, JSON.stringify(result));
  const specs = specsOf(result.project);
  const [first] = specs.services;
  assert.ok(first);
  assert.deepEqual(specs.services.flatMap(problemsOfService), []);
  return { project: result.project, specs, first, warnings: result.warnings.map(({ message }) => message) };
}

function adapted(text: string, stored: StoredStack, failed: string[] = []) {
  const { project, specs } = load(text);
  const ended = { desiredState: 'RUNNING', status: { state: 'FAILED' } } as const;
  const tasks = failed.map((serviceName) => withDefaults('Task', { serviceName, ...ended }));
  return adaptStack(desiredStack(project, specs, { prune: false, inactiveServices: [] }), stored, tasks);
}

function storedOf({ services, networks }: StackSpecs): StoredStack {
  const store = <T>(spec: T) => ({ id: 'id', version: 1, spec });
  return { services: services.map(store), networks: networks.map(store), secrets: [], configs: [] };
}

test('service keys become container options', () => {
  const cases: Record<string, object> = {
    'entrypoint: [], command: []': { clearEntrypoint: true, clearCommand: true },
    'entrypoint: null, command: ""': { clearEntrypoint: false, clearCommand: false },
    'network_mode: "container:bee", pid: "service:b"': { networkMode: 'service:s_b', pidMode: 'service:s_b' },
    'volumes_from: ["b:ro"]': { volumesFrom: ['s_b:ro'] },
    'pull_policy: every_1d12h': { pullPolicy: 'refresh', pullRefreshMs: 36 * 3600_000 },
    'platform: linux/x86_64': { platform: 'linux/amd64' },
    'platform: ""': { platform: '' },
    'memswap_limit: 1k, cpu_rt_period: 2ms': { cgroupLimits: { memorySwapBytes: 1024, cpuRealtimePeriodUs: 2000 } },
    'expose: [80-81/udp]': { exposedPorts: ['80/udp', '81/udp'] },
    'gpus: all, devices: [a.com/b=c]': { cdiDevices: ['a.com/b=c', 'nvidia.com/gpu=all'] },
    'security_opt: ["seccomp:profile.json"]': { securityOpt: ['seccomp=A=b'] },
    'tmpfs: "/t:exec,uid=5,size=1k"': { mounts: [{ tmpfsOptions: ['exec', 'uid=5'], tmpfsSizeBytes: 1024 }] },
    'volumes: [{type: tmpfs, target: /t, tmpfs: {mode: 1023}}]': { mounts: [{ tmpfsMode: 0o1777 }] },
    'volumes: ["./d:/d:z,ro"]': { mounts: [{ source: '/project/d', readOnly: true, project: {} }] },
  };
  for (const [keys, expected] of Object.entries(cases)) {
    assert.partialDeepStrictEqual(load(fileOf(keys)).first.task.container, expected, keys);
  }
});

test('a string command is split as docker-compose splits it', () => {
  const split = (text: string): string[] => load(fileOf(`command: ${JSON.stringify(text)}`)).first.task.container.args;
  assert.deepEqual(split(String.raw`sh -c "a\nb \. \t" c\nd '' x && y`), ['sh', '-c', 'a\nb . \t', 'c\nd', '', 'x']);
  assert.deepEqual(split('a $$(b c) `d e` #f 2>g'), ['a', '$(b c)', '`d e`', '#f']);
});

test('ports that Compose accepts become ports that managers accept', () => {
  const published = (keys: string): number[] =>
    expandPorts(load(fileOf(keys)).first.ports).map((port) => port.publishedPort);
  assert.deepEqual(published('ports: ["8000-8010:80", "90-91:90-91"]'), [8000, 90, 91]);
  assert.deepEqual(published('ports: ["0.0.0.0:80:80", "[::]:80:80"]'), [80]);
  assert.deepEqual(published('ports: ["127.0.0.1:80:80", "192.0.2.1:80:80"]'), [80, 80]);
  assert.deepEqual(published('ports: ["80:80"], network_mode: host'), []);
});

test('a service whose name a cluster cannot use keeps it as a DNS name', () => {
  for (const key of ['laravel.test', 'x'.repeat(63)]) {
    assert.deepEqual(load(`services: {${key}: {image: i}}`).first.task.networks[0]?.aliases, [key]);
  }
});

test('a key without effect gives one warning for all services', () => {
  const { warnings } = load('services: {a: &a {image: i, cpu_count: 1}, b: *a}');
  assert.deepEqual(warnings, ['cpu_count has no effect: it applies only to Windows containers']);
});

test('what would give a wrong result is refused', () => {
  const cases = {
    'runtime: runsc': /runtime 'runsc' is not available/,
    'provider: {type: cloud}': /provider plugins/,
    'network_mode: "container:other"': /not part of this project/,
    'network_mode: "service:b", ports: [80]': /publish these ports on the service/,
    'container_name: bee': /already used by s_a/,
    'cpus: 1, deploy: {resources: {limits: {cpus: 2}}}': /conflicts with/,
    'healthcheck: {test: [RUN, x]}': /CMD-SHELL/,
    'volumes: [{type: npipe, source: a, target: /a}]': /Windows/,
  };
  for (const [keys, message] of Object.entries(cases)) {
    const result = loadText(fileOf(keys));
    assert.ok(!result.ok && result.problems.length === 1, keys);
    assert.match(result.problems[0]?.message ?? '', message);
  }
});

test('an empty seccomp profile is refused', () => {
  const file = fileOf('security_opt: [seccomp=./p.json]');
  for (const profile of ['', '\n']) {
    const result = loadText('', { read: (path) => good(Buffer.from(path.endsWith('c.yaml') ? file : profile)) });
    assert.match(result.ok ? '' : (result.problems[0]?.message ?? ''), /seccomp profile \/project\/p.json is empty/);
  }
});

test('a missing secret file stops only a deploy that uses it', () => {
  const secrets = 'secrets: {s: {file: missing}}';
  assert.ok(loadText(fileOf('', secrets)).ok);
  assert.ok(!loadText(fileOf('secrets: [s]', secrets)).ok);
  const checked = loadText(fileOf('secrets: [s]', secrets), { allowMissingData: true });
  assert.match(checked.ok ? (checked.warnings[0]?.message ?? '') : '', /cannot read \/project\/missing/);
});

test('waiting for health does not hold back services that need no health', () => {
  const { project } = load(`services:
    a: {image: i}
    late: {image: i, depends_on: {a: {condition: service_healthy}}}
    b: {image: i, depends_on: [a]}
    c: {image: i, depends_on: [b]}`);
  const groups = startOrder(project.services)?.map((group) => group.map(({ spec }) => spec.name).join());
  assert.deepEqual(groups, ['s_a', 's_b', 's_c', 's_late']);
});

test('a bridge becomes an overlay, but an existing bridge is kept with a warning', () => {
  const text = fileOf('', 'networks: {default: {driver: bridge}}');
  const { specs } = load(text);
  assert.equal(specs.networks[0]?.driver, 'overlay');
  const networks = specs.networks.map((spec) => ({ ...spec, driver: 'bridge', attachable: false }));
  const stored = storedOf({ ...specs, networks });
  const { desired, warnings } = adapted(text, stored);
  assert.match(warnings.join(), /already exists as a bridge/);
  assert.equal(planStack(desired, stored).networks[0]?.action, 'unchanged');
});

test('dynamic addresses avoid fixed ones, and the range stays as created', () => {
  const withAddress = (address: string): string =>
    fileOf(
      `networks: {default: {ipv4_address: ${address}}}`,
      'networks: {default: {ipam: {config: [subnet: 10.9.0.0/24]}}}',
    );
  const created = adapted(withAddress('10.9.0.2'), { services: [], networks: [], secrets: [], configs: [] }).desired;
  assert.equal(created.networks[0]?.subnets[0]?.range, '10.9.0.128/25');
  const changed = adapted(withAddress('10.9.0.200'), storedOf(created)).desired;
  assert.deepEqual(changed.networks, created.networks);
});

test('a redeploy restarts failed services and dependents with restart: true', () => {
  const file = (keys: string): string => `services:
    db: {image: i, ${keys}}
    app: {image: i, depends_on: {db: {condition: service_started, restart: true}}}
    side: {image: i, network_mode: "service:app"}
    other: {image: i, depends_on: [db]}`;
  const stored = storedOf(load(file('')).specs);
  const updated = (keys: string, failed: string[] = []): string[] => {
    return planStack(adapted(file(keys), stored, failed).desired, stored).services.flatMap(({ action, name }) =>
      action === 'update' ? [name] : [],
    );
  };
  assert.deepEqual(updated(''), []);
  assert.deepEqual(updated('scale: 2'), ['s_db']);
  assert.deepEqual(updated('user: u'), ['s_db', 's_app', 's_side']);
  assert.deepEqual(updated('', ['s_other']), ['s_other']);
});

test('a top-level jobs key is refused with the way to write a job', () => {
  const result = loadText(fileOf('', 'jobs: {report: {image: i}}'));
  assert.match(result.ok ? '' : (result.problems[0]?.message ?? ''), /replicated-job.*tallship\.schedule/);
});

test('a service or a job that 0.4.0 deployed is updated when its hook becomes shared', () => {
  for (const keys of ['', 'deploy: {mode: replicated-job, replicas: 2},']) {
    const { specs, first } = load(fileOf(`${keys} pre_start: [{command: a}]`));
    const { 'tallship.pre-start': _, ...labels } = first.labels;
    const stored = storedOf({ ...specs, services: [{ ...first, labels }] });
    assert.equal(planStack(specs, stored).services[0]?.action, 'update', keys);
  }
});

test('a file with hooks for each replica that 0.4.0 deployed is unchanged', () => {
  for (const keys of [
    'pre_start: [{command: a, per_replica: true}]',
    'scale: 2, pre_start: [{command: a, per_replica: true}]',
    'deploy: {mode: replicated-job}, pre_start: [{command: a, per_replica: true}]',
  ]) {
    const { specs, first } = load(fileOf(keys));
    const { 'tallship.pre-start': scopes, ...labels } = first.labels;
    assert.ok(scopes, keys);
    const stored = storedOf({ ...specs, services: [{ ...first, labels }] });
    assert.equal(planStack(specs, stored).services[0]?.action, 'unchanged', keys);
  }
});
