import type { GetRequest } from '../../../proto/gen/tallship/v1/GetRequest.ts';
import { isScoped } from '../../../proto/model/rights/rights.ts';
import { actorKey } from '../../../proto/rpc/rights/actor.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import type { Store, View } from '../../store/index.ts';
import { actorOf } from '../rights/require-operator.ts';
import { isForwardedCall } from '../leader-client.ts';
import { operationRecords } from '../data/operation-records.ts';
import type { Call } from '../rights/intercept.ts';
import type { Frames } from '../rights/tunnel-request.ts';
import { isObjectVisible } from '../rights/visibility.ts';
import type { AuditLog } from './audit-log.ts';
import { auditTunnel } from './audit-tunnel.ts';
import { outcomeOfError, succeeded, type Outcome } from './outcome.ts';
import { requestedObject, subjectsOf } from './subjects.ts';
import { readVariables } from './variable-names.ts';

type Run = (input: unknown) => Promise<unknown>;

/**
 * Methods that are not audited unless they are refused: those that only read, and those that programs call automatically. Every other
 * method is recorded.
 */
const routineMethods = /^(Get|List|Watch|Read|Plan)([A-Z]|$)|^(Logs|Metrics|Sync|UseDataKey|AppendAudit)$/;

/** Methods that are never audited, even if refused, because `tsctl events` always calls them and works without them. */
const optionalMethods = new Set(['WatchBackups', 'WatchCertificates', 'WatchFloatingIps']);

/** Methods that a client polls by repeating the request with the same ID. Only the first request is audited. */
const polledMethods = new Set(['MoveVolume', 'Promote', 'RunBackup', 'RunStackBackup', 'StartRestore']);

/** Runs a call, and records it if it is a change, reads a key or the values of variables, or is refused. */
export function auditCall(call: Call, run: Run, audit: Pick<AuditLog, 'record'>, store: Store): Promise<unknown> {
  const { name, method, input, context } = call;
  // The follower that forwarded the call records it, so the leader does not record it a second time.
  if (isForwardedCall(context)) return run(input);
  if (optionalMethods.has(name)) return run(input);
  if (name === 'Tunnel') return auditTunnel(input as Frames, run, { audit, store, actor: actorOf(context) });
  const isAction = isRecorded(call, store.view());
  const mayReadValues = name === 'GetStackVariables';
  if (!isAction && !mayReadValues && context.peer === 'local') return run(input);
  // Take a view of the store only for calls that are audited, so that a long read stream does not keep an old view in memory.
  const before = isAction ? store.view() : undefined;
  const settle = (outcome: Outcome | undefined, response?: unknown): void => {
    const isNotable = isAction || (mayReadValues && readVariables(response).length > 0);
    if (outcome === undefined || (!isNotable && outcome.outcome !== 'refused')) return;
    const actor = actorOf(context);
    const view = before ?? store.view();
    audit.record(() =>
      subjectsOf(name, input as object, view, response).map((subject) => ({ actor, ...subject, ...outcome })),
    );
  };
  const isStream = method.responseStream && !method.requestStream;
  return run(input).then(
    (response) => {
      if (isStream) return settleAtStart(response as AsyncIterable<unknown>, settle);
      settle(succeeded, response);
      return response;
    },
    (error: unknown) => {
      settle(hiddenOutcome(call, error, store.view()) ?? outcomeOfError(error));
      throw error;
    },
  );
}

/** Whether a call asks to change something on a user's behalf. */
export function isChange({ name, input }: Call): boolean {
  return !routineMethods.test(name) && (input as { readonly dryRun?: boolean }).dryRun !== true;
}

function isRecorded(call: Call, view: View): boolean {
  const { name, input, context } = call;
  if (name === 'GetRecoveryKey') return true;
  // Record GetKeySettings only if the call names an actor, which means that a user asked for the unlock key. The agent polls the same
  // method without an actor.
  if (name === 'GetKeySettings') return context.metadata.get(actorKey).length > 0;
  const request = input as { readonly id?: string; readonly cancel?: boolean };
  if (!isChange(call)) return false;
  if (!polledMethods.has(name) || request.cancel === true) return true;
  return !operationRecords(view).some(({ id }) => id === request.id);
}

/**
 * Returns a `refused` outcome for a Get that was answered with "not found" because the object is outside the credential's stacks. A client
 * looks an object up before it changes it, so this lookup is the only trace of an attempt to change another stack.
 */
function hiddenOutcome(
  { name, input, context: { credential } }: Call,
  error: unknown,
  view: View,
): Outcome | undefined {
  if (name !== 'Get' || !isScoped(credential) || toAppError(error).code !== 'notFound') return undefined;
  const found = requestedObject(input as GetRequest, view);
  if (found === undefined || isObjectVisible(view, credential.scope, found.kind, found.object)) return undefined;
  return {
    outcome: 'refused',
    reason: `credential ${credential.name} is limited to the stacks ${credential.scope.stacks.join(', ')}`,
  };
}

/**
 * Passes a response stream through, and reports the call's outcome at the first message or error, because the client may read no further.
 */
async function* settleAtStart(
  stream: AsyncIterable<unknown>,
  settle: (outcome: Outcome | undefined) => void,
): AsyncGenerator {
  let hasStarted = false;
  try {
    for await (const message of stream) {
      if (!hasStarted) settle(succeeded);
      hasStarted = true;
      yield message;
    }
  } catch (error) {
    if (!hasStarted) settle(outcomeOfError(error));
    throw error;
  }
}
