import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { eventually, killAgent } from '../cluster.ts';
import { on, sh, type Check, type Topic } from './check.ts';

const isV2 = existsSync('/sys/fs/cgroup/cgroup.controllers');

/** Reads the container's own cgroup: the files and their content on version 1, and on version 2. */
function cgroup(v1: [string, RegExp], v2: [string, RegExp]): [string, RegExp] {
  const [files, content] = isV2 ? v2 : v1;
  return [`cd /sys/fs/cgroup; cat ${files}`, content];
}

/** For limits that need kernel support: the cgroup has the value, or it has no such file, or the task fails and names the limit. */
function appliedOrRefused(service: object, files: string, value: RegExp, error: RegExp): Check {
  const command = ['sh', '-c', `cd /sys/fs/cgroup; echo read $$(cat ${files}) >/out/$$NAME; sleep 9999`];
  return {
    service,
    given: { command, init: true, restart: 'no', environment: { NAME: '{{.Service.Name}}' } },
    verify: ({ tasks, shell, service: name }) =>
      eventually(`${name} has the limit or fails`, async () => {
        if ((await tasks()).some(({ status }) => error.test(status.error))) return true;
        const text = await shell('h1', `cat ${name}`);
        return value.test(text) || text.trim() === 'read';
      }),
  };
}

const rate = (value: number): object[] => [{ path: '/dev/loop0', rate: value }];
const gpus = (request: object): object => ({ deploy: { resources: { reservations: { devices: [request] } } } });
const assigned = (pattern: RegExp): [string, RegExp] => ['env | grep ^GPU_ | sort', pattern];
const cdi = (vendor: string): string =>
  JSON.stringify({
    kind: `${vendor}.com/gpu`,
    devices: ['0', '1', 'all'].map((name) => ({ name, containerEdits: { env: [`GPU_${name}=${vendor}`] } })),
  });

/** Cgroup limits, and keys that depend on how a node is set up. Recent kernels ignore version 1's soft memory limit, so it is not read. */
export const resourcesTopic: Topic = {
  stack: 'resources',
  files: { 'nvidia.json': cdi('nvidia'), 'amd.json': cdi('amd') },
  prepare: async ({ cluster, shell, folder }) => {
    const hooks = [{ hookName: 'createRuntime', path: '/bin/sh', args: ['sh', '-c', `cat >${folder}/state`] }];
    const spy = JSON.stringify({ kind: 'example.test/hook', devices: [{ name: 'state', containerEdits: { hooks } }] });
    await shell('h4', `mkdir -p /run/cdi; cp nvidia.json amd.json /run/cdi; echo '${spy}' >/run/cdi/hook.json`);
    const settings = '"genericResources": ["slots=3"], "remapUsers": "nobody",';
    // The host's /etc holds links to the machine's files, which must not be written through.
    await shell('h5', 'for f in subuid subgid; do rm -f /etc/$f; echo nobody:200000:65536 >/etc/$f; done');
    await shell('h5', `sed -i.keys '1s/{/{ ${settings}/' /etc/tallship/agent.yaml`);
    await killAgent(cluster, 'h5');
  },
  restore: async ({ cluster, shell }) => {
    await shell('h4', 'rm -rf /run/cdi');
    await shell('h5', 'mv /etc/tallship/agent.yaml.keys /etc/tallship/agent.yaml');
    await killAgent(cluster, 'h5');
  },
  checks: {
    memory: {
      service: {
        mem_limit: '64m',
        mem_reservation: '32m',
        memswap_limit: '96m',
        mem_swappiness: 7,
        oom_kill_disable: true,
      },
      sees: cgroup(
        [
          'memory/memory.limit_in_bytes memory/memory.memsw.limit_in_bytes memory/memory.swappiness memory/memory.oom_control',
          /^67108864 100663296 7 oom_kill_disable 1/,
        ],
        ['memory.max memory.low memory.swap.max', /^67108864 33554432 33554432$/],
      ),
    },
    cpu: {
      service: { cpu_period: 50_000, cpu_quota: 40_000, cpu_shares: 2, cpuset: '0', pids_limit: 77 },
      sees: cgroup(
        [
          'cpu/cpu.cfs_quota_us cpu/cpu.cfs_period_us cpu/cpu.shares cpuset/cpuset.cpus pids/pids.max',
          /^40000 50000 2 0 77$/,
        ],
        ['cpu.max cpu.weight cpuset.cpus pids.max', /^40000 50000 1 0 77$/],
      ),
    },
    cpus: { service: { cpus: 0.5 }, sees: cgroup(['cpu/cpu.cfs_quota_us', /^50000$/], ['cpu.max', /^50000 /]) },
    limits: {
      service: {
        deploy: { resources: { limits: { cpus: '0.6', memory: '48m', pids: 88 }, reservations: { memory: '16m' } } },
      },
      sees: cgroup(
        ['cpu/cpu.cfs_quota_us memory/memory.limit_in_bytes pids/pids.max', /^60000 50331648 88$/],
        ['cpu.max memory.max pids.max memory.low', /^60000 100000 50331648 88 16777216$/],
      ),
    },
    bandwidth: {
      service: { deploy: { resources: { limits: { 'x-bandwidth-in': '2mbit', 'x-bandwidth-out': '1mbit' } } } },
      given: { ...on('h4'), ...sh('echo up >/out/bandwidth.txt; exec sleep 9999'), init: true },
      verify: async ({ shell, service, written }) => {
        await written('bandwidth.txt', /up/);
        const queues = `nsenter --net=$namespace.shaper tc qdisc | grep -o 'rate [^ ]*'`;
        const script = `id=$(tsctl ps -aq --no-trunc --filter name=${service}); namespace=/run/tallship/network/namespaces/$id
          ${queues}; tsctl update --bandwidth-out 3mbit $id >/dev/null; ${queues}`;
        assert.deepEqual((await shell('h4', script)).match(/\w+bit/g), ['2Mbit', '1Mbit', '2Mbit', '3Mbit']);
      },
    },
    throttled: {
      service: {
        blkio_config: {
          device_read_bps: rate(1_000_000),
          device_read_iops: rate(300),
          device_write_bps: rate(2_000_000),
          device_write_iops: rate(400),
        },
      },
      sees: cgroup(
        ['blkio/blkio.throttle.*_device', /^7:0 1000000 7:0 300 7:0 2000000 7:0 400$/],
        ['io.max', /^7:0 rbps=1000000 wbps=2000000 riops=300 wiops=400$/],
      ),
    },
    weight: appliedOrRefused({ blkio_config: { weight: 300 } }, 'blkio/*weight io.*weight', /\b(300|2930)\b/, /weight/),
    'device-weight': appliedOrRefused(
      { blkio_config: { weight_device: [{ path: '/dev/loop0', weight: 300 }] } },
      'blkio/*weight_device io.*weight',
      /7:0 \d+/,
      /weight/,
    ),
    realtime: appliedOrRefused(
      { cpu_rt_period: 500_000, cpu_rt_runtime: 1000 },
      'cpu/cpu.rt_*',
      /500000 1000/,
      /rt_|real.?time/i,
    ),
    parent: {
      service: { cgroup_parent: '/keys-parent' },
      given: { cgroup: 'host' },
      sees: ['cat /proc/self/cgroup', /:\/keys-parent\//],
    },
    disk: {
      service: { storage_opt: { size: '32m' } },
      given: on('h4'),
      sees: ['dd if=/dev/zero of=/big bs=1M count=40; rm /big', /No space left/],
    },
    counted: {
      service: { gpus: [{ driver: 'amd', count: 2 }] },
      given: on('h4'),
      sees: assigned(/^GPU_0=amd GPU_1=amd$/),
    },
    picked: { service: { gpus: [{ device_ids: ['1'] }] }, sees: assigned(/^GPU_1=nvidia$/) },
    runtime: { service: { runtime: 'nvidia' }, given: on('h4'), sees: assigned(/^GPU_all=nvidia$/) },
    reserved: {
      service: gpus({ capabilities: ['gpu'], driver: 'amd', count: 1 }),
      given: on('h4'),
      sees: assigned(/^GPU_0=amd$/),
    },
    'reserved-id': {
      service: gpus({ capabilities: ['gpu'], device_ids: ['1'] }),
      given: on('h4'),
      sees: assigned(/^GPU_1=nvidia$/),
    },
    annotated: {
      service: { annotations: { 'test.example.note': 'for-hooks' } },
      given: { ...on('h4'), devices: ['example.test/hook=state'] },
      verify: ({ written }) => written('state', /"test.example.note":\s*"for-hooks"/),
    },
    generic: {
      service: {
        deploy: {
          resources: { reservations: { generic_resources: [{ discrete_resource_spec: { kind: 'slots', value: 2 } }] } },
        },
      },
      sees: ['echo $DOCKER_RESOURCE_SLOTS', /^2$/],
    },
    remapped: {
      given: on('h5'),
      sees: ['cat /proc/self/uid_map; echo $ON', /^0 200000 65536 h5$/],
      service: { environment: { ON: '{{.Node.Hostname}}' } },
    },
    unmapped: {
      service: { userns_mode: 'host' },
      given: { ...on('h5'), environment: { ON: '{{.Node.Hostname}}' } },
      sees: ['cat /proc/self/uid_map; echo $ON', /^0 0 4294967295 h5$/],
    },
  },
};
