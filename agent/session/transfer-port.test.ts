import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLog, systemClock } from '../../proto/base/index.ts';
import { TransferPort } from './transfer-port.ts';

test('a node logs that another one has sent it 64 MiB or more through the leader', (t) => {
  const log = createLog({ component: 'test', level: 'silent' });
  const info = t.mock.method(log, 'info');
  const port = new TransferPort({ credentials: () => assert.fail(), clock: systemClock, log });
  const grant = { secret: '', peerId: 'a', peerAddress: '10.0.0.1', roots: '' };
  port.note(grant, 'relayed', (64 << 20) - 1);
  port.note(grant, 'direct', 64 << 20);
  port.note({ ...grant, peerId: '' }, 'relayed', 64 << 20);
  assert.equal(info.mock.callCount(), 0);
  port.note(grant, 'relayed', 64 << 20);
  assert.match(String(info.mock.calls[0]?.arguments[1]), /^received data through the leader; allow 2378/);
});
