import { machine } from 'node:os';
import type { ContainerSpec } from '../../proto/gen/tallship/v1/ContainerSpec.ts';
import type { Mount } from '../../proto/gen/tallship/v1/Mount.ts';
import type { Config, Endpoint, Network, Secret, Task } from '../../proto/model/index.ts';
import { genericResourceEnv } from '../../proto/model/services/generic-resources.ts';
import { writableMountsOf } from '../../proto/model/data/data-mounts.ts';
import { needsClient } from '../../proto/model/stacks/one-off.ts';
import { expandText, templateValues } from '../../proto/model/services/placeholders.ts';
import { keepsFiles } from '../../proto/model/services/replica-identity.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { expandPorts } from '../../proto/model/network/port-range.ts';
import { gatewayNetworkName, type AttachmentRequest, type PortBinding } from '../network/index.ts';
import { propagations, resolvedSpecFields } from '../runtime/config.ts';
import type { ContainerConfig, DeviceSpec, Limits, MountSpec, Namespaces } from '../runtime/config.ts';
import { parseSecurityOptions } from '../runtime/security/security-options.ts';
import { taskFiles } from './task-files.ts';
import { expandName } from './template.ts';

/** The dependencies of a task's container. */
export interface TaskContext {
  readonly nodeId: string;
  readonly hostname: string;
  readonly secrets: ReadonlyMap<string, Secret>;
  readonly configs: ReadonlyMap<string, Config>;
  readonly endpoints: ReadonlyMap<string, Endpoint>;
  readonly networks: ReadonlyMap<string, Network>;
}

/** Docker's label for a container's task ID, which proxies and dashboards for Swarm read. */
export const taskIdLabel = 'com.docker.swarm.task.id';

/** A task's container name, such as `shop_web.1.<task id>`. Global services use the node ID instead of the slot. */
export function containerNameOf(task: Task): string {
  return `${task.serviceName}.${task.slot === 0 ? task.nodeId : task.slot}.${task.id}`;
}

/** Converts a task to a container configuration. Throws `invalid`, naming the key, for a setting that a container cannot have. */
export function containerConfigOf(task: Task, context: TaskContext): ContainerConfig {
  const spec = task.spec.container;
  const name = containerNameOf(task);
  const values = templateValues(task, name, context.hostname, machine());
  const expand = (text: string): string => expandName(text, values);
  const env = [...spec.env.map((entry) => expandText(entry, values)), ...genericResourceEnv(task.genericResources)];
  const { privileged, capAdd, capDrop } = spec;
  return {
    ...setFields({ ...spec, hostname: expand(spec.hostname) }, resolvedSpecFields),
    name,
    taskId: task.id,
    ...(task.defaultHostname !== undefined && { defaultHostname: task.defaultHostname }),
    ...(keepsFiles(task) && { layerId: task.layerId ?? '' }),
    image: spec.image,
    ...(spec.command.length > 0 || spec.clearEntrypoint ? { entrypoint: spec.command } : {}),
    ...(spec.args.length > 0 || spec.clearCommand ? { command: spec.args } : {}),
    env,
    ...(needsClient(task) && { stdinOnce: true }),
    labels: { ...composeLabels(task), ...spec.labels, ...clusterLabels(task) },
    ...(spec.stopGraceMs === undefined ? {} : { stopTimeoutMs: spec.stopGraceMs }),
    ...(spec.healthCheck === undefined ? {} : { healthcheck: spec.healthCheck }),
    mounts: spec.mounts.map((mount) => mountOf(mount, expand)),
    ...dataUseOf(task),
    files: taskFiles({ ...spec, env }, context, values),
    limits: limitsOf(task.spec),
    security: { privileged, capAdd, capDrop, ...parseSecurityOptions(spec.securityOpt) },
    readonlyRootfs: spec.readOnly,
    devices: spec.devices.map(deviceOf),
    namespaces: namespacesOf(spec),
    // The runtime never restarts a task's container, because the orchestrator restarts a task by replacing it.
    restart: { name: 'no' },
    ...(task.spec.logDriver === undefined
      ? {}
      : { log: { driver: task.spec.logDriver.name, options: task.spec.logDriver.options }, explicitLogDriver: true }),
    network: {
      mode: task.spec.networks.some((attachment) => driverOf(attachment, context) === 'host') ? 'host' : 'networks',
      attachments: spec.networkMode === 'none' ? [] : attachmentsOf(task, context),
      exposedPorts: spec.exposedPorts,
      ports: expandPorts(task.hostPorts).map(bindingOf),
      dns: spec.dns,
      extraHosts: spec.extraHosts,
    },
  };
}

type NetworkAttachment = Task['spec']['networks'][number];

/**
 * Returns the driver of an attachment's network. The `host` and `none` drivers are network modes of the container, not networks to attach.
 */
function driverOf({ network }: NetworkAttachment, { networks }: TaskContext): string {
  return networks.get(network)?.spec.driver ?? '';
}

/**
 * Returns the networks to attach. A task without networks gets the gateway network, for outbound access and a route to its published ports.
 */
function attachmentsOf(task: Task, context: TaskContext): readonly AttachmentRequest[] {
  if (task.spec.networks.length === 0) return [{ network: gatewayNetworkName, aliases: [] }];
  return task.spec.networks.flatMap((attachment) => attachmentOf(task, attachment, context));
}

function attachmentOf(task: Task, attachment: NetworkAttachment, context: TaskContext): readonly AttachmentRequest[] {
  if (['host', 'none'].includes(driverOf(attachment, context))) return [];
  const endpoint = task.endpointIds
    .map((id) => context.endpoints.get(id))
    .find((found) => found?.networkId === attachment.network);
  const stack = task.options?.compose === true ? (task.spec.container.labels['com.docker.stack.namespace'] ?? '') : '';
  const request = { ...setFields({ ...attachment, stack }), network: attachment.network, aliases: attachment.aliases };
  // A node-local network has no endpoint from the leader, because it assigns its own addresses.
  if (endpoint === undefined) return [request];
  const { id: endpointId, ipv4, ipv6, mac } = endpoint;
  const hasPolicy = task.options?.policy !== undefined;
  return [{ ...request, ...setFields({ endpointId, ipv4, ipv6, mac }), ...(hasPolicy && { hasPolicy }) }];
}

function bindingOf(port: Task['hostPorts'][number]): PortBinding {
  const protocol = port.protocol === 'UDP' ? 'udp' : 'tcp';
  return { protocol, containerPort: port.targetPort, hostPort: port.publishedPort, hostIp: port.hostIp };
}

function dataUseOf(task: Task): Pick<ContainerConfig, 'mountAccess'> {
  const declared = writableMountsOf(task).flatMap(({ target, access }) => (access ? [[target, access] as const] : []));
  return declared.length === 0 ? {} : { mountAccess: Object.fromEntries(declared) };
}

function clusterLabels(task: Task): Record<string, string> {
  return {
    'com.docker.swarm.node.id': task.nodeId,
    'com.docker.swarm.service.id': task.serviceId,
    'com.docker.swarm.service.name': task.serviceName,
    'com.docker.swarm.task': '',
    [taskIdLabel]: task.id,
    'com.docker.swarm.task.name': containerNameOf(task),
  };
}

/** Docker Compose's labels for a stack's task, which tools read to group containers by Compose project. */
function composeLabels({ spec, serviceName, slot }: Task): Record<string, string> {
  const stack = spec.container.labels['com.docker.stack.namespace'];
  if (stack === undefined || !serviceName.startsWith(`${stack}_`)) return {};
  return {
    'com.docker.compose.project': stack,
    'com.docker.compose.service': serviceName.slice(stack.length + 1),
    'com.docker.compose.container-number': String(slot || 1),
    'com.docker.compose.oneoff': 'False',
  };
}

function limitsOf({ container: { cgroupLimits, ulimits }, limits, reservations }: Task['spec']): Limits {
  const memorySwappiness = cgroupLimits?.memorySwappiness;
  return {
    ...setFields({ ...cgroupLimits, ...limits, memoryReservationBytes: reservations.memoryBytes, ulimits }, [
      'generic',
    ]),
    // Set the swappiness separately, because 0 is a valid value that `setFields` would drop.
    ...(memorySwappiness === undefined ? {} : { memorySwappiness }),
  };
}

function namespacesOf(spec: ContainerSpec): Namespaces {
  // Leave out a `service:NAME` mode here. It is resolved later, once the other task's container is known.
  const own = (mode: string): string => (mode.startsWith('service:') ? '' : mode);
  return {
    ...oneOf('pid', own(spec.pidMode), ['private', 'host']),
    ...oneOf('ipc', own(spec.ipcMode), ['private', 'shareable', 'none', 'host']),
    ...oneOf('uts', spec.utsMode, ['private', 'host']),
    ...oneOf('cgroup', spec.cgroupnsMode, ['private', 'host']),
    ...oneOf('user', spec.usernsMode, ['host']),
  };
}

function mountOf(mount: Mount, expand: (text: string) => string): MountSpec {
  const { target, readOnly, subpath, noCopy, nonRecursive } = mount;
  const source = expand(mount.source);
  switch (mount.type) {
    case 'TMPFS': {
      const { tmpfsSizeBytes: sizeBytes, tmpfsMode: mode, tmpfsOptions: options } = mount;
      return { type: 'tmpfs', target, readOnly, ...setFields({ sizeBytes, mode, options }) };
    }
    case 'BIND': {
      const propagation = oneOf('propagation', mount.propagation, propagations);
      return {
        type: 'bind',
        source,
        target,
        readOnly,
        createSource: mount.createHostPath,
        nonRecursive,
        ...propagation,
      };
    }
    case 'IMAGE':
      return { type: 'image', source, target, ...setFields({ subpath }) };
    case 'VOLUME': {
      const { volumeDriver: driver, volumeOptions: driverOptions, volumeLabels: labels } = mount;
      return {
        type: 'volume',
        source,
        target,
        readOnly,
        noCopy,
        driverOptions,
        labels,
        ...setFields({ subpath, driver }),
      };
    }
  }
}

function deviceOf(text: string): DeviceSpec {
  const [hostPath = '', second, third] = text.split(':');
  const isPermissions = second !== undefined && /^[rwm]+$/.test(second);
  return {
    hostPath,
    containerPath: second === undefined || isPermissions ? hostPath : second,
    permissions: third ?? (isPermissions ? second : 'rwm'),
  };
}

/** Returns `{ [name]: value }`, or an empty object for the empty string. Throws `unsupported` for an unknown value. */
function oneOf<Name extends string, const Value extends string>(
  name: Name,
  value: string,
  known: readonly Value[],
): { [Key in Name]?: Value } {
  if (value !== '' && !known.some((each) => each === value)) {
    throw new AppError(
      'unsupported',
      `${name} mode "${value}" is not supported for services; use one of ${known.join(', ')}`,
    );
  }
  return setFields({ [name]: value }) as { [Key in Name]?: Value };
}

/** Returns only the fields that are set. Protobuf has '' and 0 for unset fields, where the runtime expects them to be absent. */
function setFields<T extends object, Key extends keyof T = never>(
  message: T,
  except: readonly Key[] = [],
): Partial<Omit<T, Key>> {
  const entries = Object.entries(message).filter(
    ([name, value]) => value !== '' && value !== 0 && !except.some((key) => key === name),
  );
  return Object.fromEntries(entries) as Partial<Omit<T, Key>>;
}
