import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { overlay, type Json } from '../mapping/mapping.ts';
import { refuseFields } from '../mapping/unhonoured.ts';
import { showServiceSpec, toServiceSpec, updateServiceSpec } from './service-spec.ts';

const context = { nameOf: (id: string): string => `name-of-${id}` };

function read(body: object): ReturnType<typeof toServiceSpec> {
  refuseFields('POST /services/create', body);
  return toServiceSpec(body);
}

function full(part: ServiceSpecInput): ReturnType<typeof toServiceSpec> {
  return decode('ServiceSpec', encode('ServiceSpec', part));
}

const small = { Name: 'web', TaskTemplate: { ContainerSpec: { Image: 'web:1' } } };

/** Everything that a client may write, in the form in which it is shown again. */
const whole = {
  Name: 'web',
  Labels: { a: 'b' },
  TaskTemplate: {
    ContainerSpec: {
      Image: 'web:1',
      Labels: { c: 'd' },
      Command: ['run'],
      Args: ['-x'],
      Hostname: '{{.Node.Hostname}}',
      Env: ['A=1'],
      Dir: '/srv',
      User: '33',
      Groups: ['44'],
      Privileges: {
        Seccomp: { Mode: 'custom', Profile: Buffer.from('{}').toString('base64') },
        AppArmor: { Mode: 'disabled' },
        NoNewPrivileges: true,
      },
      Init: true,
      StopSignal: 'SIGINT',
      TTY: true,
      OpenStdin: true,
      ReadOnly: true,
      Mounts: [
        { Type: 'bind', Source: '/a', Target: '/b', ReadOnly: true, BindOptions: { Propagation: 'rshared' } },
        {
          Type: 'volume',
          Source: 'data',
          Target: '/data',
          VolumeOptions: { NoCopy: true, Labels: { e: 'f' }, DriverConfig: { Name: 'local', Options: { o: 'x' } } },
        },
        { Type: 'tmpfs', Target: '/tmp', TmpfsOptions: { SizeBytes: 1024, Mode: 0o700 } },
      ],
      StopGracePeriod: 3e9,
      Healthcheck: { Test: ['CMD', 'true'], Interval: 1e9, Timeout: 2e9, StartPeriod: 3e9, Retries: 4 },
      Hosts: ['10.0.0.1 one', 'fd00::1 two'],
      DNSConfig: { Nameservers: ['10.0.0.2'], Search: ['example.org'], Options: ['ndots:1'] },
      Secrets: [{ File: { Name: 'key', UID: '1', GID: '2', Mode: 0o400 }, SecretID: 's1', SecretName: 'name-of-s1' }],
      Configs: [{ File: { Name: '/c', UID: '0', GID: '0', Mode: 0o444 }, ConfigID: 'c1', ConfigName: 'name-of-c1' }],
      Isolation: 'default',
      Sysctls: { 'net.core.somaxconn': '10' },
      CapabilityAdd: ['CAP_NET_RAW'],
      CapabilityDrop: ['CAP_CHOWN'],
      Ulimits: [{ Name: 'nofile', Hard: 20, Soft: 10 }],
      OomScoreAdj: 5,
    },
    Resources: {
      Limits: { NanoCPUs: 5e8, MemoryBytes: 1e8, Pids: 10 },
      Reservations: {
        NanoCPUs: 1e8,
        MemoryBytes: 1e7,
        GenericResources: [{ DiscreteResourceSpec: { Kind: 'gpu', Value: 2 } }],
      },
    },
    RestartPolicy: { Condition: 'on-failure', Delay: 1e9, MaxAttempts: 3, Window: 2e9 },
    Placement: {
      Constraints: ['node.role == worker'],
      Preferences: [{ Spread: { SpreadDescriptor: 'node.labels.zone' } }],
      MaxReplicas: 2,
      Platforms: [{ Architecture: 'amd64', OS: 'linux' }],
    },
    Networks: [{ Target: 'n1', Aliases: ['w'] }],
    LogDriver: { Name: 'json-file', Options: { 'max-size': '1m' } },
    ForceUpdate: 7,
    Runtime: 'container',
  },
  Mode: { Replicated: { Replicas: 3 } },
  UpdateConfig: {
    Parallelism: 2,
    Delay: 1e9,
    FailureAction: 'rollback',
    Monitor: 15e9,
    MaxFailureRatio: 0.25,
    Order: 'start-first',
  },
  RollbackConfig: {
    Parallelism: 1,
    FailureAction: 'continue',
    Monitor: 5e9,
    MaxFailureRatio: 0,
    Order: 'stop-first',
  },
  EndpointSpec: {
    Mode: 'vip',
    Ports: [{ Protocol: 'udp', TargetPort: 53, PublishedPort: 5353, PublishMode: 'host' }],
  },
};

describe("Docker's service specs", () => {
  it('come back as they were written', () => {
    const spec = read(whole);
    assert.equal(spec.engineJson, '');
    assert.deepEqual(showServiceSpec(spec, context), whole);
    assert.deepEqual(read(showServiceSpec(spec, context)), spec);
  });

  it('take the defaults of Swarm', () => {
    const spec = read(small);
    assert.deepEqual([spec.mode, spec.replicas, spec.update.parallelism], ['REPLICATED', 1, 1]);
    assert.equal(Object.hasOwn(showServiceSpec(spec, context), 'UpdateConfig'), false);
    const shown = showServiceSpec(spec, context, true) as typeof whole;
    assert.equal(shown.UpdateConfig.Monitor, 5e9);
    assert.equal(shown.TaskTemplate.ContainerSpec.StopGracePeriod, 10e9);
    assert.deepEqual(shown.TaskTemplate.RestartPolicy, { Condition: 'any', Delay: 5e9, MaxAttempts: 0 });
  });

  it('name jobs as Docker does', () => {
    for (const mode of [{ GlobalJob: {} }, { ReplicatedJob: { MaxConcurrent: 2, TotalCompletions: 5 } }]) {
      assert.deepEqual((showServiceSpec(read({ ...small, Mode: mode }), context) as typeof whole).Mode, mode);
    }
    assert.throws(() => read({ ...small, Mode: { GlobalJob: {}, Replicated: {} } }), /only one service mode/);
  });

  it('keep fractions of a millisecond until the duration is changed', () => {
    const policy = { Condition: 'any', Delay: 5, MaxAttempts: 5 };
    const spec = read({ ...small, TaskTemplate: { ...small.TaskTemplate, RestartPolicy: policy } });
    assert.equal(spec.task.restart.delayMs, 1);
    for (const withDefaults of [false, true]) {
      const shown = showServiceSpec(spec, context, withDefaults) as typeof whole;
      assert.deepEqual(shown.TaskTemplate.RestartPolicy, policy);
    }
    const changed = { ...spec, task: { ...spec.task, restart: { ...spec.task.restart, delayMs: 2000 } } };
    const shown = showServiceSpec(changed, context) as typeof whole;
    assert.equal(shown.TaskTemplate.RestartPolicy.Delay, 2e9);
  });

  it('take networks beside the template from older clients', () => {
    assert.deepEqual(
      read({ ...small, Networks: [{ Target: 'old' }] }).task.networks.map(({ network }) => network),
      ['old'],
    );
  });

  it('show services that others made', () => {
    const shown = showServiceSpec(full({ name: 'x', mode: 'GLOBAL', update: { parallelism: 0 } }), context);
    assert.deepEqual((shown as { Mode: object }).Mode, { Global: {} });
    assert.equal((shown as typeof whole).UpdateConfig.Parallelism, 0);
  });

  const container = (part: object): object => ({ TaskTemplate: { ContainerSpec: { Image: 'a', ...part } } });
  const refused: [string, object][] = [
    ['only one service mode', { Mode: { Global: {}, Replicated: {} } }],
    ['TaskTemplate.PluginSpec', { TaskTemplate: { PluginSpec: { Name: 'p' } } }],
    ['Reservations.GenericResources', { TaskTemplate: { Resources: { Reservations: { GenericResources: [{}] } } } }],
    ['Privileges.CredentialSpec', container({ Privileges: { CredentialSpec: { File: 'x' } } })],
    ['Mounts.Type: "npipe"', container({ Mounts: [{ Type: 'npipe', Target: '/x' }] })],
    ['Mounts.ClusterOptions', container({ Mounts: [{ Type: 'bind' }, { ClusterOptions: { a: 1 } }] })],
    ['StopGracePeriod', container({ StopGracePeriod: -1 })],
    ['ContainerSpec.Env', container({ Env: 'A=1' })],
    ['Mode.Replicated.Replicas', { Mode: { Replicated: { Replicas: -1 } } }],
    ['Isolation', container({ Isolation: 'hyperv' })],
    ['Secrets.File.UID', container({ Secrets: [{ SecretID: 's', File: { UID: 'root' } }] })],
    ['Hosts: "one"', container({ Hosts: ['one'] })],
    ['EndpointSpec.Ports.Protocol: "sctp"', { EndpointSpec: { Ports: [{ Protocol: 'sctp' }] } }],
    ['UpdateConfig.Order: "any"', { UpdateConfig: { Order: 'any' } }],
  ];
  for (const [key, body] of refused) {
    it(`are refused with the key for ${key}`, () => {
      assert.throws(
        () => read(body),
        (error: Error) => error.message.includes(key),
      );
    });
  }
});

describe('an update through the Docker API', () => {
  const stored = full({
    ports: [{ targetPort: 80, publishedPort: 8080, hostIp: '127.0.0.1' }],
    task: {
      networks: [{ network: 'n1', ipv4: '10.0.0.9' }],
      container: {
        image: 'web:1',
        securityOpt: ['apparmor=own', 'no-new-privileges:true'],
        mounts: [
          { type: 'BIND', source: '/z', target: '/z', project: { digest: 'd' } },
          { source: 'a', target: '/a' },
        ],
      },
    },
  });
  const edit = (change: Json, spec = stored): typeof stored =>
    updateServiceSpec(spec, overlay(showServiceSpec(spec, context), change), { ...context, networkIdOf: () => 'n1' });
  const container = (ContainerSpec: Json): Json => ({ TaskTemplate: { ContainerSpec } });

  it('keeps the host address of an edited port, and gives none to a new one', () => {
    const addresses = (...pairs: number[][]): string[] => {
      const Ports = pairs.map(([PublishedPort, TargetPort]) => ({ PublishedPort, TargetPort }));
      return edit({ EndpointSpec: { Ports } }).ports.map(({ hostIp, publishedPort }) => `${hostIp}:${publishedPort}`);
    };
    assert.deepEqual(addresses([9090, 80]), ['127.0.0.1:9090']);
    assert.deepEqual(addresses([8080, 81]), ['127.0.0.1:8080']);
    assert.deepEqual(addresses([9090, 80], [8080, 80]), [':9090', '127.0.0.1:8080']);
    assert.deepEqual(addresses(), []);
  });

  it('keeps bandwidth limits when another limit changes, or all are dropped', () => {
    const limited = full({ task: { limits: { memoryBytes: 1 << 30, inboundBitsPerSecond: 1e6 } } });
    for (const Resources of [{ Limits: { MemoryBytes: 1 << 29 } }, { Limits: null }, null])
      assert.equal(edit({ TaskTemplate: { Resources } }, limited).task.limits.inboundBitsPerSecond, 1e6);
  });

  it('keeps the fixed address of a network that is given by name', () => {
    const { networks } = edit({ TaskTemplate: { Networks: [{ Target: 'lan', Aliases: ['x'] }] } }).task;
    assert.partialDeepStrictEqual(networks, [{ network: 'n1', ipv4: '10.0.0.9', aliases: ['x'] }]);
  });

  it('keeps security options that have no Docker key', () => {
    const Privileges = { NoNewPrivileges: false, Seccomp: { Mode: 'unconfined' } };
    assert.deepEqual(edit(container({ Privileges })).task.container.securityOpt, [
      'apparmor=own',
      'seccomp=unconfined',
    ]);
  });

  it('refuses an empty seccomp profile, and can replace a stored one', () => {
    const withSeccomp = (Seccomp: Json): Json => container({ Privileges: { Seccomp } });
    for (const profile of [{}, { Profile: '' }, { Profile: btoa('\n') }])
      assert.throws(() => edit(withSeccomp({ Mode: 'custom', ...profile })), /Seccomp.*profile is empty/);
    const old = full({ task: { container: { image: 'web:1', securityOpt: ['seccomp='] } } });
    assert.deepEqual(edit(withSeccomp({ Mode: 'default' }), old).task.container.securityOpt, ['seccomp=default']);
  });

  it('ignores the order of mounts, and drops project content when the source changes', () => {
    const bind = { Type: 'bind', Source: '/z', Target: '/z' };
    assert.equal(edit(container({ Mounts: [{ Source: 'a', Target: '/a' }, bind] })), stored);
    const digest = (mount: Json): unknown =>
      edit(container({ Mounts: [mount] })).task.container.mounts[0]?.project?.digest;
    assert.equal(digest({ ...bind, ReadOnly: true }), 'd');
    assert.equal(digest({ ...bind, Source: '/y' }), undefined);
  });

  it('can replace every value that Docker has a key for', () => {
    assert.deepEqual(showServiceSpec(updateServiceSpec(read(small), whole, context), context), whole);
    assert.deepEqual(updateServiceSpec(read(whole), small, context), read(small));
  });

  it('shows the JSON that an earlier version stored, and leaves its tasks alone', () => {
    const legacy = container({
      StopGracePeriod: 5,
      Hosts: ['10.0.0.1 a b'],
      Privileges: { SELinuxContext: { Disable: true } },
    });
    const task = { container: { stopGraceMs: 1, extraHosts: ['a:10.0.0.1', 'b:10.0.0.1'] } };
    const old = full({ task, engineJson: JSON.stringify(legacy) });
    assert.partialDeepStrictEqual(showServiceSpec(old, context), legacy);
    const scaled = edit({ Mode: { Replicated: { Replicas: 2 } } }, old);
    assert.deepEqual(scaled.task, old.task);
    assert.partialDeepStrictEqual(showServiceSpec(scaled, context), legacy);
    const change = container({ StopGracePeriod: 7 });
    assert.partialDeepStrictEqual(showServiceSpec(edit(change, old), context), change);
  });
});

describe('an autoscaled service of a stack', () => {
  const Labels = { 'com.docker.stack.namespace': 'shop', 'tallship.autoscale': 'min=2,max=9,cpu=60' };
  const stored = read({ ...small, Labels, Mode: { Replicated: { Replicas: 7 } } });
  const countAfter = (body: object): number =>
    updateServiceSpec(stored, { ...small, Labels, ...body }, context).replicas;

  it('keeps its count through `docker stack deploy`, and can be scaled', () => {
    const TaskTemplate = { ContainerSpec: { Image: 'web:2' } };
    assert.equal(countAfter({ Mode: { Replicated: {} } }), 7);
    assert.equal(countAfter({ Mode: { Replicated: { Replicas: 2 } }, TaskTemplate }), 7);
    assert.equal(countAfter({ Mode: { Replicated: { Replicas: 3 } } }), 3);
  });
});
