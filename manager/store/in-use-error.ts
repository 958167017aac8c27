import { AppError } from '../../proto/rpc/index.ts';

/** Refuses the removal of a network, secret or config. `users` are the names of the services that use it. */
export function inUseError(kind: string, name: string, users: readonly string[]): AppError {
  const message = `${kind.toLowerCase()} ${name} is used by ${users.join(', ')}; remove or update these services first`;
  return new AppError('failedPrecondition', message, undefined, users);
}
