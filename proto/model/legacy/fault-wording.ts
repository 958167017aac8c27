/**
 * Recognizes the fault of a record that has only its sentence: one from a release or a node before format version 6, or one that was stored
 * during an upgrade. Only `health/recorded-faults.ts` calls this. Keep a pattern when its sentence changes, because old records remain.
 */
import type { DeploymentError } from '../../gen/tallship/v1/DeploymentError.ts';
import type { StackRevision } from '../../gen/tallship/v1/StackRevision.ts';
import type { TaskStatus } from '../../gen/tallship/v1/TaskStatus.ts';
import type { Fault, FaultKind } from '../health/faults/fault.ts';
import { hadRouteDown } from './error-kinds.ts';

/** A pattern's named groups are the parameters of its kind. The first match counts. */
type Wording = readonly (readonly [FaultKind, RegExp])[];

const taskWording: Wording = [
  [
    'out-of-memory',
    /^out of memory (?:on its node|\(limit (?<limitMib>\d+) MiB\)); (?<effect>.*?)(?:; (?:raise the|see what) .*)?$/s,
  ],
  ['check-cannot-run', /^the container is unhealthy: (?<output>.*); the health check cannot run/s],
  [
    'check-timeout',
    /^the container is unhealthy: (?<output>.*(?:exceeded timeout|timed out).*?)(?:; (?:the application hangs|see `tsctl).*)?$/s,
  ],
  ['check-fails', /^the container is unhealthy(?:: (?<output>.*?))?(?:; see `tsctl .*)?$/s],
  [
    'port-wrong',
    /^(?:(?<phase>nothing listens)|waiting for it to listen) on port (?<port>\d+); it listens on (?<others>[\d, ]+), so check/,
  ],
  ['port-closed', /^(?:(?<phase>nothing listens)|waiting for it to listen) on port (?<port>\d+)/],
  ['port-on-localhost', /^it listens on port (?<port>\d+) only at localhost/],
  ['paused', /^its container is paused$/],
  ['held', /^its container is stopped$/],
  ['exited', /^task: non-zero exit \((?<code>-?\d+)\)/],
  ['host-went-down', /^its host went down/],
  ['host-shut-down', /^stopped by a host shutdown/],
  ['fenced', /^fenced: /],
  ['migration-failed', /^(?<error>.*); the hooks are not retried until the next (?<until>deploy|run)$/s],
  ['hook-failed', /^(?<error>(?:pre|post)_start hook(?: \d+)?(?: \(\S*\))? exited with code .*)$/s],
  ['network-failed', /^(?<error>.*); waiting for network (?<network>\S+) on (?<hostname>\S+)$/s],
  [
    'pull-failed',
    /^(?<error>.*?cannot pull "(?<image>[^"]*)".*?)(?<login>; the service's login may have expired.*)?$/s,
  ],
];

function match(wording: Wording, text: string): Fault | undefined {
  for (const [kind, pattern] of wording) {
    const found = pattern.exec(text);
    if (found === null) continue;
    const params = Object.entries({ ...found.groups }).map(([name, value]) => [name, parameterOf(name, value)]);
    return { kind, params: Object.fromEntries(params) } as Fault;
  }
  return undefined;
}

/** A few parameters show only in whether a part of the sentence is there. */
function parameterOf(name: string, text: string | undefined): string {
  if (name === 'phase') return text === undefined ? 'starting' : 'overdue';
  if (name === 'login') return text === undefined ? '' : 'rejected';
  return text ?? (name === 'limitMib' ? '0' : '');
}

export function legacyTaskFault(status: TaskStatus): Fault | undefined {
  const { state, error, message, containerId, exitCode, obstacle, checkFailure } = status;
  const worded = match(taskWording, error || message);
  if (worded !== undefined) return worded;
  if (obstacle === 'OBSTACLE_PAUSED') return { kind: 'paused', params: {} };
  if (obstacle === 'OBSTACLE_WRONG_PORT') return { kind: 'port-wrong', params: { port: '', phase: '', others: '' } };
  if (checkFailure !== undefined)
    return { kind: checkFailure === 'CHECK_FAILS' ? 'check-fails' : 'check-cannot-run', params: { output: error } };
  if (state !== 'FAILED' && state !== 'REJECTED') return undefined;
  const hasRun = state === 'FAILED' && (containerId !== '' || exitCode !== undefined);
  return { kind: hasRun ? 'aborted' : 'start-failed', params: { error } };
}

/** The fault in the error of a node's step. */
export function legacyStepFault(message: string): Fault | undefined {
  return match(taskWording, message);
}

/** The fault of an update, from its `message` or `failure`. */
export function legacyReleaseFault(detail: string): Fault {
  if (detail.includes('failed on the new version')) return { kind: 'requests-failed', params: { detail } };
  return { kind: 'tasks-failed', params: { detail, cause: detail.includes('cannot pull "') ? 'pull-failed' : '' } };
}

export function legacyDeploymentFault({ code, message: detail }: DeploymentError): Fault {
  const fault = legacyReleaseFault(detail);
  if (fault.kind !== 'tasks-failed' || code === 'failedPrecondition') return fault;
  return code === 'timeout' ? { ...fault, kind: 'not-converged' } : { kind: 'step-failed', params: { detail } };
}

export function legacyRevisionFault(summary: Pick<StackRevision, 'error' | 'hasRouteDown'>): Fault | undefined {
  const { error } = summary;
  if (hadRouteDown(summary)) return { kind: 'routes-unproven', params: {} };
  if (error === '') return undefined;
  const [, service, how] = /^(.*) (failed repeatedly|crashed soon) after the deploy$/.exec(error) ?? [];
  if (service === undefined) return legacyReleaseFault(error);
  return { kind: 'crashed-after-deploy', params: { service, pattern: how === 'crashed soon' ? 'early' : 'loop' } };
}
