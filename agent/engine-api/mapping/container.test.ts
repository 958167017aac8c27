import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { ContainerConfig } from '../../runtime/index.ts';
import { containerConfigOf } from '../../worker/container-config.ts';
import { toContainerConfig } from '../containers/from-request.ts';
import { upgradeConfig } from '../../legacy/container-config.ts';
import { containerConfig } from './container.ts';

const HostConfig = {
  Binds: ['/a:/a:ro,Z', 'data:/data'],
  Mounts: [
    { Type: 'volume', Target: '/v', VolumeOptions: { Subpath: 's' } },
    { Type: 'tmpfs', Target: '/t', TmpfsOptions: { Options: [['uid', '1']] } },
  ],
  Tmpfs: { '/run': 'size=1m,ro' },
  VolumesFrom: ['db:ro'],
  PortBindings: {
    '80/tcp': [
      { HostIp: '0.0.0.0', HostPort: '81-83' },
      { HostIp: '::1', HostPort: '' },
    ],
  },
  SecurityOpt: ['label=disable', 'no-new-privileges:true'],
  DeviceRequests: [{ Count: -1, Capabilities: [['gpu']] }],
  ExtraHosts: ['a:10.0.0.1'],
  Links: ['db:store'],
  UsernsMode: '0:100000:65536',
  LogConfig: { Type: 'local', Config: {} },
};

function assertShown(config: ContainerConfig, expected: object): void {
  const shown = containerConfig.write(upgradeConfig(config, containerConfig), {})['HostConfig'] ?? {};
  assert.deepEqual(Object.fromEntries(Object.entries(shown).filter(([name]) => name in expected)), expected);
}

describe("a container's HostConfig", () => {
  it('is rebuilt from the model as the client wrote it', () => {
    const config = toContainerConfig('c', '', { Image: 'box', Volumes: { '/implied': {} }, HostConfig });
    assertShown(config, HostConfig);
    assert.deepEqual([config.security?.noNewPrivileges, config.cdiDevices], [true, ['nvidia.com/gpu=all']]);
  });

  it('is read in any case, and a wrong type is reported with its key', () => {
    const read = (hostconfig: unknown): ContainerConfig => toContainerConfig('', '', { image: 'box', hostconfig });
    assert.equal(read({ CPURealtimePeriod: 5 }).limits?.cpuRealtimePeriodUs, 5);
    assert.throws(() => read({ Memory: '1g' }), /invalid JSON: HostConfig\.Memory: /);
    assert.throws(() => read({ Devices: [{}] }), /invalid JSON: HostConfig\.Devices\.PathOnHost: /);
    assert.throws(() => read('x'), /invalid JSON: HostConfig: /);
  });

  it('comes from the stored request in a record of an earlier version, except for what was updated since', () => {
    const record = {
      name: 'c',
      image: 'box',
      limits: { memoryBytes: 2e8 },
      log: { driver: 'local' },
      mounts: [{ type: 'bind', source: '/a', target: '/a', readOnly: true }],
      network: { mode: 'networks', extraHosts: ['a:10.0.0.1', 'store:10.0.0.2'] },
      request: { HostConfig: { ...HostConfig, Memory: 1e8 } },
    } as const;
    assertShown(record, { ...HostConfig, Memory: 2e8 });
  });

  it('reports the settings of a task', () => {
    const container = {
      readOnly: true,
      init: true,
      privileged: true,
      capAdd: ['NET_ADMIN'],
      securityOpt: ['seccomp=unconfined'],
      pidMode: 'host',
      dns: { servers: ['10.0.0.2'] },
      mounts: [{ source: 'v', target: '/v' }],
    };
    const task = decode(
      'Task',
      encode('Task', { spec: { container }, hostPorts: [{ targetPort: 80, publishedPort: 81 }] }),
    );
    const none = new Map<string, never>();
    const config = containerConfigOf(task, {
      nodeId: '',
      hostname: '',
      secrets: none,
      configs: none,
      endpoints: none,
      networks: none,
    });
    const { securityOpt: _absentInEarlierVersions, ...earlier } = config;
    for (const record of [config, earlier]) {
      assertShown(record, {
        ReadonlyRootfs: true,
        Init: true,
        Privileged: true,
        CapAdd: ['NET_ADMIN'],
        SecurityOpt: ['seccomp=unconfined'],
        PidMode: 'host',
        Dns: ['10.0.0.2'],
        Mounts: [{ Type: 'volume', Source: 'v', Target: '/v' }],
        PortBindings: { '80/tcp': [{ HostIp: '', HostPort: '81' }] },
      });
    }
  });
});
