import type { DataStatus } from '../../../../proto/gen/tallship/v1/DataStatus.ts';
import type { DeploymentStatus } from '../../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { OpenProblem } from '../../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { RouteStatus } from '../../../../proto/gen/tallship/v1/RouteStatus.ts';
import { obstacleOf, pausedOnPull } from '../../../../proto/model/legacy/error-kinds.ts';
import { formatRoute } from '../../../../proto/model/routes/domain-name.ts';
import {
  isGlobal,
  isJob,
  isUpToDate,
  scheduleLabel,
  type Node,
  type Service,
  type Task,
} from '../../../../proto/model/index.ts';
import { judge, restartWarning } from '../../../../proto/model/services/convergence.ts';
import { successorOf } from '../../../../proto/model/services/rollback-hazard.ts';
import { domainOf } from '../../../../proto/model/routes/routes.ts';
import { commandOf } from '../../../../proto/model/health/remedy.ts';
import { slotFaults, type SlotFault } from '../../../../proto/model/health/slot-fault.ts';
import { hungCheckRemedy, wrongPortRemedy } from '../../../../proto/model/health/task-advice.ts';
import { imageLabel } from '../../../../proto/model/stacks/stack.ts';
import { hasFailed, isActive, isServing, slotOf } from '../../../../proto/model/services/task-status.ts';
import { isPaused } from '../../../../proto/model/services/update-state.ts';
import { expandPorts, formatPorts } from '../../../../proto/model/network/port-range.ts';
import { isDomainDown } from '../../../client/route-problems.ts';
import { ago } from '../../../output/units.ts';
import { urlOf } from '../../shared/urls.ts';
import { shortName } from '../select.ts';

/** One row of `stack status`, as its JSON shows it. */
export interface ServiceStatus extends Verdict {
  readonly name: string;
  readonly service: string;
  readonly running: number;
  readonly desired: number;
  /** The images of the running tasks, or the spec's image if no task runs. */
  readonly images: readonly string[];
  readonly addresses: readonly string[];
  readonly nodes: readonly string[];
  /** The service's data and how it is protected. Absent if the managers are too old to list it. */
  readonly data?: readonly DataStatus[];
  /** The service's open problems, as `tsctl status` lists them. */
  readonly problems?: readonly OpenProblem[];
  readonly risks?: readonly OpenProblem[];
  /** Why waiting is enough, if it is. `next` then only shows the progress. */
  readonly wait?: string;
}

interface Verdict {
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
  /** See `SlotFault.fact`. `withProblems` removes it from the row. */
  readonly fact?: string | undefined;
  /** The command to run next. */
  readonly next: string;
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
  /** The cluster's routes, which say whether a domain has a certificate. Without them, a URL has the configured scheme, which scripts expect. */
  readonly routes?: readonly RouteStatus[];
  /** Whether a range of ports is one address, as in the table. JSON and templates list single ports. */
  readonly keepsRanges?: boolean;
  /** Whether `stack rollback` must not be suggested, because it could make things worse. */
  readonly avoidsRollback?: boolean;
  /** The deployment that is running. It is only needed if a service is stopped. */
  readonly deployment?: DeploymentStatus | undefined;
}

/** For how long a failure is shown after its task has been replaced. */
const recentMs = 3_600_000;

/** Pure. Computes a service's row in `stack status` from the service and its own tasks. */
export function statusOf(service: Service, tasks: readonly Task[], view: StackView): ServiceStatus {
  const { spec } = service;
  const active = tasks.filter(isActive);
  const up = active.filter(
    ({ status }) => status.state === 'RUNNING' || (status.state === 'STARTING' && status.pid !== 0),
  );
  const desired = isGlobal(spec.mode) ? new Set(active.map(slotOf)).size : spec.replicas;
  const specs = up.length === 0 ? [spec.task] : up.map((task) => task.spec);
  return {
    name: shortName(view.stack, spec.name),
    service: spec.name,
    running: new Set(up.map(slotOf)).size,
    desired,
    ...verdictOf(service, tasks, desired, view),
    images: distinct(
      specs.map(({ container: { image, labels } }) =>
        imageLabel in labels ? `${image}@${labels[imageLabel]}` : image,
      ),
    ),
    addresses: service.stopped ? [] : [...urlsOf(service, view), ...addressesOf(service, up, view)],
    nodes: distinct(up.flatMap(({ nodeId }) => view.nodes.get(nodeId)?.description.hostname ?? [])),
  };
}

/** The kinds of problem that describe the service's tasks, from the same facts as `statusOf`. */
const taskKinds = ['crash-loop', 'tasks-failing', 'update-failed'];
/** The kinds of problem that take a service's domains down although its tasks run. */
const domainKinds = ['domain-failing', 'proxy-failed'];

/** The problem that a service's row describes: that of its tasks, or else of its domains, or else the first. */
export function mainProblem(problems: readonly OpenProblem[]): OpenProblem | undefined {
  return (
    problems.find(({ kind }) => taskKinds.includes(kind)) ??
    problems.findLast(({ kind }) => domainKinds.includes(kind)) ??
    problems[0]
  );
}

/**
 * Pure. Applies the leader's verdict to a service's row. A service with a listed problem is never `healthy` or `running`, and the advice
 * is that of the list. The row's own verdict stands only while the list has no entry, as in a fault's first seconds or with older managers.
 */
export function withProblems({ fact, ...row }: ServiceStatus, problems: readonly OpenProblem[]): ServiceStatus {
  const problem = mainProblem(problems);
  if (problem === undefined) return { ...row, problems };
  const { kind, title, command, wait } = problem;
  const isFine = row.health === 'healthy' || row.health === 'running';
  const isDescribed = !isFine && row.cause !== '';
  if (isDescribed && !taskKinds.includes(kind)) return { ...row, problems };
  const isDown = isDomainDown(problem);
  // The list tells a server that has exited with code 0 from a job that has completed.
  const own = row.health === 'completed' && kind === 'tasks-failing' ? 'failed' : row.health;
  const health = isFine ? (isDown ? 'unhealthy' : 'degraded') : own;
  // The list offers no way to give up a node whose host still answers, so the row must not either.
  const described = fact === problem.cause ? problem.cause : row.cause;
  const cause = isDescribed ? described : `${title}: ${problem.cause}`;
  return { ...row, problems, health, cause, next: command, ...(wait !== undefined && { wait }) };
}

/**
 * Pure. Gives a row that would suggest a rollback the advice of its stack's failed deploy, because the leader knows whether one can work.
 * A row whose image could not be pulled gets that advice too, because its task has no log.
 */
export function withDeployAdvice(row: ServiceStatus, problems: readonly OpenProblem[]): ServiceStatus {
  const { command, wait } = { ...problems.find(({ kind }) => kind === 'deploy-failed') };
  if (command === undefined || !(row.next.startsWith('tsctl stack rollback') || pausedOnPull(row.cause))) return row;
  return { ...row, next: command, ...(wait !== undefined && { wait }) };
}

/**
 * Pure. Gives the row of a paused update the rollback with data that the list advises. The log of its failing tasks, which another entry
 * suggests, does not say how to go back.
 */
export function withWayBack(
  row: ServiceStatus,
  { id, update }: Service,
  problems: readonly OpenProblem[],
): ServiceStatus {
  const advice = problems.find(
    ({ kind, serviceIds, command }) =>
      (kind === 'deploy-failed' || serviceIds.includes(id)) && command.startsWith('tsctl stack rollback --with-data'),
  );
  if (advice === undefined || !isPaused(update.state) || row.wait !== undefined || row.health === 'stopped') return row;
  return { ...row, next: advice.command };
}

/** Pure. Marks a service whose tasks run, but whose release failed its deploy because visitors got errors. */
export function withRejection(row: ServiceStatus, service: Service, problems: readonly OpenProblem[]): ServiceStatus {
  const { update, specVersion } = service;
  const isRejected = update.isRejected === true && update.specVersion === specVersion;
  if (!isRejected || !['healthy', 'running'].includes(row.health)) return row;
  const { command = `tsctl service logs ${row.service}`, wait } = {
    ...problems.find(({ kind }) => kind === 'deploy-failed'),
  };
  const cause = 'its deploy failed because visitors got errors';
  return { ...row, health: 'degraded', cause, next: command, ...(wait !== undefined && { wait }) };
}

/** Pure. Explains why a row counts more replicas than its entry in the list: the row counts those that run, and the list those that are ready. */
export function withReadyCount(row: ServiceStatus, tasks: readonly Task[]): ServiceStatus {
  const { running, desired, problems = [] } = row;
  const ready = tasks.filter(isServing).length;
  if (ready >= running || !problems.some(({ kind }) => kind === 'tasks-failing')) return row;
  const count = `${ready} of ${desired} tasks ready, although ${running} ${running === 1 ? 'is' : 'are'} running`;
  return { ...row, cause: `${row.cause}; ${count}` };
}

/**
 * Pure. Adds to a `degraded` row that the version which an update or rollback should replace still serves, because the word alone suggests
 * that visitors are affected. If a problem of its requests or domains is listed, the row says only that the version runs.
 */
export function withPreviousVersion(row: ServiceStatus, service: Service, tasks: readonly Task[]): ServiceStatus {
  const slots = new Set(tasks.filter((task) => isServing(task) && !isUpToDate(task, service)).map(slotOf));
  if (row.health !== 'degraded' || slots.size === 0 || isJob(service.spec.mode)) return row;
  const isHarmed = row.problems?.some(({ kind }) => domainKinds.includes(kind) || kind.startsWith('requests-'));
  const version = service.update.state.startsWith('ROLL')
    ? 'the version from before the rollback'
    : 'the previous version';
  const replicas = `${slots.size} ${slots.size === 1 ? 'replica' : 'replicas'}`;
  return { ...row, cause: `${row.cause}; ${version} still ${isHarmed === true ? 'runs' : 'serves'}, with ${replicas}` };
}

/**
 * Pure. The entries to print below the table. An entry that a row already shows is left out, unless it is the cause or the consequence of
 * another one.
 */
export function entriesBelow(rows: readonly ServiceStatus[], entries: readonly OpenProblem[]): OpenProblem[] {
  const shown = rows.flatMap(({ problems = [], next }) => {
    const problem = mainProblem(problems);
    return problem?.command === next ? [problem.id] : [];
  });
  const isLinked = ({ id, causedBy }: OpenProblem): boolean =>
    causedBy !== undefined || entries.some((other) => other.causedBy === id);
  return entries.filter((entry) => !shown.includes(entry.id) || isLinked(entry));
}

/**
 * Pure. Rows for the services that a failed deploy should have created, but that do not exist. There are none after a rollback, which
 * abandons those services.
 */
export function missingServices(
  latest: DeploymentStatus | undefined,
  services: readonly Service[],
  { stack, flag }: StackView,
): ServiceStatus[] {
  if (latest?.state !== 'DEPLOYMENT_FAILED' || latest.rollback !== undefined) return [];
  const existing = new Set(services.map(({ spec }) => spec.name));
  return latest.changes
    .filter(({ kind, action, name }) => kind === 'service' && action === 'create' && !existing.has(name))
    .map(({ name }) => ({
      name: shortName(stack, name),
      service: name,
      running: 0,
      desired: 0,
      health: 'failed',
      cause: 'it does not exist: the deploy that adds it failed',
      next: `tsctl stack deploy${flag}`,
      images: [],
      addresses: [],
      nodes: [],
    }));
}

function verdictOf(service: Service, tasks: readonly Task[], desired: number, view: StackView): Verdict {
  const { spec, update } = service;
  const name = shortName(view.stack, spec.name);
  const command = (verb: string, rest = ` ${name}`): string => `tsctl stack ${verb}${view.flag}${rest}`;
  const fine = (health: Verdict['health']): Verdict => ({ health, cause: '', next: '' });
  const successor = service.stopped ? successorOf(service, view.services ?? []) : undefined;
  if (successor !== undefined && service.awaitedDeployment === undefined)
    return {
      health: 'stopped',
      cause: `it was stopped, and ${shortName(view.stack, successor.spec.name)} may have replaced it`,
      next: '',
    };
  if (service.stopped) return stoppedVerdict(service, view, command);
  if (!isGlobal(spec.mode) && desired === 0) return fine('stopped');
  const serving = new Set(tasks.filter(isServing).map(slotOf));
  const impaired = (health: Verdict['health']): Verdict['health'] => (serving.size > 0 ? 'degraded' : health);
  if (update.specVersion === service.specVersion && update.state.endsWith('_PAUSED'))
    return {
      health: impaired('failed'),
      cause: update.message,
      next:
        view.avoidsRollback === true || update.state === 'ROLLBACK_PAUSED' ? command('logs') : command('rollback', ''),
    };
  const [fault] = slotFaults(tasks, { nodeOf: (id) => view.nodes.get(id), nowMs: view.nowMs, isJob: isJob(spec.mode) });
  if (fault !== undefined)
    return {
      health: impaired(healthOf(fault)),
      cause: fault.cause,
      fact: fault.fact,
      next: nextOf(service, fault, command),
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
  const test = spec.task.container.healthCheck?.test ?? [];
  const health = test.length > 0 && test[0] !== 'NONE' ? 'healthy' : 'running';
  const [last] = tasks
    .filter((task) => hasFailed(task) && isUpToDate(task, service) && view.nowMs - task.status.atMs < recentMs)
    .map(({ status }) => status)
    .toSorted((a, b) => b.atMs - a.atMs);
  if (last === undefined) return fine(health);
  const cause = `a task failed ${ago(last.atMs, view.nowMs)}: ${last.error || last.message}`;
  return { health, cause, next: command('ps', ` --service ${name}`) };
}

/** The verdict for a stopped service. `stack start` is refused during a deploy, so it is suggested only when no deployment is running. */
function stoppedVerdict(
  { awaitedDeployment }: Service,
  { stack, deployment }: StackView,
  command: (verb: string, rest?: string) => string,
): Verdict {
  const wait = deployment && command('wait', '');
  if (awaitedDeployment === undefined)
    return { health: 'stopped', cause: 'it was stopped', next: wait ?? command('start') };
  if (awaitedDeployment !== deployment?.number)
    return { health: 'stopped', cause: 'its deploy ended before starting it', next: wait ?? command('deploy', '') };
  const names = deployment.waiting ? distinct(deployment.progress.map(({ name }) => shortName(stack, name))) : [];
  return { health: 'pending', cause: `it waits for ${names.join(', ') || 'the deploy'}`, next: command('wait', '') };
}

function healthOf({ kind, task }: SlotFault): Verdict['health'] {
  if (kind === 'unready') return task.status.state === 'STARTING' ? 'starting' : 'unhealthy';
  return kind === 'unplaced' ? 'pending' : 'failed';
}

function nextOf(
  service: Service,
  { kind, task, resume }: SlotFault,
  command: (verb: string, rest?: string) => string,
): string {
  if (resume !== undefined) return commandOf(resume);
  const obstacle = kind === 'unplaced' ? obstacleOf(task.status) : undefined;
  if (obstacle === 'OBSTACLE_DATA_HELD') return 'tsctl operation ls';
  if (obstacle === 'OBSTACLE_MISSING_ON_HOST') return '';
  if (kind === 'node-down' || kind === 'unplaced') return 'tsctl node ls';
  const listed = wrongPortRemedy(service, task) ?? hungCheckRemedy(service, task);
  if (listed !== undefined) return commandOf(listed);
  if (kind === 'unready' && task.status.checkFailure === 'CHECK_CANNOT_RUN') return command('deploy', '');
  // Suggest `service ps` instead of the log for a rejected task, which has never run and so has no log.
  return task.status.state === 'REJECTED' ? `tsctl service ps --no-trunc ${task.serviceName}` : command('logs');
}

function urlsOf(service: Service, view: StackView): string[] {
  const { routes = [], https } = domainOf(service) ?? {};
  const own = view.routes?.filter(({ serviceId }) => serviceId === service.id);
  return routes.map((route) => {
    const found = own?.find((one) => formatRoute(one) === formatRoute(route));
    return found === undefined ? `${https === 'HTTPS_OFF' ? 'http' : 'https'}://${formatRoute(route)}` : urlOf(found);
  });
}

/**
 * The addresses of a service's published ports. Every node serves an ingress port, so only one node is shown for it, preferably one that
 * runs a task.
 */
function addressesOf({ ports }: Service, up: readonly Task[], { nodes, keepsRanges }: StackView): string[] {
  const shown = (ranges: Service['ports']): Readonly<Service['ports']> => (keepsRanges ? ranges : expandPorts(ranges));
  const addressOf = (nodeId: string | undefined): string | undefined => nodes.get(nodeId ?? '')?.status.address;
  const any = addressOf(up[0]?.nodeId) ?? nodes.values().find(({ status }) => status.state === 'READY')?.status.address;
  const published = [
    ...shown(ports.filter(({ mode }) => mode === 'INGRESS')).map((port) => ({ port, address: any })),
    ...up.flatMap(({ status, nodeId }) => shown(status.ports).map((port) => ({ port, address: addressOf(nodeId) }))),
  ];
  return distinct(
    published.map(({ port, address = '' }) => {
      const { hostIp, protocol } = port;
      const host = ['', '0.0.0.0', '::'].includes(hostIp) ? address : hostIp;
      return `${host.includes(':') ? `[${host}]` : host}:${formatPorts(port, 'publishedPort')}${protocol === 'TCP' ? '' : `/${protocol.toLowerCase()}`}`;
    }),
  );
}

function distinct(values: readonly string[]): string[] {
  return [...new Set(values)];
}
