import type { Change } from '../../../proto/gen/tallship/v1/Change.ts';
import type { ChangeAction } from '../../../proto/gen/tallship/v1/ChangeAction.ts';
import { unwrap, type KnownKind, type ObjectOfKind } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';

/** A request to create, update or delete one object, as the client sent it. */
export interface ObjectChange<K extends KnownKind> {
  readonly kind: K;
  readonly action: ChangeAction;
  readonly object: ObjectOfKind[K];
  readonly force: boolean;
  /** Whether the change is a step of a stack's deploy or rollback. */
  readonly isDeployed?: boolean;
  /** Whether the change is part of a stack's rollback. */
  readonly isRestored?: boolean;
  /** Whether the autoscaler asks for the change. */
  readonly isAutoscaled?: boolean;
}

export type AnyObjectChange = { [K in KnownKind]: ObjectChange<K> }[KnownKind];

export function parseChange({ action, object, force }: Change): AnyObjectChange {
  const content = unwrap(object);
  if (content === undefined) throw new AppError('invalid', 'a change has no object');
  return { ...content, action, force } as AnyObjectChange;
}

/** Throws `invalid` with all problems, if there are any. */
export function refuse(problems: readonly string[]): void {
  if (problems.length > 0) throw new AppError('invalid', problems.join('; '));
}

export function parseDeployedChange(change: Change): AnyObjectChange {
  return { ...parseChange(change), isDeployed: true };
}

export function invalid(message: string): AppError {
  return new AppError('invalid', message);
}

/** Throws one error that lists all problems, one per line. The first problem decides the error code, and so the exit code. */
export function refuseAll(errors: readonly AppError[]): void {
  const [first] = errors;
  if (first === undefined) return;
  const messages = new Set(errors.map(({ message }) => message));
  const mentions = errors.flatMap((error) => error.mentions ?? []);
  throw new AppError(first.reason ?? first.code, [...messages].join('\n'), undefined, mentions);
}
