import { AppError } from '../../proto/rpc/index.ts';

/** A version 1 manager serves sessions only over gRPC. Its version is unknown before a session, so the direct one is tried first. */
export async function withGrpcFallback(runSession: (isDirect: boolean) => Promise<void>): Promise<void> {
  try {
    await runSession(true);
  } catch (error) {
    if (!(error instanceof AppError) || error.code !== 'unsupported') throw error;
    await runSession(false);
  }
}
