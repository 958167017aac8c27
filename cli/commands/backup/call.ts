import type { Client } from '../../../proto/rpc/client.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';

/** Retries across a change of leader. */
export async function callBackups<T>(
  context: Context,
  send: (api: Client<'Backups'>, options: { signal: AbortSignal }) => Promise<T>,
): Promise<T> {
  const control = await context.control();
  try {
    return await control.call((_, options) => send(control.service('Backups'), options));
  } catch (error) {
    if (toAppError(error).code !== 'unsupported') throw error;
    throw new AppError('unsupported', 'the managers are too old for backups; upgrade all of them', error);
  }
}
