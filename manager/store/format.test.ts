import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { formatVersion } from '../../proto/model/cluster/format-version.ts';
import { encode } from '../../proto/rpc/index.ts';
import { varint } from './frame.ts';
import { createMemoryStore } from './index.ts';

const entry = (id: string, version: number) => ({
  data: encode('Transaction', { id, formatVersion: version, actions: [{ object: { node: { id } } }] }),
});

test('log entries without a version apply; newer entries and snapshots are refused and change nothing', async () => {
  const store = createMemoryStore();
  store.apply([entry('a', 0)]);
  assert.throws(() => store.apply([entry('b', formatVersion + 1)]), /Raft log has format version 8/);
  const record = encode('SnapshotRecord', { formatVersion: formatVersion + 1 });
  await assert.rejects(store.restore(Readable.from([varint(record.length), record])), /snapshot has format version 8/);
  assert.deepEqual(
    store
      .view()
      .list('NODE')
      .map(({ id }) => id),
    ['a'],
  );
});
