import {
  fieldOfKind,
  type KnownKind,
  type Node,
  type ObjectOfKind,
  type StoredObject,
} from '../../../proto/model/index.ts';
import type { TaskSpec } from '../../../proto/gen/tallship/v1/TaskSpec.ts';
import { isReachable, type RaftStatus } from '../../raft/index.ts';

const nothing = Buffer.alloc(0);

function withoutCredentials(task: TaskSpec): TaskSpec {
  return task.container.registryAuth === '' ? task : { ...task, container: { ...task.container, registryAuth: '' } };
}

/** An object as clients see it: without keys, secret data, registry credentials and derived fields. Managers get their Raft status. */
export function present<K extends KnownKind>(kind: K, object: ObjectOfKind[K], raft: RaftStatus): StoredObject {
  const content = { kind, object } as { [Kind in KnownKind]: { kind: Kind; object: ObjectOfKind[Kind] } }[KnownKind];
  return { [fieldOfKind[kind]]: strip(content, raft) };
}

function strip(
  content: { [K in KnownKind]: { kind: K; object: ObjectOfKind[K] } }[KnownKind],
  raft: RaftStatus,
): object {
  const { kind, object } = content;
  switch (kind) {
    case 'CLUSTER':
      return { ...object, rootKey: '', timelines: [] };
    case 'SECRET':
      return { ...object, spec: { ...object.spec, data: nothing } };
    case 'TASK':
      return { ...object, options: undefined, spec: withoutCredentials(object.spec) };
    case 'SERVICE': {
      const { previousSpec, spec } = object;
      const previous =
        previousSpec === undefined
          ? {}
          : { previousSpec: { ...previousSpec, task: withoutCredentials(previousSpec.task) } };
      const hidden = { options: undefined, failedReleases: undefined, stackBaseline: undefined };
      return { ...object, ...hidden, spec: { ...spec, task: withoutCredentials(spec.task) }, ...previous };
    }
    case 'NODE':
      return withRaftStatus(withDiskPressure(withoutStorage(object)), raft);
    case 'NETWORK':
    case 'ENDPOINT':
    case 'CONFIG':
      return object;
  }
}

/** Returns the node without its storage inventory, which can be large and which clients get from `ListVolumes`. */
export function withoutStorage({ storageRequest: _request, host: _host, ...node }: Node): Node {
  const { storage, ...description } = node.description;
  if (storage === undefined || storage.formerNodeIds.length === 0) return { ...node, description };
  // Keep `formerNodeIds`, because tasks from before the host rejoined refer to one of those node IDs.
  return { ...node, description: { ...description, storage: { ...storage, entries: [], anonymousSlots: [] } } };
}

function withDiskPressure(node: Node): Node {
  const { status, description } = node;
  if (description.diskPressure === undefined || status.message !== '') return node;
  return { ...node, status: { ...status, message: `disk pressure: ${description.diskPressure}` } };
}

function withRaftStatus(node: Node, raft: RaftStatus): Node {
  if (node.manager === undefined) return node;
  const { raftId } = node.manager;
  const leader = raft.leader?.raftId === raftId;
  const reachability = isReachable(raft, raftId) ? 'REACHABLE' : 'UNREACHABLE';
  return { ...node, manager: { ...node.manager, leader, reachability } };
}
