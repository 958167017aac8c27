/** A row of `stack status` is the stored facts about a service, and the leader's entry for it, which says what is wrong and what to type. */
import type { DataStatus } from '../../../../proto/gen/tallship/v1/DataStatus.ts';
import type { DeploymentStatus } from '../../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { OpenProblem } from '../../../../proto/gen/tallship/v1/OpenProblem.ts';
import { formatRoute } from '../../../../proto/model/routes/domain-name.ts';
import { isJob, isUpToDate, type Service, type Task } from '../../../../proto/model/index.ts';
import { isDomainDown } from '../../../../proto/model/routes/route-verdict.ts';
import { domainOf } from '../../../../proto/model/routes/routes.ts';
import { awaitsPredecessor, slotFaults } from '../../../../proto/model/health/slot-fault.ts';
import { imageLabel } from '../../../../proto/model/stacks/stack.ts';
import { desiredCount } from '../../../../proto/model/services/task-counts.ts';
import { isActive, isServing, slotOf } from '../../../../proto/model/services/task-status.ts';
import { expandPorts, formatPorts } from '../../../../proto/model/network/port-range.ts';
import { phaseOf } from '../../../../proto/model/stacks/deployment.ts';
import { urlOf } from '../../shared/urls.ts';
import { shortName } from '../select.ts';
import { entryOf, hasPausedUpdate, isOfTasks } from './service-entry.ts';
import { stateOf, type Condition, type StackView } from './service-state.ts';

/** One row of `stack status`, as its JSON shows it. */
export interface ServiceStatus extends Condition {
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
}

/** Pure. Computes a service's row from the service and its own tasks. `entry` is the entry of the list that the row shows. */
export function statusOf(
  service: Service,
  tasks: readonly Task[],
  view: StackView,
): { row: ServiceStatus; entry: OpenProblem | undefined } {
  const { id, spec } = service;
  const active = tasks.filter(isActive);
  const up = active.filter(
    ({ status }) => status.state === 'RUNNING' || (status.state === 'STARTING' && status.pid !== 0),
  );
  const desired = desiredCount(service, tasks);
  const specs = up.length === 0 ? [spec.task] : up.map((task) => task.spec);
  const isOwn = ({ serviceIds }: OpenProblem): boolean => serviceIds.includes(id);
  const fault = slotFaults(tasks, {
    nodeOf: (one) => view.nodes.get(one),
    nowMs: view.nowMs,
    isJob: isJob(spec.mode),
  }).find((one) => !awaitsPredecessor(one));
  const entry = service.stopped ? undefined : entryOf(service, view.list, { hasFault: fault !== undefined });
  const state = stateOf(service, { tasks, desired, fault }, view);
  const problems = view.list.problems.filter(isOwn);
  // A failed deploy's entry has the error of only one service. If several have failed, each row has its own, and the entry goes below.
  const isShared =
    entry?.kind === 'deploy-failed' &&
    hasPausedUpdate(service) &&
    view.services?.some((other) => other.id !== id && hasPausedUpdate(other)) === true;
  const { health, cause, ...advice }: Condition =
    entry === undefined
      ? state
      : {
          health: fault !== undefined || hasPausedUpdate(service) ? state.health : healthWith(entry, state, problems),
          cause: isShared ? state.cause : causeOf(entry, { hasFault: fault !== undefined }),
          next: entry.command,
          ...(entry.wait !== undefined && { wait: entry.wait }),
        };
  const row = {
    name: shortName(view.stack, spec.name),
    service: spec.name,
    running: new Set(up.map(slotOf)).size,
    desired,
    health,
    cause: health === 'degraded' ? cause + previousVersionText(service, tasks) : cause,
    ...advice,
    images: distinct(
      specs.map(({ container: { image, labels } }) =>
        imageLabel in labels ? `${image}@${labels[imageLabel]}` : image,
      ),
    ),
    addresses: service.stopped ? [] : [...urlsOf(service, view), ...addressesOf(service, up, view)],
    nodes: distinct(up.flatMap(({ nodeId }) => view.nodes.get(nodeId)?.description.hostname ?? [])),
    problems,
    risks: view.list.risks.filter(isOwn),
  };
  return { row, entry: isShared ? undefined : entry };
}

/** While a slot is down, the title of the entry about it would only repeat the row's columns. */
function causeOf(entry: OpenProblem, { hasFault }: { hasFault: boolean }): string {
  return hasFault && isOfTasks(entry) ? entry.cause : `${entry.title}: ${entry.cause}`;
}

/** The glossary's word for a service whose slots have no fault, but which has an entry. `problems` are all of its listed entries. */
function healthWith(entry: OpenProblem, { health }: Condition, problems: readonly OpenProblem[]): Condition['health'] {
  // The list tells a server that has exited with code 0 from a job that has completed.
  if (health === 'completed' && isOfTasks(entry)) return 'failed';
  if (!['healthy', 'running', 'degraded'].includes(health)) return health;
  return problems.some(isDomainDown) ? 'unhealthy' : 'degraded';
}

/** Counts the ready replicas that an update or a rollback should replace, because `degraded` alone suggests that replicas are missing. */
function previousVersionText(service: Service, tasks: readonly Task[]): string {
  const { size } = new Set(tasks.filter((task) => isServing(task) && !isUpToDate(task, service)).map(slotOf));
  if (size === 0 || isJob(service.spec.mode)) return '';
  const version = service.update.state.startsWith('ROLL')
    ? 'the version from before the rollback'
    : 'the previous version';
  return `; ${version} still runs, with ${size} ready ${size === 1 ? 'replica' : 'replicas'}`;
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
  if (latest === undefined || phaseOf({ status: latest }) !== 'PHASE_FAILED') return [];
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
