import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { AppError, serve, TlsListener } from '../../../proto/rpc/index.ts';
import { createRoot } from '../../../proto/rpc/tls/certificates.ts';
import { createMessage } from '../core/index.ts';
import { writeSnapshot } from '../snapshots/snapshot-file.ts';
import { clusterId, issueCredentials } from '../testing/cluster.ts';
import { sendSnapshot } from './snapshot-sender.ts';

test("a receiver's error is not reported as damage to the sender's snapshot", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'ts-snapshot-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const credentials = await issueCredentials(await createRoot(clusterId, Date.now()), 'n1');
  const refuse = (): Promise<never> => Promise.reject(new AppError('failedPrecondition', 'no data key'));
  const server = await serve({
    address: '127.0.0.1:0',
    listener: new TlsListener(credentials),
    services: { RaftTransport: { Join: refuse, Stream: refuse, SendSnapshot: refuse, GetHistory: refuse } },
    onError: () => undefined,
  });
  t.after(() => server.stop(0));
  const confState = { voters: [1, 2], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  // The state exceeds what the stream buffers, so the refusal arrives during a write.
  const state = Readable.from(Array.from({ length: 32 }, () => Buffer.alloc(1 << 20)));
  const roster = { members: new Map(), highestId: 2 };
  const source = await writeSnapshot(directory, { index: 1, term: 1, confState }, roster, state);
  const sending = sendSnapshot({
    self: { raftId: 1, nodeId: 'n1', address: '127.0.0.1:1', clusterId, epoch: 1 },
    peer: { raftId: 2, nodeId: 'n2', address: `127.0.0.1:${server.port}` },
    credentials,
    message: createMessage({ type: 'snapshot', from: 1, to: 2, snapshot: source.snapshot }),
    source,
    signal: t.signal,
  });
  await assert.rejects(sending, { code: 'unavailable', message: 'no data key' });
});
