import type { Cipher } from '../../../proto/base/cipher.ts';
import { decrypt } from '../decrypt.ts';
import type { Frame } from './frame.ts';
import type { SegmentFormat } from './segment.ts';

/** A frame's checksum covers the ciphertext, so torn writes are detected without a key. */
export function encryptPayload(payload: Buffer, sequence: number, cipher: Cipher | undefined): Buffer {
  return cipher?.encrypt(payload, `log ${sequence}`) ?? payload;
}

/** Always a copy, because entries would keep the whole file in memory. Undefined if the frame was altered; throws if its key is missing. */
export function decryptPayload(
  { payload, sequence }: Frame,
  { path, isEncrypted }: SegmentFormat,
  cipher: Cipher | undefined,
): Buffer | undefined {
  return isEncrypted ? decrypt(cipher, payload, `log ${sequence}`, path) : Buffer.from(payload);
}
