import type { DeploymentStatus } from '../../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { RouteStatus } from '../../../../proto/gen/tallship/v1/RouteStatus.ts';
import { commandOf, suggest } from '../../../../proto/model/health/remedy.ts';
import type { SlotFault } from '../../../../proto/model/health/slot-fault.ts';
import {
  isGlobal,
  isJob,
  isUpToDate,
  scheduleLabel,
  type Node,
  type Service,
  type Task,
} from '../../../../proto/model/index.ts';
import { formatRoute } from '../../../../proto/model/routes/domain-name.ts';
import { judge, restartWarning } from '../../../../proto/model/services/convergence.ts';
import { successorOf } from '../../../../proto/model/services/rollback-hazard.ts';
import { hasFailed, isActive, isServing, slotOf } from '../../../../proto/model/services/task-status.ts';
import { ago } from '../../../output/units.ts';
import { shortName } from '../select.ts';
import { hasPausedUpdate, isRejected, type StackList } from './service-entry.ts';
import { harmedRoute } from './service-routes.ts';

export interface Condition {
  readonly health:
    | 'healthy'
    | 'running'
    | 'starting'
    | 'updating'
    | 'completed'
    | 'scheduled'
    | 'stopped'
    | 'pending'
    | 'unhealthy'
    | 'degraded'
    | 'failed';
  /** What is wrong with the service. Like `next`, it is empty if nothing is or recently was wrong. */
  readonly cause: string;
  /** The command to run next. */
  readonly next: string;
  /** Why waiting is enough, if it is. `next` then only shows the progress. */
  readonly wait?: string;
}

export interface StackView {
  readonly stack: string;
  /**
   * The flag that suggested commands need to name the stack, such as ` -p shop`. It is empty if the working directory selects the stack.
   */
  readonly flag: string;
  readonly nodes: ReadonlyMap<string, Node>;
  readonly nowMs: number;
  readonly services?: readonly Service[];
  readonly list: StackList;
  /** The cluster's routes, which say whether a domain works and has a certificate. Without them, a URL has the configured scheme, which scripts expect. */
  readonly routes?: readonly RouteStatus[];
  /** Whether a range of ports is one address, as in the table. JSON and templates list single ports. */
  readonly keepsRanges?: boolean;
  /** The deployment that is running. It is only needed if a service is stopped. */
  readonly deployment?: DeploymentStatus | undefined;
}

interface Slots {
  readonly tasks: readonly Task[];
  readonly desired: number;
  readonly fault: SlotFault | undefined;
}

/** For how long a failure is shown after its task has been replaced. */
const recentMs = 3_600_000;

/**
 * Pure. What a row says of a service for which the leader has no entry. It repeats what is stored, and suggests no repair: its commands
 * show more, or undo a stop.
 */
export function stateOf(service: Service, { tasks, desired, fault }: Slots, view: StackView): Condition {
  const { spec, update } = service;
  const name = shortName(view.stack, spec.name);
  const command = (verb: string, rest = ` ${name}`): string => `tsctl stack ${verb}${view.flag}${rest}`;
  const fine = (health: Condition['health']): Condition => ({ health, cause: '', next: '' });
  const successor = service.stopped ? successorOf(service, view.services ?? []) : undefined;
  if (successor !== undefined && service.awaitedDeployment === undefined)
    return {
      health: 'stopped',
      cause: `it was stopped, and ${shortName(view.stack, successor.spec.name)} may have replaced it`,
      next: '',
    };
  if (service.stopped) return stoppedState(service, view, command);
  if (!isGlobal(spec.mode) && desired === 0) return fine('stopped');
  const serving = new Set(tasks.filter(isServing).map(slotOf));
  const listTasks = command('ps', ` --service ${name}`);
  if (hasPausedUpdate(service))
    return { health: serving.size > 0 ? 'degraded' : 'failed', cause: update.message, next: listTasks };
  if (fault !== undefined)
    return {
      health: serving.size > 0 ? 'degraded' : healthOf(fault),
      cause: fault.cause,
      next: commandOf(suggest('service ps', '--no-trunc', spec.name)),
    };
  const wait = tasks.find(({ waitsFor }) => waitsFor !== undefined)?.waitsFor;
  if (wait !== undefined) return { health: 'updating', cause: wait, next: command('ps', '') };
  const isRunning = tasks.some(isActive);
  if (!isRunning && scheduleLabel in spec.labels) return fine('scheduled');
  if (update.state === 'UPDATING' || update.state === 'ROLLING_BACK') return fine('updating');
  if (!isRunning && judge(service, tasks, service).state === 'done') return fine('completed');
  if (desired === 0) return { health: 'pending', cause: 'no node is eligible for it', next: 'tsctl node ls' };
  const restart = restartWarning(service, tasks);
  if (restart !== undefined) return { health: 'starting', cause: restart, next: command('logs') };
  if (serving.size < (isJob(spec.mode) ? 1 : desired) && judge(service, tasks, service).state !== 'done')
    return fine('starting');
  if (isRejected(service))
    return { health: 'degraded', cause: 'its deploy failed because visitors got errors', next: command('logs') };
  const route = harmedRoute(service, view.routes ?? [], view.nodes);
  if (route !== undefined)
    return {
      health: route.health === 'down' ? 'unhealthy' : 'degraded',
      cause: `${formatRoute(route)} is ${route.health}: ${route.error}`,
      next: commandOf(suggest('ingress inspect', formatRoute(route))),
    };
  const test = spec.task.container.healthCheck?.test ?? [];
  const health = test.length > 0 && test[0] !== 'NONE' ? 'healthy' : 'running';
  const [last] = tasks
    .filter((task) => hasFailed(task) && isUpToDate(task, service) && view.nowMs - task.status.atMs < recentMs)
    .map(({ status }) => status)
    .toSorted((a, b) => b.atMs - a.atMs);
  if (last === undefined) return fine(health);
  const cause = `a task failed ${ago(last.atMs, view.nowMs)}: ${last.error || last.message}`;
  return { health, cause, next: listTasks };
}

function healthOf({ kind, task }: SlotFault): Condition['health'] {
  if (kind === 'unready') return task.status.state === 'STARTING' ? 'starting' : 'unhealthy';
  return kind === 'unplaced' ? 'pending' : 'failed';
}

/** The state of a stopped service. `stack start` is refused during a deploy, so it is suggested only when no deployment is running. */
function stoppedState(
  { awaitedDeployment }: Service,
  { stack, deployment }: StackView,
  command: (verb: string, rest?: string) => string,
): Condition {
  const wait = deployment && command('wait', '');
  if (awaitedDeployment === undefined)
    return { health: 'stopped', cause: 'it was stopped', next: wait ?? command('start') };
  if (awaitedDeployment !== deployment?.number)
    return { health: 'stopped', cause: 'its deploy ended before starting it', next: wait ?? command('deploy', '') };
  const names = deployment.waiting ? [...new Set(deployment.progress.map(({ name }) => shortName(stack, name)))] : [];
  return { health: 'pending', cause: `it waits for ${names.join(', ') || 'the deploy'}`, next: command('wait', '') };
}
