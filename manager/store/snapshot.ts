import { setImmediate } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import type { SnapshotRecordInput } from '../../proto/gen/tallship/v1/SnapshotRecord.ts';
import type { StoredKind } from '../../proto/model/index.ts';
import { AppError, encode } from '../../proto/rpc/index.ts';
import { readSnapshot, type SnapshotOptions } from '../../proto/rpc/objects/snapshot.ts';
import { clusterVersion, encoderFor, fromStored, toStored } from './encoding.ts';
import { asField, varint } from './frame.ts';
import { put, type Table } from './table.ts';
import { kinds, View, type Tables } from './view.ts';

/** The size limits of one snapshot record. A record is sent as one message, and encoding it blocks the event loop. */
const recordObjectsMax = 256;
const recordBytesMax = 1024 * 1024;
/** The protobuf field number of `SnapshotRecord.objects`. */
const objectsField = 2;

/** Encodes a view as a stream of snapshot records. Other work can run between records, which is safe because a view is immutable. */
export async function* encodeView(view: View): AsyncGenerator<Buffer> {
  const header = { storeVersion: view.version, formatVersion: clusterVersion(view) };
  const end = { objects: 0, crc32: 0 };
  for await (const objects of piecesOf(view)) {
    const bytes = frame(header, objects);
    end.objects += objects.length;
    end.crc32 = crc32(bytes, end.crc32);
    yield bytes;
  }
  yield frame({ ...header, end });
}

/** Yields the view's encoded objects in batches, each small enough for one snapshot record. */
async function* piecesOf(view: View): AsyncGenerator<Buffer[]> {
  const version = clusterVersion(view);
  const encodeObject = encoderFor(version);
  let objects: Buffer[] = [];
  let bytes = 0;
  for (const kind of kinds) {
    for (const object of view.tables[kind].byId.values()) {
      const encoded = encodeObject('Object', toStored(kind, object, version));
      objects.push(encoded);
      bytes += encoded.length;
      if (objects.length < recordObjectsMax && bytes < recordBytesMax) continue;
      yield objects;
      objects = [];
      bytes = 0;
      await setImmediate();
    }
  }
  // Yield the last batch even if it is empty, because its record carries the version of an empty store.
  yield objects;
}

function frame(record: SnapshotRecordInput, objects: readonly Buffer[] = []): Buffer {
  const parts = [encode('SnapshotRecord', record), ...objects.flatMap((object) => asField(objectsField, object))];
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  return Buffer.concat([varint(length), ...parts]);
}

/** Reads what `encodeView` wrote. Throws `invalid` when the bytes are cut off or damaged. */
export async function decodeView(chunks: AsyncIterable<Uint8Array>, options?: SnapshotOptions): Promise<View> {
  const tables: Record<StoredKind, unknown> = { ...View.empty().tables };
  const edit = Symbol('restore');
  let version = 0;
  for await (const { storeVersion, objects } of readSnapshot(chunks, options)) {
    version = storeVersion;
    for (const stored of objects) {
      const content = fromStored(stored);
      if (content === undefined) throw new AppError('invalid', 'the snapshot contains an object of an unknown kind');
      tables[content.kind] = put(tables[content.kind] as Table<StoredKind>, content.object, edit);
    }
  }
  return new View(version, tables as Tables);
}
