import type { ObjectInput } from '../../../proto/gen/tallship/v1/Object.ts';
import { isFinal, type ObjectOfKind } from '../../../proto/model/index.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';

/** The object kinds that are recorded only for the event timeline and are not part of a topology snapshot. */
const timelineKinds = ['FLOATING_IP', 'VOLUME_MOVE', 'REPLICATION', 'CERTIFICATE'] as const;
export const topologyKinds = ['CLUSTER', 'NODE', 'SERVICE', 'TASK', 'NETWORK', 'ENDPOINT', ...timelineKinds] as const;
export type TopologyKind = (typeof topologyKinds)[number];

const metadata = ['id', 'version', 'createdAtMs', 'updatedAtMs'] as const;

/**
 * The fields of each kind that the topology history records. This is an allowlist, because the history is not encrypted and must never
 * contain environment variables, registry logins or keys.
 */
const projections: { readonly [K in TopologyKind]: (object: ObjectOfKind[K]) => ObjectInput | undefined } = {
  CLUSTER: ({ id, spec }) => ({ cluster: { id, spec: pick(spec, 'dataPathEncryption') } }),
  NODE: (node) => ({
    node: {
      ...pick(node, ...metadata, 'status', 'manager'),
      spec: pick(node.spec, 'role', 'availability', 'labels'),
      description: pick(node.description, 'hostname', 'resources', 'version'),
      network: pick(node.network, 'vtepAddress', 'vtepPort', 'ingressIpv4'),
    },
  }),
  SERVICE: (service) => ({
    service: {
      ...pick(service, ...metadata, 'specVersion', 'update', 'virtualAddresses', 'ports', 'removing', 'stopped'),
      spec: {
        ...pick(service.spec, 'name', 'mode', 'replicas'),
        labels: pick(service.spec.labels, stackLabel),
        task: {
          ...pick(service.spec.task, 'networks'),
          container: pick(service.spec.task.container, 'image', 'networkMode'),
        },
      },
    },
  }),
  TASK: (task) =>
    isFinal(task.status.state)
      ? undefined
      : {
          task: {
            ...pick(task, 'id', 'serviceId', 'serviceName', 'slot', 'nodeId', 'specVersion', 'desiredState'),
            status: pick(task.status, 'state', 'atMs', 'message', 'healthy', 'ports'),
          },
        },
  NETWORK: (network) => ({
    network: {
      ...pick(network, 'id', 'vni', 'subnets', 'encrypted', 'removing'),
      spec: pick(network.spec, 'name', 'driver', 'internal'),
    },
  }),
  ENDPOINT: (endpoint) =>
    endpoint.released
      ? undefined
      : {
          endpoint: pick(
            endpoint,
            'id',
            'networkId',
            'taskId',
            'serviceId',
            'nodeId',
            'ipv4',
            'ipv6',
            'mac',
            'containerName',
          ),
        },
  FLOATING_IP: (ip) => ({
    floatingIp: {
      ...pick(ip, ...metadata, 'releaseReason'),
      ...(ip.lease && { lease: pick(ip.lease, 'nodeId', 'sinceMs') }),
    },
  }),
  VOLUME_MOVE: (move) => ({ volumeMove: pick(move, ...metadata, 'sources', 'fromId', 'toId', 'phase', 'error') }),
  REPLICATION: (record) => record.lastFailover && { replication: pick(record, ...metadata, 'lastFailover') },
  CERTIFICATE: (certificate) => ({ certificate: pick(certificate, ...metadata, 'issuer', 'expiresAtMs') }),
};

/** Returns the recorded fields of an object, or undefined if the object is no longer part of the topology. */
export function topologyObject<K extends TopologyKind>(
  kind: K,
  object: ObjectOfKind[K] | undefined,
): ObjectInput | undefined {
  return object && projections[kind](object);
}

function pick<T, Key extends keyof T>(object: T, ...keys: Key[]): Pick<T, Key> {
  const picked = {} as Pick<T, Key>;
  for (const key of keys) if (object[key] !== undefined) picked[key] = object[key];
  return picked;
}
