import type { Cipher } from '../../proto/base/cipher.ts';
import { AppError } from '../../proto/rpc/index.ts';

/** For a message whose checksum is right: an unknown key is then neither damage nor a torn write, and throws. Undefined if it was altered. */
export function decrypt(
  cipher: Cipher | undefined,
  message: Buffer,
  context: string,
  path: string,
): Buffer | undefined {
  if (cipher?.hasKeyFor(message) === true) return cipher.decrypt(message, context);
  throw new AppError(
    'failedPrecondition',
    `${path} is encrypted with a key that this manager does not have, and was left unchanged: ` +
      'put back the agent/keyring.json that belongs to it, or remove the manager from the cluster and rejoin it',
  );
}
