import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { VirtualClock, systemClock } from '../../proto/base/index.ts';
import { createNamespace, deleteNamespace } from '../host/index.ts';
import { forwardQuery } from './forward.ts';

it('has no answer for a container that has stopped since it asked', async () => {
  const server = { address: '127.0.0.1', inside: true };
  for (const transport of ['udp', 'tcp'] as const) {
    const request = { packet: Buffer.alloc(12), transport, server, namespace: '/run/no-such-namespace' };
    assert.equal(await forwardQuery({ ...request, clock: systemClock }), undefined);
  }
});

it('has no answer from a server to which there is no route', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'ts-dns-'));
  const namespace = join(directory.path, 'empty');
  createNamespace(namespace);
  try {
    const server = { address: '192.0.2.1', inside: true };
    for (const transport of ['udp', 'tcp'] as const) {
      const request = { packet: Buffer.alloc(12), transport, server, namespace, clock: new VirtualClock() };
      assert.equal(await forwardQuery(request), undefined);
    }
  } finally {
    deleteNamespace(namespace);
  }
});
