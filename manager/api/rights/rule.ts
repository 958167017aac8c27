import type { ClientCredential } from '../../../proto/gen/tallship/v1/ClientCredential.ts';
import { hasStack, type ScopedCredential } from '../../../proto/model/rights/rights.ts';
import { AppError, type CallContext, type Implementation, type ServiceName } from '../../../proto/rpc/index.ts';
import type { Store, View } from '../../store/index.ts';

export interface RuleCall<Input, Output, Credential = ScopedCredential> {
  /** Runs the method that the rule guards. */
  readonly next: (input: Input) => Output;
  readonly credential: Credential;
  readonly context: CallContext;
  readonly store: Store;
}

/** Runs in place of a method. It may refuse the call, and change its request or its response. */
type Rule<Method, Credential> = Method extends (input: infer Input, context: CallContext) => infer Output
  ? (input: Input, call: RuleCall<Input, Output, Credential>) => Output
  : never;

export type Rules<Credential = ScopedCredential> = {
  readonly [Name in ServiceName]?: {
    readonly [Method in keyof Implementation<Name>]?: Rule<Implementation<Name>[Method], Credential>;
  };
};

export type AnyRule<Credential> = (input: unknown, call: RuleCall<unknown, unknown, Credential>) => unknown;

export function ruleOf<Credential>(
  rules: Rules<Credential>,
  service: ServiceName,
  method: string,
): AnyRule<Credential> | undefined {
  return Reflect.get(rules[service] ?? {}, method);
}

/**
 * Throws unless the credential may make the request in the state `view`. It may return a request to use instead, which must pass the same
 * check.
 */
export type Check<Request> = (view: View, credential: ScopedCredential, request: Request) => Request | void;

type RequestOf<Method> = Method extends (input: infer Input, context: CallContext) => unknown ? Input : never;

export type Checks = {
  readonly [Name in ServiceName]?: {
    readonly [Method in keyof Implementation<Name>]?: Check<RequestOf<Implementation<Name>[Method]>>;
  };
};

/** A "permission denied" error. `reason` completes a sentence about the credential, such as `cannot use secret db`. */
export function denied({ name }: ClientCredential, reason: string): AppError {
  return new AppError('forbidden', `permission denied: credential ${name} ${reason}`);
}

/** Throws `forbidden` for a stack outside the credential's scope. The error is the same whether or not the stack exists. */
export function requireStackInScope(credential: ScopedCredential, stack: string): void {
  if (hasStack(credential.scope, stack)) return;
  const stacks = credential.scope.stacks.join(', ');
  throw denied(credential, `is limited to the stacks ${stacks}${stack && `, which do not include ${stack}`}`);
}
