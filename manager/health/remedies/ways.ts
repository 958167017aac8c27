/** Renders remedies: the first one as the step of an entry, and all of them as the ways out that a table or a waiting command shows. */
import { describeFault, type Fault } from '../../../proto/model/health/faults/fault.ts';
import { taskFaultOf } from '../../../proto/model/health/recorded-faults.ts';
import { commandOf, suggest } from '../../../proto/model/health/remedy.ts';
import { describeNextSteps, logsRemedy } from '../../../proto/model/health/task-advice.ts';
import type { Deployment, Service, Task } from '../../../proto/model/index.ts';
import { outcomeOf } from '../../../proto/model/stacks/deployment.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { waitFaultOf } from '../../volumes/index.ts';
import { endWithAdvice, type Description } from '../check.ts';
import type { Advice, Present } from './advice.ts';
import { remediesOf } from './index.ts';

/** How often an entry with a step is judged again, because no event of its own subject tells of a probe's result or a new backup. */
export const stepRecheckMs = 5000;

/** Gives an entry the first remedy of its fault. The entry keeps its own if the fault has none. */
export function withStep(description: Description, fault: Fault | undefined, present: Present): Description {
  const [step] = fault === undefined ? [] : remediesOf(fault, present);
  if (fault === undefined || step === undefined) return description;
  return { ...description, ...entryFields(description.cause, keepingWrites(step, fault, description, present)) };
}

/** A release whose tasks run may be taking writes, although some requests fail. An entry's command must not set those aside. */
function keepingWrites(step: Advice, { kind }: Fault, { stack }: Description, { service }: Present): Advice {
  const isRunning = kind === 'requests-failed' || kind === 'route-down';
  if (!isRunning || step.remedy.kind !== 'stack rollback --with-data') return step;
  const hint = `${step.hint}; to return with the checkpoint, run \`${commandOf(step.remedy)}\`; a corrected release keeps all writes`;
  return { ...step, hint, remedy: suggest('stack history', stack ?? (service && stackOf(service.spec)) ?? '') };
}

type EntryFields = Pick<Description, 'cause' | 'remedy' | 'wait' | 'logSource' | 'insteadOfLog'>;

function entryFields(cause: string, { remedy, hint, wait, logSource, insteadOfLog }: Advice): EntryFields {
  return {
    cause: endWithAdvice(cause, hint),
    remedy,
    ...(wait !== undefined && { wait }),
    ...(logSource !== undefined && { logSource }),
    ...(insteadOfLog !== undefined && { insteadOfLog }),
  };
}

/** A process that one of these signals ends has no chance to log why. */
const signalsByExitCode: Partial<Record<string, string>> = {
  132: 'an instruction that the CPU lacks (SIGILL)',
  137: 'that the process was killed (SIGKILL)',
  139: 'a segmentation fault (SIGSEGV)',
};

/** The cause and the step of an entry about a task that has failed or is not ready. A task without a known fault has only its log. */
export function taskStep(cause: string, present: Present & { readonly service: Service }): EntryFields {
  const { service, task } = present;
  const fault = task && taskFaultOf(task.status);
  const log = { remedy: logsRemedy(service.spec.name), ...(task && { logSource: task.id }) };
  const [step = log] = fault === undefined ? [] : remediesOf(fault, present);
  const signal = fault?.kind === 'exited' ? signalsByExitCode[fault.params.code] : undefined;
  return entryFields(signal === undefined ? cause : `${cause}; that code usually means ${signal}`, step);
}

/** The lines with which a client ends a deployment that has failed. */
export function nextStepsOf(deployment: Deployment, present: Present): string[] {
  const outcome = outcomeOf(deployment);
  return describeNextSteps(outcome ? remediesOf(outcome.fault, { ...present, deployment }) : []);
}

function describeWay({ purpose, before = [], remedy, hint }: Advice): string[] {
  if (purpose === undefined) return [];
  const commands = [...before, remedy].map((one) => `\`${commandOf(one)}\``).join(' and then ');
  return [`${purpose} with ${commands}${hint === undefined ? '' : ` (${hint})`}`];
}

/** The ways out of a fault, and what prevents others. It is empty if there is nothing to do. */
export function describeWays(fault: Fault, present: Present): string {
  const all = remediesOf(fault, present);
  const ways = all.flatMap((advice) => [advice.manual ?? '', ...describeWay(advice)]).filter(Boolean);
  return [ways.join(', or '), ...all.flatMap(({ caveats = [] }) => caveats)].filter(Boolean).join('; ');
}

export function describeWithWays(fault: Fault, present: Present): string {
  return [describeFault(fault), describeWays(fault, present)].filter(Boolean).join('; ');
}

/** The ways out for a task that waits for its data or its node. It is empty for any other task. */
export function describeWaysOf(task: Task, present: Present): string {
  const fault = waitFaultOf(present.view, task);
  if (fault === undefined) return '';
  return describeWays(fault, { ...present, task, service: present.view.get('SERVICE', task.serviceId) });
}
