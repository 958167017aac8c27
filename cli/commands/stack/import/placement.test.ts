import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import type { Node } from '../../../../proto/model/index.ts';
import type { Import } from './node-steps.ts';
import { requireShares } from './placement.ts';

/** An import into a cluster whose node has files at the paths in `taken`. */
function importWith(taken: readonly string[]): Import {
  const hijack = async (): Promise<{ socket: PassThrough }> => {
    const reply = Buffer.from(JSON.stringify({ taken }));
    const header = Buffer.from([2, 0, 0, 0, 0, 0, 0, reply.length]);
    return { socket: new PassThrough().end(Buffer.concat([header, reply])) };
  };
  const context = { engine: async () => ({ hijack }), io: { signal: new AbortController().signal } };
  return { context, daemon: { importId: 'import' } } as never;
}

test('an import refuses a share of which the nodes have only the empty mount point', async () => {
  const nodes = [{ id: 'n1', description: { hostname: 'h1' } } as Node];
  const shares = [{ path: '/mnt/nas', isEmpty: false }];
  await assert.rejects(requireShares(importWith([]), nodes, shares), /\/mnt\/nas is on a network file system that no/);
  await requireShares(importWith(['/mnt/nas']), nodes, shares);
});
