import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { emptyConfState, MemoryStorage, RawNode } from './core/index.ts';
import { Reads } from './reads.ts';
import { Cores } from './testing/cores.ts';

it('a read times out if its index is never applied', async () => {
  const metadata = { index: 1, term: 1, confState: { ...emptyConfState, voters: [1] } };
  const storage = new MemoryStorage({ metadata, data: new Uint8Array(0) });
  const core = new RawNode({
    id: 1,
    storage,
    random: () => 0,
    electionTicks: 10,
    heartbeatTicks: 1,
    inflightMessagesMax: 1,
  });
  const reads = new Reads({ core, applied: () => 1, timeoutTicks: 30, run: 1 });
  core.campaign();
  while (core.hasReady()) {
    const { entries, readStates } = core.ready();
    storage.append(entries);
    core.advance();
    reads.confirm(readStates);
  }
  // The leader sends the read index, then goes silent.
  const read = assert.rejects(reads.add(), { code: 'unavailable' });
  reads.flush();
  reads.confirm(core.ready().readStates);
  for (let tick = 0; tick < 40; tick += 1) reads.tick();
  await read;
});

it('a read that arrives after a request was sent waits for the next, and callers abort separately', async () => {
  const cores = new Cores();
  const core = cores.get(1);
  const reads = new Reads({ core, applied: () => core.committed, timeoutTicks: 30, run: 1 });
  const confirm = (): void => {
    const [heartbeat] = cores.take(1);
    assert.ok(heartbeat);
    for (const response of cores.step(heartbeat)) core.step(response);
    const { readStates } = core.ready();
    core.advance();
    reads.confirm(readStates);
  };
  const done: string[] = [];
  const abort = new AbortController();
  const aborted = assert.rejects(reads.add(abort.signal), { name: 'AbortError' });
  void reads.add().then(() => done.push('early'));
  reads.flush();
  void reads.add().then(() => done.push('late'));
  abort.abort();
  await aborted;
  confirm();
  await nextTurn();
  assert.deepEqual(done, ['early']);
  reads.flush();
  confirm();
  await nextTurn();
  assert.deepEqual(done, ['early', 'late']);
});
