import { AppError } from '../../proto/rpc/error.ts';
import type { View } from '../store/index.ts';

/**
 * Adds the node that has the backup directory to an error that may be about that directory. The error comes from the node that reads the
 * directory through the relay, and names only that node. A tunnel delivers every error of an agent as `failedPrecondition`, so that
 * code counts too if the step does little more than open the repository.
 */
export function withDirectoryNode(error: unknown, view: View, directoryNodeId: string, isOpening = false): unknown {
  const hostname = view.get('NODE', directoryNodeId)?.description.hostname;
  if (!(error instanceof AppError) || hostname === undefined) return error;
  if (error.code !== 'notFound' && !(isOpening && error.code === 'failedPrecondition')) return error;
  return new AppError(error.code, `${error.message} (the backup directory is on ${hostname})`, error);
}
