import { AppError } from '../../proto/rpc/error.ts';

/** An agent takes a tunnel address that it does not know for a task's, and says so only in words. */
export function isUnknownAddress(error: unknown, address: string): boolean {
  return error instanceof AppError && error.message.startsWith(`task ${address} `);
}
