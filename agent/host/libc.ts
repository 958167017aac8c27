import { getSystemErrorMap } from 'node:util';
import koffi from 'koffi';
import { AppError } from '../../proto/rpc/error.ts';
import type { ErrorCode } from '../../proto/rpc/error.ts';

/** The C library, for the calls that Node lacks. Only this directory may use it. */
export const libc = koffi.load('libc.so.6');

/** O_CLOEXEC, which has the same value in the flags of every call. */
export const closeOnExec = 0o2000000;

const trim: (kept: number) => number = libc.func('int malloc_trim(size_t kept)');

/** Gives memory that the C library has free back to the system: it does so by itself only from the end of its heaps. */
export function returnFreeMemory(): void {
  trim(0);
}

/** The last call's `errno`; read it at once, in the same synchronous stretch. */
export function lastErrno(): number {
  return koffi.errno();
}

const codesOfErrno: Readonly<Record<string, ErrorCode>> = {
  ENOENT: 'notFound',
  ENODEV: 'notFound',
  ESRCH: 'notFound',
  EEXIST: 'alreadyExists',
  EADDRINUSE: 'alreadyExists',
  EPERM: 'forbidden',
  EACCES: 'forbidden',
  EINVAL: 'invalid',
  EBUSY: 'failedPrecondition',
  ENOSPC: 'exhausted',
  EMFILE: 'exhausted',
  ENOMEM: 'exhausted',
  EOPNOTSUPP: 'unsupported',
  ENOSYS: 'unsupported',
};

/** A kernel refusal. `errno` keeps the kernel's own name (`EEXIST`), for callers that treat some refusals as success. */
export class KernelError extends AppError {
  readonly errno: string;

  constructor(action: string, errno: number, detail = '') {
    const [name, text] = getSystemErrorMap().get(-errno) ?? [`errno ${errno}`, 'unknown error'];
    super(codesOfErrno[name] ?? 'internal', `cannot ${action}: ${detail === '' ? text : detail} (${name})`);
    this.name = 'KernelError';
    this.errno = name;
  }
}

/** Throws a `KernelError` that names the action when a call returned -1; else gives the result back. */
export function checked(result: number, action: string): number {
  if (result === -1) throw new KernelError(action, lastErrno());
  return result;
}
