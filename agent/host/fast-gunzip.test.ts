import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { skipUnless } from '../../proto/testing/requirements.ts';
import { FastGunzip } from './fast-gunzip.ts';

const isMissing = skipUnless(FastGunzip.open(), 'libisal2 is not installed');

/** Feeds small pieces and gives small buffers, so that every kind of boundary is met. */
function unpack(data: Buffer): Buffer {
  const gunzip = FastGunzip.open();
  assert.ok(gunzip !== undefined);
  const found: Buffer[] = [];
  for (let start = 0; start < data.length; start += 97) {
    found.push(...gunzip.write(Buffer.from(data.subarray(start, start + 97)), () => Buffer.alloc(61)));
  }
  gunzip.end();
  return Buffer.concat(found);
}

test('all members of a gzip stream are unpacked, and what follows them is passed over', { skip: isMissing }, () => {
  const parts = [randomBytes(5000), Buffer.alloc(0), Buffer.alloc(70_000, 'many of the same ')];
  const packed = Buffer.concat([...parts.map((part) => gzipSync(part)), Buffer.alloc(300)]);
  assert.ok(unpack(packed).equals(Buffer.concat(parts)));
});

test('damaged and short gzip streams are refused with the codes of zlib', { skip: isMissing }, () => {
  const packed = gzipSync(randomBytes(5000));
  assert.throws(() => unpack(packed.subarray(0, -1)), { code: 'Z_BUF_ERROR' });
  packed.fill(0, 3000, 3010);
  assert.throws(() => unpack(packed), { code: 'Z_DATA_ERROR' });
});
