import * as z from 'zod';
import type { GenericResource } from '../../../proto/gen/tallship/v1/GenericResource.ts';
import type { LogDriver } from '../../../proto/gen/tallship/v1/LogDriver.ts';
import type { NetworkWish } from '../../../proto/gen/tallship/v1/NetworkWish.ts';
import type { Placement } from '../../../proto/gen/tallship/v1/Placement.ts';
import type { Platform } from '../../../proto/gen/tallship/v1/Platform.ts';
import type { PublishedPort } from '../../../proto/gen/tallship/v1/PublishedPort.ts';
import type { Resources } from '../../../proto/gen/tallship/v1/Resources.ts';
import type { RestartPolicy } from '../../../proto/gen/tallship/v1/RestartPolicy.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { TaskSpec } from '../../../proto/gen/tallship/v1/TaskSpec.ts';
import type { UpdatePolicy } from '../../../proto/gen/tallship/v1/UpdatePolicy.ts';
import { isEqual } from '../../../proto/model/index.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import { expandPorts, mergePorts } from '../../../proto/model/network/port-range.ts';
import { inShape } from '../http/known-case.ts';
import { nil } from '../schema.ts';
import { containerSpec } from './container.ts';
import { convert, fields, key, list, merge, since, sparse, unless, withDefault, type Mapping } from './mapping.ts';
import { choice, count, duration, invalid, map, number, pids, text, texts, uint32 } from './values.ts';

const discrete = key(
  'DiscreteResourceSpec',
  fields<GenericResource>({ kind: key('Kind', text), count: key('Value', count), name: 'unmapped' }),
);
const named = key(
  'NamedResourceSpec',
  fields<GenericResource>({ kind: key('Kind', text), name: key('Value', text), count: 'unmapped' }),
);

export const genericResources = sparse(
  'GenericResources',
  list<GenericResource>({
    read: (json, context) =>
      discrete.read(json, context) ?? named.read(json, context) ?? invalid(context, 'DiscreteResourceSpec is missing'),
    write: (resource, context) => (resource.name === '' ? discrete : named).write(resource, context),
  }),
);

const cpuAndMemory = { nanoCpus: sparse('NanoCPUs', number), memoryBytes: sparse('MemoryBytes', number) };
const bandwidth = { inboundBitsPerSecond: 'unmapped', outboundBitsPerSecond: 'unmapped' } as const;
const limits = fields<Resources>({
  ...cpuAndMemory,
  ...bandwidth,
  pids: since('1.41', sparse('Pids', pids)),
  generic: 'unmapped',
});
const reservations = fields<Resources>({
  ...cpuAndMemory,
  ...bandwidth,
  pids: 'unmapped',
  generic: since('1.32', genericResources),
});

const restart = fields<RestartPolicy>({
  condition: key('Condition', choice({ RESTART_ANY: 'any', RESTART_ON_FAILURE: 'on-failure', RESTART_NONE: 'none' })),
  delayMs: key('Delay', duration),
  maxAttempts: key('MaxAttempts', number),
  windowMs: sparse('Window', duration),
});

const platform = fields<Platform>({ architecture: key('Architecture', text), os: key('OS', text) });

const placement = fields<Placement>({
  constraints: sparse('Constraints', texts),
  spread: since('1.28', sparse('Preferences', list(withDefault('', key('Spread.SpreadDescriptor', text))))),
  maxReplicasPerNode: since('1.40', sparse('MaxReplicas', uint32)),
  platforms: since('1.30', sparse('Platforms', list(platform))),
});

const networkId = convert(text, (name, { networkIdOf }) => networkIdOf?.(name) ?? name, String);

const network = fields<NetworkWish>({
  network: sparse('Target', networkId),
  aliases: sparse('Aliases', texts),
  driverOptions: sparse('DriverOpts', map),
  ipv4: 'unmapped',
  ipv6: 'unmapped',
  mac: 'unmapped',
  links: 'unmapped',
  gatewayPriority: 'unmapped',
});

const networks = sparse('Networks', list(network, ['network']));

export const taskSpec = fields<TaskSpec>(
  {
    container: key('ContainerSpec', containerSpec),
    limits: key('Resources.Limits', limits),
    reservations: key('Resources.Reservations', reservations),
    restart: key(
      'RestartPolicy',
      unless((json) => isEqual(json, { Condition: 'any', MaxAttempts: 0 }), restart),
    ),
    placement: key('Placement', placement),
    networks,
    logDriver: key('LogDriver', fields<LogDriver>({ name: sparse('Name', text), options: sparse('Options', map) })),
    forceUpdate: key('ForceUpdate', number),
  },
  { read: () => ({}), write: () => ({ Runtime: 'container' }) },
);

/** Maps `MaxFailureRatio`. The merge compares at 32-bit precision, because Docker's Go client holds the ratio as a float32. */
const ratio: Mapping<number> = {
  ...number,
  merge: (stored, shown, written) => (Math.fround(shown) === Math.fround(written) ? stored : written),
};

const failureAction = choice({ FAILURE_PAUSE: 'pause', FAILURE_CONTINUE: 'continue', FAILURE_ROLLBACK: 'rollback' });

const policy = fields<UpdatePolicy>({
  parallelism: key('Parallelism', uint32),
  delayMs: sparse('Delay', duration),
  failureAction: key('FailureAction', failureAction),
  monitorMs: withDefault(0, key('Monitor', duration, 5e9)),
  maxFailureRatio: key('MaxFailureRatio', ratio),
  order: since('1.29', key('Order', choice({ STOP_FIRST: 'stop-first', START_FIRST: 'start-first' }))),
});

/** The update policy of a service that specifies none. As in Swarm, it updates one task at a time. */
const noPolicy = decode('UpdatePolicy', encode('UpdatePolicy', { parallelism: 1 }));
const updatePolicy = unless((_json, value) => isEqual(value, noPolicy), policy);

const port = fields<PublishedPort>({
  name: sparse('Name', text),
  protocol: key('Protocol', choice({ TCP: 'tcp', UDP: 'udp' })),
  targetPort: key('TargetPort', uint32),
  publishedPort: sparse('PublishedPort', uint32),
  mode: key('PublishMode', choice({ INGRESS: 'ingress', HOST: 'host' })),
  hostIp: 'unmapped',
  count: 'unmapped',
});

const singlePorts = list(
  port,
  ['protocol', 'targetPort', 'publishedPort'],
  ['protocol', 'targetPort'],
  ['protocol', 'publishedPort'],
);
const expanded = (ranges: readonly PublishedPort[]): PublishedPort[] => [...expandPorts(ranges)];

/**
 * Maps a service's published ports. An edited port keeps its host IP if its target port or its published port is unchanged, because losing
 * the IP would publish the port on all addresses. Docker's JSON lists each port of a range.
 */
export const ports = sparse<PublishedPort[]>('Ports', {
  ...convert(singlePorts, mergePorts, expanded),
  merge: (stored, shown, written) =>
    mergePorts(merge(singlePorts, expanded(stored), expanded(shown), expanded(written))),
});

export const serviceSpec = fields<ServiceSpec>(
  {
    name: key('Name', text),
    labels: key('Labels', map),
    task: key('TaskTemplate', taskSpec),
    update: withDefault(noPolicy, key('UpdateConfig', updatePolicy)),
    rollback: since('1.28', key('RollbackConfig', policy)),
    endpointMode: key('EndpointSpec.Mode', choice({ VIP: 'vip', DNSRR: 'dnsrr' })),
    ports: key('EndpointSpec', ports),
    mode: 'computed',
    replicas: 'computed',
    maxConcurrent: 'computed',
    exactDurationsNs: 'computed',
    engineJson: 'unmapped',
  },
  {
    read: (json, context, { task }: Partial<ServiceSpec>) => ({
      ...readMode(json),
      exactDurationsNs: context.exactNs ?? {},
      // Fall back to the top-level `Networks` key, where older clients list the networks instead of in `TaskTemplate`.
      ...(task && !task.networks?.length ? { task: { ...task, networks: networks.read(json, context) ?? [] } } : {}),
    }),
    write: (spec) => ({ Mode: showMode(spec) }),
  },
);

const modes = z.object({
  Replicated: nil(z.object({ Replicas: nil(z.uint32()) })),
  Global: nil(z.object({})),
  ReplicatedJob: nil(z.object({ MaxConcurrent: nil(z.uint32()), TotalCompletions: nil(z.uint32()) })),
  GlobalJob: nil(z.object({})),
});
const withMode = z.object({ Mode: nil(modes) });

function readMode(json: unknown): Partial<ServiceSpec> {
  const { Replicated, Global, ReplicatedJob, GlobalJob } = inShape(withMode, json).Mode ?? {};
  if ([Replicated, Global, ReplicatedJob, GlobalJob].filter(Boolean).length > 1) {
    throw new AppError('invalid', 'must specify only one service mode');
  }
  if (Global || GlobalJob) return { mode: Global ? 'GLOBAL' : 'GLOBAL_JOB' };
  if (!ReplicatedJob) return { mode: 'REPLICATED', replicas: Replicated?.Replicas ?? 1 };
  const { MaxConcurrent: maxConcurrent = 1, TotalCompletions: replicas = maxConcurrent } = ReplicatedJob;
  return { mode: 'REPLICATED_JOB', replicas, maxConcurrent };
}

function showMode({ mode, replicas, maxConcurrent }: ServiceSpec): object {
  return {
    REPLICATED: { Replicated: { Replicas: replicas } },
    GLOBAL: { Global: {} },
    REPLICATED_JOB: { ReplicatedJob: { MaxConcurrent: maxConcurrent || replicas, TotalCompletions: replicas } },
    GLOBAL_JOB: { GlobalJob: {} },
  }[mode];
}
