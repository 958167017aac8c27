import { describeCause } from '../base/cause.ts';

/**
 * The closed set of outcomes that may cross a boundary between programs. Each maps to one gRPC status and one HTTP status of
 * the Docker Engine API, so that a message keeps its meaning whichever way it leaves.
 */
export const errorCodes = {
  invalid: { grpc: 3, http: 400 },
  unauthenticated: { grpc: 16, http: 401 },
  forbidden: { grpc: 7, http: 403 },
  notFound: { grpc: 5, http: 404 },
  alreadyExists: { grpc: 6, http: 409 },
  conflict: { grpc: 10, http: 409 },
  failedPrecondition: { grpc: 9, http: 409 },
  exhausted: { grpc: 8, http: 507 },
  cancelled: { grpc: 1, http: 499 },
  timeout: { grpc: 4, http: 504 },
  unavailable: { grpc: 14, http: 503 },
  unsupported: { grpc: 12, http: 501 },
  internal: { grpc: 13, http: 500 },
} as const;

export type ErrorCode = keyof typeof errorCodes;

/** The error cases that a caller must tell apart from others with the same code. Each reason maps to its error code. */
const errorReasons = {
  /** The request reached no leader, so it had no effect. */
  noLeader: 'unavailable',
  /** The node has no session with the leader, so nothing was sent to it. */
  nodeDisconnected: 'unavailable',
  /** The caller runs from a copy of a node's disk, and another host has acted as that node since the copy was made. */
  nodeTaken: 'alreadyExists',
  /** The calling manager's disk is outdated, because a follower has recorded a newer state of that disk. */
  diskOutdated: 'conflict',
  /** The manager's history lacks changes that the calling node has seen, so the node must not act on its answer. */
  historyBehind: 'unavailable',
  /** A manager asks to rejoin, but no leader can be elected without it. It must first join Raft with an empty log. */
  voteNeeded: 'unavailable',
  /** A volume cannot be given to another node, because other nodes still reach the host that has it, which may still be writing. */
  hostReachable: 'failedPrecondition',
  /** A container cannot have its address on a network now, but may later. */
  addressUnavailable: 'failedPrecondition',
  /** A copy does not fit on its file system, even without the checkpoints that may be evicted. */
  noSpace: 'failedPrecondition',
  nameTaken: 'alreadyExists',
  portTaken: 'alreadyExists',
  unknownRoute: 'notFound',
} as const satisfies Record<string, ErrorCode>;

export type ErrorReason = keyof typeof errorReasons;

/** The gRPC metadata key and HTTP response header that carries the reason. Older peers send none. */
export const reasonHeader = 'ts-reason';

export function isErrorReason(name: unknown): name is ErrorReason {
  return typeof name === 'string' && Object.hasOwn(errorReasons, name);
}

/**
 * The one error class that leaves a component. The message is one lower-case sentence that names the object and what to do next;
 * it is shown to users as it is. Programs decide on `code` and `reason` only. The cause stays on this machine, for the log.
 */
export class AppError extends Error {
  readonly code: ErrorCode;
  readonly reason: ErrorReason | undefined;
  /** The names of the services in the message that may be another stack's. Some readers may not see them, so they are never sent. */
  readonly mentions: readonly string[] | undefined;

  /** `kind` is an error code, or a reason, which implies its code. */
  constructor(kind: ErrorCode | ErrorReason, message: string, cause?: unknown, mentions?: readonly string[]) {
    super(message, cause === undefined ? undefined : { cause });
    this.name = 'AppError';
    this.code = isErrorReason(kind) ? errorReasons[kind] : kind;
    this.reason = isErrorReason(kind) ? kind : undefined;
    this.mentions = mentions;
  }
}

/** Converts any thrown value to an `AppError`. Other errors get the code `internal` and keep the text of their causes. */
export function toAppError(error: unknown): AppError {
  if (error instanceof AppError) return error;
  return new AppError('internal', describeCause(error), error);
}

/** The server's certificate was rejected. Retrying does not help. */
export class UntrustedError extends AppError {
  constructor(reason: string) {
    const now = new Date().toISOString();
    super('unavailable', `the manager is not trusted: ${reason}; check this host's clock, which reads ${now}`);
  }
}
