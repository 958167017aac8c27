import { AppError } from '../error.ts';

/** The HTTP header that a manager adds to the requests of a read-only credential. The header can only remove rights, never grant them. */
export const readOnlyHeader = 'tallship-read-only';

export function isReadOnly(headers: Readonly<Record<string, unknown>>): boolean {
  return headers[readOnlyHeader] !== undefined;
}

export function deniedToReadOnly(action: string): AppError {
  return new AppError('forbidden', `permission denied: a read-only credential cannot ${action}`);
}

/** Whether the error is a refusal of `deniedToReadOnly` that names an HTTP request which writes, instead of the user's action. */
export function isWriteDeniedToReadOnly({ code, message }: AppError): boolean {
  return code === 'forbidden' && /a read-only credential cannot (?:POST|PUT|DELETE) \//.test(message);
}
