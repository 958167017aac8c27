/** The single place that decides who may call the user-facing services, and which manager answers a call. */
import { listSome } from '../../../proto/base/text/list-some.ts';
import type { ChangeRequest } from '../../../proto/gen/tallship/v1/ChangeRequest.ts';
import type { ClientCredential } from '../../../proto/gen/tallship/v1/ClientCredential.ts';
import type { ListProblemsRequest } from '../../../proto/gen/tallship/v1/ListProblemsRequest.ts';
import {
  hasRole,
  holderOf,
  isScoped,
  type MethodRole,
  type ScopedCredential,
} from '../../../proto/model/rights/rights.ts';
import { AppError, type CallContext, type Implementations, type ServiceName } from '../../../proto/rpc/index.ts';
import type { RaftNode } from '../../raft/index.ts';
import type { Store, View } from '../../store/index.ts';
import { requireOperator } from './require-operator.ts';
import { auditCall, isChange } from '../audit/audit-call.ts';
import type { AuditLog } from '../audit/audit-log.ts';
import { requireSupported, requireUpgraded } from '../cluster/feature-gate.ts';
import { credentialKey, type LeaderClient } from '../leader-client.ts';
import { describeLeaderless } from '../cluster/leaderless.ts';
import type { ListWithoutQuorum } from '../health/quorum.ts';
import { authorizeCall, currentCredential } from './authorize-call.ts';
import { forward } from './forward.ts';
import { intercept, type AnyMethod, type Call } from './intercept.ts';
import { redactions } from './redactions.ts';
import { denied, requireStackInScope, ruleOf, type AnyRule } from './rule.ts';
import { scopedReads } from './scoped-reads.ts';
import { scopedTunnel } from './scoped-tunnel.ts';
import { scopedWrites } from './scoped-writes.ts';

export interface GuardOptions {
  readonly store: Store;
  readonly raft: Pick<RaftNode, 'status' | 'linearizableRead'>;
  readonly leader: Pick<LeaderClient, 'isLeading' | 'to'> & Partial<Pick<LeaderClient, 'steppedAside'>>;
  readonly audit?: Pick<AuditLog, 'record'>;
  readonly listWithoutQuorum?: ListWithoutQuorum;
  /** The names of the nodes that refuse this manager as their leader. It is empty on a follower. */
  readonly nodesAhead?: () => readonly string[];
}

/**
 * Wraps the services so that each method's access options are enforced. The wrapped services assume that they run on the leader, and do not
 * check the caller.
 */
export function guardServices(services: Implementations, options: GuardOptions): Implementations {
  const { audit, store } = options;
  return intercept(services, (call, own) => {
    const { isForwarded, requestStream, responseStream } = call.method;
    const serve = isForwarded && responseStream && !requestStream ? untilSteppedAside(own, options.leader) : own;
    const run = async (input: unknown): Promise<unknown> => {
      const response = await guard({ ...call, input }, serve, options);
      warnOfRefusal(call, options.nodesAhead?.() ?? []);
      return response;
    };
    return audit === undefined ? run(call.input) : auditCall(call, run, audit, store);
  });
}

/** Makes a method's stream fail when this manager steps aside, so that its client asks the new leader instead of waiting for changes. */
function untilSteppedAside(own: AnyMethod, leader: GuardOptions['leader']): AnyMethod {
  return async function* (request, context) {
    const { steppedAside } = leader;
    const signal = steppedAside === undefined ? context.signal : AbortSignal.any([context.signal, steppedAside]);
    try {
      yield* (await own(request, { ...context, signal })) as AsyncIterable<unknown>;
    } catch (error) {
      steppedAside?.throwIfAborted();
      throw error;
    }
    steppedAside?.throwIfAborted();
  };
}

/**
 * Warns of a change that was made while nodes refuse the leader. The change is not refused, because the leader cannot tell whether it or
 * those nodes were restored, and a confused node must not be able to block the cluster's writes.
 */
function warnOfRefusal(call: Call, names: readonly string[]): void {
  const { method, context } = call;
  if (names.length === 0 || method.requestStream || method.responseStream || !isChange(call)) return;
  context.warn?.(
    `this change may be lost, because the leader's state is older than what ${listSome(names, 3)} saw, and no command takes effect there; see \`tsctl status\``,
  );
}

/** The rule that applies to a method when the credential is limited to stacks. A method without a rule is denied to such a credential. */
export function scopeRuleOf(service: ServiceName, name: string): AnyRule<ScopedCredential> | undefined {
  return (
    ruleOf(scopedReads, service, name) ?? ruleOf(scopedWrites, service, name) ?? ruleOf(scopedTunnel, service, name)
  );
}

async function guard(call: Call, own: AnyMethod, options: GuardOptions): Promise<unknown> {
  const { store, raft, leader } = options;
  const { service, name, method, input } = call;
  const isDirect = call.context.credential !== undefined;
  const claimed = isDirect ? call.context : withForwardedCredential(call.context, store.view());
  requireRole(claimed, method.role, store.view());
  if (name === 'ListProblems') {
    const local = await listLocally(input as ListProblemsRequest, claimed, options);
    if (local !== undefined) return local;
  }
  // Catch up with the leader first, so that a follower that lags behind does not accept a revoked credential.
  if (isDirect) await catchUp(raft, claimed.signal);
  const isAnsweredHere = !method.isForwarded || leader.isLeading;
  if (!isDirect && method.isForwarded && isAnsweredHere && needsConfirmation(call, raft))
    await raft.linearizableRead(claimed.signal);
  // Use the stored credential, because its scope may have changed since the client connected.
  const credential = claimed.credential && currentCredential(store.view(), claimed.credential);
  const context = credential ? { ...claimed, credential } : claimed;
  if (name === 'Change') requireUpgraded(store.view(), (input as ChangeRequest).changes);
  if (!method.requestStream) requireSupported(store.view(), method.requestType, input as object);

  const answer = (request: unknown): unknown => {
    const onward = { ...call, input: request, context };
    if (!isAnsweredHere) return forward(onward, leader, store.view());
    if (credential === undefined) return own(request, context);
    if (!isScoped(credential)) return authorizeCall(onward, credential, store, (checked) => own(checked, context));
    const rule = scopeRuleOf(service, name);
    if (rule === undefined) throw denied(credential, `is limited to the stacks ${credential.scope.stacks.join(', ')}`);
    const ruleCall = { next: (checked: unknown) => own(checked, context), credential, context, store };
    return authorizeCall(onward, credential, store, (checked) => rule(checked, ruleCall));
  };
  // Redact the response on the manager that accepted the client's connection, because the leader may run an older version that has no
  // roles.
  const redact = isDirect && credential?.role !== 'admin' ? ruleOf(redactions, service, name) : undefined;
  return redact && credential ? redact(input, { next: answer, credential, context, store }) : answer(input);
}

/**
 * Answers `ListProblems` from this manager's own store if it has lost the quorum. The credential is checked against that store, which lacks
 * a revocation that a majority elsewhere has made since.
 */
async function listLocally(
  { stack }: ListProblemsRequest,
  context: CallContext,
  options: GuardOptions,
): Promise<unknown> {
  return options.listWithoutQuorum?.(stack, context.signal, (view) => {
    const credential = context.credential && currentCredential(view, context.credential);
    if (!isScoped(credential)) return undefined;
    if (stack !== '') requireStackInScope(credential, stack);
    return credential.scope;
  });
}

/**
 * Adds the client credential that a forwarding manager named in a header to the context. The header needs no proof, because it can only
 * reduce the caller's rights.
 */
function withForwardedCredential(context: CallContext, view: View): CallContext {
  const [fingerprint] = context.metadata.get(credentialKey);
  if (fingerprint === undefined) return context;
  const [stored] = view
    .lookup('CREDENTIAL', 'fingerprint', String(fingerprint))
    .toSorted((a, b) => b.version - a.version);
  if (stored === undefined) throw new AppError('unauthenticated', 'the credential is revoked');
  return { ...context, credential: stored.details };
}

function requireRole(context: CallContext, role: MethodRole, view: View): void {
  const { credential, peer } = context;
  requireOperator(context, view);
  if (credential !== undefined && !hasRole(credential, role))
    throw denied(credential, `${describeRole(credential)}, but this needs ${holderOf(role)}`);
  if (role === 'local' && peer !== 'local')
    throw new AppError('forbidden', "only the agent on this manager's host may do this");
}

function describeRole({ role }: ClientCredential): string {
  return role === 'read-only' ? 'is read-only' : `has the role ${role}`;
}

async function catchUp(raft: GuardOptions['raft'], signal: AbortSignal): Promise<void> {
  await raft.linearizableRead(signal).catch((error: unknown) => {
    throw new AppError('noLeader', describeLeaderless(raft.status()), error);
  });
}

/**
 * Whether the leader must confirm its leadership with a quorum before it answers, so that a partitioned leader does not answer from stale
 * state.
 */
function needsConfirmation({ name, input }: Call, raft: GuardOptions['raft']): boolean {
  // `Sync` confirms the leadership for each of its requests.
  if (name === 'Sync') return false;
  const readTerm = name === 'Change' ? (input as ChangeRequest).readTerm : undefined;
  if (readTerm === undefined) return true;
  const { leading, term } = raft.status();
  return !leading || term !== readTerm;
}
