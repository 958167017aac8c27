import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { Cipher, createKey } from '../../../proto/base/cipher.ts';
import { checkDamaged, damage, edits } from '../../../proto/testing/damage.ts';
import type { Entry } from '../core/index.ts';
import { encodeHeader } from './frame.ts';
import { openLog } from './open-log.ts';
import { encryptPayload } from './payload.ts';
import { encodeRecords } from './record.ts';
import { firstFrameAt, readSegment, segmentName } from './segment.ts';

const entry = (index: number): Entry => ({ type: 'normal', term: 1, index, data: Buffer.from(`entry ${index}`) });
const entries = [1, 2, 3, 4].map(entry);
const records = entries.map((one) => ({ entries: [one], hardState: { term: 1, vote: 1, commit: one.index } }));
const clearError = /^the Raft log .*log-0+1 is damaged at byte \d+: /;

for (const cipher of [undefined, new Cipher(createKey())]) {
  describe(`a damaged ${cipher ? 'encrypted' : 'unencrypted'} log segment`, () => {
    const directory = mkdtempSync(join(tmpdir(), 'ts-raft-damaged-'));
    const options = { directory, cipher, segmentBytes: 1024, onFull: () => undefined };
    const path = join(directory, segmentName(1));
    let sample: Buffer;
    let salt: number;

    before(async () => {
      const file = await (await openLog(options)).start();
      for (const record of records) await file.write([record]);
      await file.close();
      const segment = await readSegment(path, 1);
      ({ salt } = segment);
      sample = segment.bytes.subarray(0, segment.bytes.findLastIndex((byte) => byte !== 0) + 16);
    });
    after(() => rmSync(directory, { recursive: true }));

    async function read(bytes: Buffer): Promise<Entry[]> {
      writeFileSync(path, bytes);
      try {
        return (await openLog(options)).contents.entries;
      } finally {
        assert.deepEqual(readFileSync(path), bytes);
      }
    }

    it('is rejected, or read up to what looks like a torn write', async () => {
      assert.deepEqual(await read(sample), entries);
      await checkDamaged(
        edits(['TsLf']),
        async (list) => {
          const found = await read(damage(sample, list));
          assert.deepEqual(found, entries.slice(0, found.length));
        },
        clearError,
      );
    });

    it('gives a clear error when its checksums are correct', async () => {
      const readPayload = (clear: Buffer): Promise<Entry[]> => {
        const payload = encryptPayload(clear, 1, cipher);
        return read(Buffer.concat([sample.subarray(0, firstFrameAt), encodeHeader(salt, 1, payload), payload]));
      };
      await checkDamaged(edits(), (list) => readPayload(damage(encodeRecords(records), list)), clearError);
      const gap = encodeRecords([{ entries }, { entries: [entry(2 ** 40)] }]);
      await assert.rejects(readPayload(gap), { message: clearError });
    });
  });
}
