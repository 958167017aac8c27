import { AppError } from '../../../proto/rpc/error.ts';
import { errorCodeOf, hasErrorCode } from '../../host/index.ts';

/** Marks errors of the archive itself: their text has no subject yet. */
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

function isCompressionFault(error: unknown): boolean {
  return /^(Z_|ZSTD_|ERR_ZLIB)/.test(errorCodeOf(error));
}

/** Whether the data is at fault, and not this host or the network. */
export function isArchiveFault(error: unknown): boolean {
  return isCompressionFault(error) || (error instanceof AppError && error.code === 'invalid');
}

export function isFullDisk(error: unknown): boolean {
  return hasErrorCode(error, 'ENOSPC', 'EDQUOT');
}

/** The fault in words; other errors as they are. */
export function explainFault(error: unknown): unknown {
  if (isFullDisk(error)) {
    return new AppError('exhausted', 'does not fit: no space left on device', error);
  }
  if (isCompressionFault(error)) return new AppError('invalid', 'has damaged compressed data', error);
  return error;
}
