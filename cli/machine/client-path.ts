import { resolve } from 'node:path';
import { AppError } from '../../proto/rpc/error.ts';
import { configDirectory } from '../client/context-store.ts';
import type { Io } from '../io.ts';

/** An absolute path in the user's client configuration directory. */
export function clientPath({ env, cwd }: Io, ...parts: readonly string[]): string {
  const directory = configDirectory(env);
  if (directory === undefined) throw new AppError('failedPrecondition', 'set HOME or TALLSHIP_CLIENT_CONFIG');
  return resolve(cwd, directory, ...parts);
}
