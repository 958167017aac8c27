import { AppError } from '../../../proto/rpc/error.ts';
import { errorCodeOf, hasErrorCode } from '../../host/index.ts';

/** Turns the tar reader's plain errors into `invalid`. The caller adds the subject to the message. */
export function parseArchive(work: () => void): void {
  try {
    work();
  } catch (error) {
    if (error instanceof Error && !(error instanceof AppError) && !('code' in error)) {
      throw new AppError('invalid', error.message, error);
    }
    throw error;
  }
}

function isCompressionError(error: unknown): boolean {
  return /^(Z_|ZSTD_|ERR_ZLIB)/.test(errorCodeOf(error));
}

/** Whether the archive is corrupt, as opposed to a local or network failure. */
export function isArchiveError(error: unknown): boolean {
  return isCompressionError(error) || (error instanceof AppError && error.code === 'invalid');
}

export function isFullDisk(error: unknown): boolean {
  return hasErrorCode(error, 'ENOSPC', 'EDQUOT');
}

/** Gives a full disk and corrupt compressed data a clear message. Other errors are returned unchanged. */
export function explainError(error: unknown): unknown {
  if (isFullDisk(error)) {
    return new AppError('exhausted', 'does not fit: no space left on device', error);
  }
  if (isCompressionError(error)) return new AppError('invalid', 'has damaged compressed data', error);
  return error;
}
