import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../proto/rpc/index.ts';
import { LogWriter } from './log-writer.ts';

test('forgets the cursors of removed tasks, and reads them again for late lines', async () => {
  const stored = new Map<string, Uint8Array>();
  let reads = 0;
  const writer = new LogWriter(
    {
      epoch: 'epoch',
      hasSpace: () => Promise.resolve(true),
      append: (_, subject, data) => Promise.resolve(void stored.set(subject, data)),
      last: (_, subject) => {
        reads += 1;
        return Promise.resolve(stored.get(subject));
      },
      read: () => assert.fail('no task has published lines'),
    },
    (id) => id === 'running',
  );
  const append = async (taskId: string, start: string, end: string): Promise<string | undefined> => {
    const batch = { serviceId: 'web', taskId, start: { position: start }, end: { position: end }, records: [{}] };
    return (await writer.append('node', [decode('LogBatch', encode('LogBatch', batch))]))[0]?.position;
  };
  await append('running', '', '1');
  for (let index = 0; index < 1000; index++) await append(`removed-${index}`, '', '1');

  reads = 0;
  assert.equal(await append('running', '1', '2'), '2');
  assert.equal(reads, 0);
  assert.equal(await append('removed-0', '1', '2'), '2');
  assert.equal(reads, 1);
});
