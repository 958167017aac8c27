import { Metadata, type ServiceError, type StatusObject } from '@grpc/grpc-js';
import {
  AppError,
  errorCodes,
  isErrorReason,
  reasonHeader,
  toAppError,
  UntrustedError,
  type ErrorCode,
} from './error.ts';

const codeKey = 'ts-code';
/** The gRPC metadata key with which a follower names the leader's address (`host:port`). */
export const leaderKey = 'ts-leader';
/** The response header with a warning for the user. It is binary, because other headers can hold only ASCII. */
export const warningKey = 'ts-warning-bin';

/**
 * Matches RST_STREAM with code 0 or 2. grpc-js reports both as internal errors, but they mean that the connection ended during the call.
 * For example, a server closes the connection of a client that misses a keepalive.
 */
const lostConnection = /^Received RST_STREAM with code [02] /;

/** The gRPC status for an error: its code, reason and message. An internal error's text is not sent. */
export function toStatus(error: unknown): StatusObject {
  const known = toAppError(error);
  const metadata = new Metadata();
  metadata.set(codeKey, known.code);
  if (known.reason !== undefined) metadata.set(reasonHeader, known.reason);
  if (known instanceof NotLeaderError && known.leader !== undefined) metadata.set(leaderKey, known.leader);
  const details =
    known.code === 'internal' ? 'internal error; see the log of the node that handled the request' : known.message;
  return { code: errorCodes[known.code].grpc, details, metadata };
}

/** Converts a gRPC error back into an `AppError` on the caller's side. This is the inverse of `toStatus`. */
export function fromServiceError(error: ServiceError): AppError {
  const sent = error.metadata?.get(codeKey)[0]?.toString();
  const leader = error.metadata?.get(leaderKey)[0]?.toString();
  if (sent === undefined && lostConnection.test(error.details))
    return new AppError('unavailable', 'the connection was lost', error);
  const code = isErrorCode(sent) ? sent : (codeOfStatus(error.code) ?? 'internal');
  if (leader !== undefined) return new NotLeaderError(error.details, leader);
  const reason = error.metadata?.get(reasonHeader)[0];
  if (isErrorReason(reason)) return new AppError(reason, error.details, error);
  // Extract why grpc-js could not connect from the error's details, which is the only place where it says so.
  const unconnected = /Last error: (?:Error: )?(.*?)\.? Resolution note:/s.exec(error.details)?.[1];
  if (unconnected?.includes('certificate')) return new UntrustedError(unconnected);
  // grpc-js gives this text and a timestamp when the peer closes the connection without an error.
  if (unconnected?.startsWith('Failed to connect ('))
    return new AppError(code, 'the connection was closed before the server answered', error);
  if (unconnected !== undefined) return new AppError(code, unconnected, error);
  return new AppError(code, error.details === '' ? error.message : error.details, error);
}

/**
 * The error of a manager that is not the leader, for a request that only the leader can answer. `leader` is the leader's address, if known.
 */
export class NotLeaderError extends AppError {
  readonly leader: string | undefined;

  constructor(message: string, leader?: string) {
    super('noLeader', message);
    this.leader = leader;
  }
}

function isErrorCode(name: string | undefined): name is ErrorCode {
  return name !== undefined && Object.hasOwn(errorCodes, name);
}

/** The error code for a gRPC status. Undefined for statuses that Tallship never sends. */
export function codeOfStatus(status: number): ErrorCode | undefined {
  return Object.keys(errorCodes)
    .filter(isErrorCode)
    .find((code) => errorCodes[code].grpc === status);
}
