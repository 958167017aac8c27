import assert from 'node:assert/strict';
import { it } from 'node:test';
import { systemClock } from '../../proto/base/index.ts';
import { forwardQuery } from './forward.ts';

it('has no answer for a container that has stopped since it asked', async () => {
  const server = { address: '127.0.0.1', inside: true };
  for (const transport of ['udp', 'tcp'] as const) {
    const request = { packet: Buffer.alloc(12), transport, server, namespace: '/run/no-such-namespace' };
    assert.equal(await forwardQuery({ ...request, clock: systemClock }), undefined);
  }
});
