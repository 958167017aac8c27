import assert from 'node:assert/strict';
import { test } from 'node:test';
import { installMachine } from '../machine/hooks.ts';
import { crashAtSteps, directory, expectWhole, filesOf, open, populate, run, sweeps } from './encrypted-disk.ts';

installMachine();
const { cipherOf } = await import('../../../proto/base/cipher.ts');
const { Disk } = await import('../../../manager/raft/disk.ts');
const { runChaos } = await import('./chaos.ts');

for (const sweep of sweeps) {
  test(`a ${sweep.crash} at a sample of the steps of a ${sweep.name} loses nothing and leaves no clear copy`, () =>
    crashAtSteps(sweep, 'sample'));
}

test('a wrong or missing key changes no file, even when only the last write has it', async () => {
  const machine = await populate(1, 'old');
  const expectRefusal = async (file: string, ...keys: string[]): Promise<void> => {
    const before = filesOf(machine);
    await assert.rejects(
      run(machine, () => open(...keys)),
      new RegExp(`${file}-\\S+ is encrypted with a key that this manager does not have`),
    );
    assert.deepEqual(filesOf(machine), before);
  };
  await run(machine, async () => {
    const cipher = cipherOf(['old']);
    const { disk } = await Disk.open({ directory, cipher, segmentBytes: 2048, cacheBytes: 0, onFull: () => undefined });
    cipher?.use('new');
    await disk.close();
  });
  await expectRefusal('snapshot');
  await expectRefusal('snapshot', 'wrong');
  await expectRefusal('log', 'old');
  await run(machine, () => expectWhole('new', 'old'));
});

test('a migration on a full disk fails and can be repeated', async () => {
  const machine = await populate(1);
  machine.disk.isFull = true;
  await assert.rejects(
    run(machine, () => open('new')),
    /ENOSPC/,
  );
  machine.disk.isFull = false;
  await run(machine, () => expectWhole('new'));
});

for (const seed of [1, 2]) {
  test(`Raft stays safe under faults while its keys rotate (seed ${seed})`, async () => {
    const { violation } = await runChaos({ seed, troubleMs: 10_000, isEncrypted: true });
    assert.equal(violation?.message, undefined);
  });
}
