import { AppError } from '../../proto/rpc/error.ts';
import type { View } from '../store/index.ts';

/**
 * Makes an error about a backup directory's contents name the node that has the directory. The error comes from the node that reads the
 * directory through the relay, and so begins with that node's name. Other errors are returned unchanged.
 */
export function withDirectoryNode(error: unknown, view: View, directoryNodeId: string): unknown {
  const hostname = view.get('NODE', directoryNodeId)?.description.hostname;
  if (!(error instanceof AppError) || hostname === undefined) return error;
  const text = /^(?:\S+: )?(there is no repository at .*|\/.* holds another repository .*)$/s.exec(error.message)?.[1];
  if (text === undefined) return error;
  return new AppError(error.code, `${hostname}: ${text.replace(' on the node that serves it', '')}`, error);
}
