import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Registry } from 'prom-client';
import { createLog } from '../../../proto/base/index.ts';
import { systemClock } from '../clock.ts';
import { createMessage } from '../core/index.ts';
import { createMetrics } from '../metrics.ts';
import { Network } from './network.ts';

describe('the ways to other members', () => {
  it('are not opened any more when the member has ended and its last write is done', async () => {
    const self = { raftId: 1, nodeId: 'n1', address: '127.0.0.1:1', clusterId: 'c', epoch: 1 };
    const other = { raftId: 2, nodeId: 'n2', address: '127.0.0.1:1', joining: false };
    let opened = 0;
    const network = new Network({
      self,
      roster: () => ({ members: new Map([[other.raftId, other]]), highestId: 2 }),
      credentials: () => {
        opened += 1;
        throw new Error('nobody is to be reached');
      },
      clock: systemClock,
      log: createLog({ component: 'test', level: 'silent' }),
      metrics: createMetrics(new Registry(), () => undefined),
      countedMs: () => 0,
      silenceMs: () => 1000,
      snapshotFile: () => undefined,
      onLost: () => undefined,
      onRefused: () => undefined,
      onSnapshotSent: () => undefined,
      onSnapshotDamaged: () => undefined,
    });
    network.closeLinks();
    network.send(createMessage({ type: 'appendResponse', from: 1, to: 2 }));
    network.flush();
    await nextTurn();
    assert.equal(opened, 0);
  });
});
