import assert from 'node:assert/strict';
import { it } from 'node:test';
import { emptyConfState, MemoryStorage, RawNode } from './core/index.ts';
import { Reads } from './reads.ts';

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
