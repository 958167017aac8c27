import { assert } from '../../proto/base/assert.ts';
import type { ObjectInput } from '../../proto/gen/tallship/v1/Object.ts';
import { versionRefusal } from '../../proto/gate/feature-gate.ts';
import { markOf, withoutNewerFields } from '../../proto/gate/marks.ts';
import { isEqual } from '../../proto/model/equal.ts';
import { formatVersion, lastHandGatedVersion } from '../../proto/model/cluster/format-version.ts';
import {
  fieldOfStoredKind,
  type ObjectOfKind,
  type Service,
  type StoredKind,
  type StoredObject,
  type Task,
} from '../../proto/model/objects.ts';
import { parseOptions } from '../../proto/model/services/service-options.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { encode, encodeWithRanges } from '../../proto/rpc/protocol.ts';
import { fromRecord, toRecord } from '../legacy/records.ts';
import { kinds, type View } from './view.ts';

type AnyObject = ObjectOfKind[StoredKind];

/**
 * Returns the newest format version that the cluster may store. The default is 2, because version 1 managers also read version 2, although
 * they drop its new fields.
 */
export function clusterVersion(view: View): number {
  const cluster = view.cluster();
  return cluster === undefined ? formatVersion : (cluster.formatVersion ?? 2);
}

/**
 * Converts an object to the form in which the log and snapshots of a cluster of this format version store it. With `isReference`, only the
 * object's ID and version are needed.
 */
export function toStored(kind: StoredKind, object: AnyObject, version: number, isReference = false): ObjectInput {
  const record = version < 3 ? toRecord(kind, object, isReference) : undefined;
  const field = fieldOfStoredKind[kind];
  assert(
    record !== undefined || version >= formatVersion || markOf('Object', field) <= version,
    'the cluster version is too old for this kind',
  );
  const stored = record ?? { [field]: isReference ? { id: object.id, version: object.version } : object };
  return version >= formatVersion ? stored : readableBy(version, stored);
}

/** The encoder for the log and the snapshots of a cluster of this format version. */
export function encoderFor(version: number): typeof encode {
  return version >= markOf('PublishedPort', 'count') ? encodeWithRanges : encode;
}

/** Leaves out the fields that a release of this format version lacks, so that the cluster can return to that release. */
function readableBy(version: number, object: ObjectInput): ObjectInput {
  const stripped = withoutNewerFields('Object', object, Math.max(version, lastHandGatedVersion));
  const refusal = versionRefusal('Object', stripped, version, []);
  if (refusal !== undefined) throw new AppError('failedPrecondition', refusal);
  return stripped;
}

/** Converts a stored object of any format version to its in-memory form. Returns undefined for an unknown kind. */
export function fromStored(written: StoredObject): { kind: StoredKind; object: AnyObject } | undefined {
  const { service, task } = written;
  if (task !== undefined) return { kind: 'TASK', object: withOptions(task, task.labels) };
  if (service !== undefined) return { kind: 'SERVICE', object: withOptions(service, service.spec.labels) };
  const stored = fromRecord(written);
  for (const kind of kinds) {
    const object = stored[fieldOfStoredKind[kind]];
    if (object !== undefined) return { kind, object };
  }
  return undefined;
}

/**
 * Sets a service's or task's `options` from its labels. This is done on every write, so the options match the labels whichever release or
 * component wrote the object.
 */
function withOptions(object: Service | Task, labels: Task['labels']): Service | Task {
  const options = parseOptions(labels);
  if (isEqual(options, object.options)) return object;
  const { options: _stale, ...rest } = object;
  return Object.freeze({ ...rest, ...(options && { options }) });
}

/** Returns `fields` if the cluster stores format version 5. Otherwise returns an empty object, because an older manager would drop them. */
export function sinceVersion5<const Fields extends object>(view: View, fields: Fields): Partial<Fields> {
  return clusterVersion(view) >= 5 ? fields : {};
}
