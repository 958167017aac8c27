import { AppError } from '../../proto/rpc/index.ts';

/**
 * A version 1 manager serves sessions only over gRPC, and one before version 4 takes logs only over gRPC. A manager's version is
 * unknown beforehand, so a direct call is tried first.
 */
export async function withGrpcFallback<T>(call: (isDirect: boolean) => Promise<T>): Promise<T> {
  try {
    return await call(true);
  } catch (error) {
    if (!(error instanceof AppError) || error.code !== 'unsupported') throw error;
    return call(false);
  }
}
