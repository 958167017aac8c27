/** The remedies for a task that has a node. They need only the task and its service, so `tsctl` derives them too when an update fails. */
import type { DomainRoute } from '../../gen/tallship/v1/DomainRoute.ts';
import type { Service, Task } from '../objects.ts';
import { formatRoute } from '../routes/domain-name.ts';
import { domainOf } from '../routes/routes.ts';
import { stackOf } from '../stacks/stack.ts';
import type { Fault } from './faults/fault.ts';
import { commandOf, suggest, type Remedy } from './remedy.ts';

/** A remedy, and what the user must know to use it. */
export interface Step {
  readonly remedy: Remedy;
  /** A clause that is appended to the cause, such as what the command gives up, or a step that is no command. */
  readonly hint?: string;
  /** What the command achieves, such as `give up the data`. Only a remedy that has it is listed among the ways out. */
  readonly purpose?: string;
  /** A way out that takes no command, such as `bring it back`. */
  readonly manual?: string;
  /** The ID of the task whose log probably has the cause. */
  readonly logSource?: string;
  /** For an application that hangs, and so seldom logs anything: the command to give if no dependency is the cause. */
  readonly insteadOfLog?: Remedy;
}

/**
 * The lines with which a failed command ends: the steps to take by hand, and then the commands. A remedy that only shows the cause gets no
 * line, because the failed command has just shown it.
 */
export function describeNextSteps(steps: readonly Step[]): string[] {
  return [
    ...steps.flatMap(({ manual }) => manual ?? []),
    ...steps.flatMap(({ purpose, remedy }) =>
      purpose === undefined ? [] : `to ${purpose}, run: ${commandOf(remedy)}`,
    ),
  ];
}

export function logsRemedy(service: string): Remedy {
  return suggest('service logs', '--tail', '50', service);
}

export function tasksRemedy(service: string): Remedy {
  return suggest('service ps', '--no-trunc', service);
}

/** The command to suggest for a wrong port or protocol. The service's log would not help, because no request reaches the application. */
export function traceRemedy(service: Service, route: DomainRoute): Remedy {
  const scheme = domainOf(service)?.https === 'HTTPS_OFF' ? 'http' : 'https';
  return suggest('network trace', `${scheme}://${formatRoute(route).replace(/^\*/, 'any')}`);
}

/** For a step that the user must complete, so that it cannot be an entry's command. */
export function byHand(remedy: Remedy, step: string): Step {
  return { remedy, hint: step, manual: step };
}

/** The best remedy for a task's fault. That is usually its log, unless its program never ran or could not write the cause there. */
export function stepForTask(fault: Fault | undefined, service: Service, task: Task): Step {
  const { name } = service.spec;
  const log = { remedy: logsRemedy(name), logSource: task.id };
  if (fault?.kind === 'out-of-memory') return moreMemory(Number(fault.params.limitMib), service, task);
  if (fault?.kind === 'pull-failed' && fault.params.login === 'rejected')
    return byHand(tasksRemedy(name), 'run `tsctl login`, then deploy or update with --with-registry-auth');
  if (fault?.kind === 'network-failed')
    return byHand(tasksRemedy(name), `repair that on ${fault.params.hostname}, and the task starts by itself`);
  // A container that was created may have logged why it could not start.
  const hasNoLog = task.status.containerId === '' || task.status.state === 'REJECTED';
  if (fault?.kind === 'pull-failed' || (fault?.kind === 'start-failed' && hasNoLog))
    return { remedy: tasksRemedy(name) };
  if (fault?.kind === 'check-cannot-run') {
    const how = isOfStack(service) ? 'in the project, and deploy' : 'with `tsctl service update`';
    return byHand(tasksRemedy(name), `fix the image or its health check ${how}`);
  }
  // The agent replaces a task that stops answering. The list of tasks shows whether the replacements hang too, and on which nodes.
  if (fault?.kind === 'check-timeout') return { ...log, insteadOfLog: tasksRemedy(name) };
  const [route] = domainOf(service)?.routes ?? [];
  return fault?.kind === 'port-wrong' && route !== undefined ? { remedy: traceRemedy(service, route) } : log;
}

/** A stack's service is changed in its project, because the next deploy would undo a `service update`. */
function isOfStack({ spec }: Service): boolean {
  return stackOf(spec) !== undefined;
}

function moreMemory(limitMib: number, service: Service, task: Task): Step {
  const { name, task: wanted } = service.spec;
  if (limitMib === 0) return { remedy: suggest('node stats'), purpose: 'see what uses the memory' };
  // The service has been updated or rolled back since, so its present limit is not the one that was too low.
  if (task.spec.limits.memoryBytes !== wanted.limits.memoryBytes)
    return byHand(tasksRemedy(name), 'the version that failed needs a higher memory limit');
  const remedy = suggest('service update', '--limit-memory', `${2 * limitMib}M`, name);
  return isOfStack(service)
    ? byHand(remedy, 'raise the memory limit in the Compose file and deploy, because a deploy undoes any other change')
    : { remedy, purpose: 'raise the memory limit' };
}
