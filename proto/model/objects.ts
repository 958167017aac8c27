import type { Object as StoredObject } from '../gen/tallship/v1/Object.ts';
import type { Kind } from '../gen/tallship/v1/Kind.ts';

export type { Cluster } from '../gen/tallship/v1/Cluster.ts';
export type { Config } from '../gen/tallship/v1/Config.ts';
export type { Copy } from '../gen/tallship/v1/Copy.ts';
export type { Deployment } from '../gen/tallship/v1/Deployment.ts';
export type { Endpoint } from '../gen/tallship/v1/Endpoint.ts';
export type { Network } from '../gen/tallship/v1/Network.ts';
export type { Node } from '../gen/tallship/v1/Node.ts';
export type { Replication } from '../gen/tallship/v1/Replication.ts';
export type { Secret } from '../gen/tallship/v1/Secret.ts';
export type { Service } from '../gen/tallship/v1/Service.ts';
export type { Task } from '../gen/tallship/v1/Task.ts';
export type { Volume } from '../gen/tallship/v1/Volume.ts';
export type { VolumeMove } from '../gen/tallship/v1/VolumeMove.ts';
export type { Object as StoredObject } from '../gen/tallship/v1/Object.ts';

/** The kinds that clients see, with the field of `Object` that holds each. */
export const fieldOfKind = {
  CLUSTER: 'cluster',
  NODE: 'node',
  SERVICE: 'service',
  TASK: 'task',
  NETWORK: 'network',
  ENDPOINT: 'endpoint',
  SECRET: 'secret',
  CONFIG: 'config',
} as const satisfies Partial<Record<Kind, keyof StoredObject>>;

/** All kinds of objects in the store. The control API neither shows nor accepts the kinds that `fieldOfKind` lacks. */
export const fieldOfStoredKind = {
  ...fieldOfKind,
  CREDENTIAL: 'credential',
  KEY_SETTINGS: 'keySettings',
  ROOT_HISTORY: 'rootHistory',
  STACK: 'stack',
  REVISION: 'revision',
  VOLUME: 'volume',
  VOLUME_MOVE: 'volumeMove',
  VOLUME_SETTINGS: 'volumeSettings',
  UPCOMING_SERVICE: 'upcomingService',
  NODE_STORAGE: 'nodeStorage',
  DEPLOYMENT: 'deployment',
  FLOATING_IP: 'floatingIp',
  REPLICATION: 'replication',
  BACKUP_CONFIG: 'backupConfig',
  BACKUP_RUN: 'backupRun',
  NOTIFY_TARGET: 'notifyTarget',
  PROBLEM: 'problem',
  RESTORE: 'restore',
  INGRESS_SETTINGS: 'ingressSettings',
  CERTIFICATE: 'certificate',
  ISSUANCE: 'issuance',
  ACME_ACCOUNT: 'acmeAccount',
  AUDIT_ENTRY: 'auditEntry',
  KEPT_COPY: 'keptCopy',
  CHECKPOINT: 'checkpoint',
} as const satisfies Record<string, keyof StoredObject>;

export type KnownKind = keyof typeof fieldOfKind;
export type StoredKind = keyof typeof fieldOfStoredKind;

/** Maps each kind to the type of its objects: `{ CLUSTER: Cluster, NODE: Node, … }`. */
export type ObjectOfKind = { [K in StoredKind]: NonNullable<StoredObject[(typeof fieldOfStoredKind)[K]]> };

/**
 * Returns the kind of a stored object and the object itself. Returns undefined if no known field is set, which is possible in a hostile
 * message.
 */
export function unwrap(
  stored: StoredObject,
): { [K in KnownKind]: { kind: K; object: ObjectOfKind[K] } }[KnownKind] | undefined {
  for (const [kind, field] of Object.entries(fieldOfKind)) {
    const object = stored[field];
    if (object !== undefined) return { kind, object } as ReturnType<typeof unwrap>;
  }
  return undefined;
}
