import type { Repository } from '../../proto/model/backups/backups.ts';
import { AppError } from '../../proto/rpc/error.ts';

type Place = Pick<Repository, 'target' | 'asOfMs'>;

/** The words to append to the error for a repository that is missing or does not open. Only a bucket can have a history. */
export function historyAdvice({ target, asOfMs }: Place): string {
  if (target.s3 === undefined) return '';
  return asOfMs === undefined
    ? '; if its files were deleted or overwritten, `tsctl backup restore` with --as-of reads the bucket as it was before'
    : '; if it was damaged by then, give --as-of an earlier time, within the history that the bucket keeps';
}

/** Adds that advice to a failure to open the repository. Overwritten files fail in many ways, so every lasting error gets it. */
export function withHistoryAdvice<Result>(opening: Promise<Result>, place: Place): Promise<Result> {
  return opening.catch((error: unknown) => {
    const advice = historyAdvice(place);
    const isLasting = error instanceof AppError && ['notFound', 'forbidden', 'failedPrecondition'].includes(error.code);
    throw isLasting && advice !== '' ? new AppError(error.code, error.message + advice, error) : error;
  });
}
