import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodesByAnyId } from '../../../proto/model/cluster/node-ids.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { RaftStatus } from '../../raft/index.ts';
import { present, withoutStorage } from './present.ts';

test("clients do not see a service's failed releases, or the digests of its stack", () => {
  const failedReleases = { releases: [{ release: 'digest', atMs: 1 }] };
  const stored = decode(
    'Service',
    encode('Service', { id: 'web', failedReleases, stackBaseline: { serviceReleases: ['digest'] } }),
  );
  const { service } = present('SERVICE', stored, {} as RaftStatus);
  assert.equal(stored.failedReleases?.releases.length, 1);
  assert.deepEqual([service?.id, service?.failedReleases, service?.stackBaseline], ['web', undefined, undefined]);
});

test('clients see the former IDs of a node, but not its inventory', () => {
  const storage = { formerNodeIds: ['old'], entries: [{ source: 'db' }] };
  const node = withoutStorage(decode('Node', encode('Node', { id: 'new', description: { storage } })));
  assert.equal(nodesByAnyId([node]).get('old')?.id, 'new');
  assert.deepEqual(node.description.storage?.entries, []);
});
