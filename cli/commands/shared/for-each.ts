import { AppError } from '../../../proto/rpc/error.ts';
import { note, type Io } from '../../base/io.ts';

/** Acts on every argument even if some fail, as Docker's `rm` commands do. Reports each failure and throws the last. */
export async function forEachArgument(
  io: Io,
  references: readonly string[],
  act: (reference: string) => Promise<void>,
): Promise<void> {
  let failure: AppError | undefined;
  for (const reference of references) {
    try {
      await act(reference);
    } catch (error) {
      if (failure !== undefined) note(io, `tsctl: ${failure.message}`);
      if (!(error instanceof AppError) || error.code === 'unavailable' || io.signal.aborted) throw error;
      failure = error;
    }
  }
  if (failure !== undefined) throw failure;
}
