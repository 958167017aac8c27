import { toAppError } from '../../proto/rpc/error.ts';

/** Undefined in place of a `notFound` error. */
export async function ifFound<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (toAppError(error).code === 'notFound') return undefined;
    throw error;
  }
}
