import type { AppError, ErrorCode } from '../../proto/rpc/error.ts';

/** Exit codes that scripts may rely on. Commands that run a program end with that program's own code. */
export const exitCodes = {
  done: 0,
  failed: 1,
  usage: 2,
  notFound: 3,
  unavailable: 4,
  notConverged: 5,
  rolledBack: 6,
  rollbackFailed: 7,
  changed: 8,
  interrupted: 130,
} as const;

const codeOfError: Partial<Record<ErrorCode, number>> = {
  invalid: exitCodes.usage,
  notFound: exitCodes.notFound,
  unavailable: exitCodes.unavailable,
  timeout: exitCodes.notConverged,
  cancelled: exitCodes.interrupted,
};

export function exitCodeOf({ code }: AppError): number {
  return codeOfError[code] ?? exitCodes.failed;
}
