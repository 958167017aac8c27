import { anyKey, isRecord, keyOf, userMaps } from '../../proto/template/fields.ts';

const zeroValues = { unset: undefined, nil: null, list: [], map: {}, text: '', number: 0, flag: false } as const;
type Omitted = Partial<Record<keyof typeof zeroValues, string>>;

const serviceSpec = 'UpdateConfig RollbackConfig EndpointSpec';
const taskSpec = 'Resources RestartPolicy Placement LogDriver';
const updateConfig: Omitted = { number: 'Delay Monitor', text: 'FailureAction' };
const resources: Omitted = { number: 'NanoCPUs MemoryBytes Pids', list: 'GenericResources' };

/**
 * Valid fields that JSON omits when they are empty, by the name of the field that holds them ('' is the top level) and by the value that
 * a template sees instead. Capitalized names are Docker's; the others are optional fields of the Control API.
 */
const omitted: Readonly<Record<string, Omitted>> = {
  '': {
    nil: 'PreviousSpec UpdateStatus ServiceStatus JobStatus JobIteration ManagerStatus SizeRw SizeRootFs UsageData',
    list: 'NetworksAttachments GenericResources Peers',
    text: 'NodeID Variant',
    number: 'Slot',
  },
  Spec: { nil: `${serviceSpec} ${taskSpec} Templating Driver`, list: 'Networks Ports', text: 'Name' },
  PreviousSpec: { nil: serviceSpec },
  TaskTemplate: { nil: taskSpec, list: 'Networks', number: 'ForceUpdate' },
  ContainerSpec: {
    nil: 'Init Privileges StopGracePeriod Healthcheck DNSConfig',
    list: 'Command Args Env Groups Mounts Hosts Secrets Configs CapabilityAdd CapabilityDrop Ulimits',
    map: 'Labels Sysctls',
    text: 'Hostname Dir User StopSignal',
    flag: 'TTY OpenStdin ReadOnly',
    number: 'OomScoreAdj',
  },
  Mode: { nil: 'Replicated Global ReplicatedJob GlobalJob' },
  Resources: { ...resources, nil: 'Limits Reservations' },
  Limits: resources,
  Reservations: resources,
  RestartPolicy: { nil: 'Delay MaxAttempts Window' },
  Placement: { list: 'Constraints Preferences Platforms', number: 'MaxReplicas' },
  UpdateConfig: updateConfig,
  RollbackConfig: updateConfig,
  UpdateStatus: { nil: 'CompletedAt' },
  Healthcheck: { list: 'Test', number: 'Interval Timeout Retries StartPeriod StartInterval' },
  DNSConfig: { list: 'Nameservers Search Options' },
  LogDriver: { map: 'Options' },
  Mounts: { nil: 'BindOptions VolumeOptions TmpfsOptions', text: 'Name Source Driver', flag: 'ReadOnly' },
  Networks: { list: 'Aliases', map: 'DriverOpts' },
  Endpoint: { list: 'Ports VirtualIPs' },
  EndpointSpec: { list: 'Ports' },
  PortStatus: { list: 'Ports' },
  Ports: { text: 'Name', number: 'PublishedPort' },
  Status: { nil: 'ContainerStatus', text: 'Message Err' },
  ManagerStatus: { flag: 'Leader' },
  Engine: { map: 'Labels' },
  Swarm: { nil: 'Cluster', number: 'Nodes Managers' },
  State: { nil: 'Health' },
  Config: {
    nil: 'Healthcheck StopTimeout ExposedPorts Volumes Labels Env Cmd Entrypoint OnBuild Shell AuxiliaryAddresses',
    text: 'User WorkingDir StopSignal MacAddress Gateway IPRange',
  },
  HostConfig: { nil: 'Init Mounts Tmpfs Sysctls Annotations StorageOpt' },
  stored: { unset: 'manager', nil: 'previousSpec' },
  spec: { unset: 'rollback heartbeatPeriodMs taskHistory certificateLifetimeMs' },
  previousSpec: { unset: 'rollback' },
  task: { unset: 'logDriver' },
  container: { unset: 'stopGraceMs init healthCheck oomScoreAdj' },
  update: { unset: 'monitorMs' },
  rollback: { unset: 'monitorMs' },
  restart: { unset: 'delayMs' },
  status: { unset: 'exitCode' },
};

/** A copy in which omitted fields can be looked up. They are not enumerable, so `json` and `range` do not see them. */
export function withOmittedFields(value: unknown, name = ''): unknown {
  if (Array.isArray(value)) return value.map((item) => withOmittedFields(item, name));
  if (!isRecord(value)) return value;
  // The `object` of a cluster event can be of any kind, so no field below it is known to be wrong.
  const isOpen = name === 'object';
  const copy = Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, withOmittedFields(item, isOpen ? name : key)]),
  );
  if (isOpen || userMaps.test(name)) return Object.defineProperty(copy, anyKey, { value: true });
  for (const [kind, fields] of Object.entries(omitted[name] ?? {})) {
    for (const field of fields.split(' ').filter((one) => keyOf(copy, one) === undefined)) {
      Object.defineProperty(copy, field, { value: withOmittedFields(Reflect.get(zeroValues, kind), field) });
    }
  }
  return copy;
}
