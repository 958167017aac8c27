import { describeFault, type Fault } from '../model/health/faults/fault.ts';
import { AppError, type ErrorCode } from './error.ts';

/** An error that carries its fault, so that a caller can record the fault or decide by its kind. */
export class FaultError extends AppError {
  readonly fault: Fault;

  constructor(code: ErrorCode, fault: Fault, { message = describeFault(fault), cause }: Details = {}) {
    super(code, message, cause);
    this.fault = fault;
  }
}

interface Details {
  /** Default: the fault's sentence. */
  readonly message?: string;
  readonly cause?: unknown;
}
