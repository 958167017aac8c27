/** Finds out which other services a failing service needs, and whether one of them is the reason for its failure. */
import type { FlowPeer } from '../../../proto/gen/tallship/v1/FlowPeer.ts';
import { writableMountsOf } from '../../../proto/model/data/data-mounts.ts';
import { hasBadDisk } from '../../../proto/model/health/conditions.ts';
import { isFinal, isJob, isWanted, type Node, type Service, type Task } from '../../../proto/model/index.ts';
import { successorOf } from '../../../proto/model/services/rollback-hazard.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { hasSameRuntime } from '../../../proto/model/services/up-to-date.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { dependenciesOf, namesService, type View } from '../../store/index.ts';
import { nameOf, need, type Need, type Remedy } from '../check.ts';
import { ruleOf, type Connection, type Traffic, type Users } from '../facts/traffic.ts';
import { startRemedy } from '../remedies/start-advice.ts';

export interface Dependency {
  readonly client: Service;
  readonly service: Service;
  /** The connections to the service that have been seen lately. */
  readonly connections: readonly Connection[];
  /** A task that gets connections, but whose processes do not run. */
  readonly frozen?: Task | undefined;
}

/** Why a dependency explains the failure of its client. */
export interface Explanation {
  /** A clause that follows the dependency's name. */
  readonly finding: string;
  readonly needs: readonly Need[];
  readonly remedy?: Remedy;
}

/** The long-running services of its stack that a service depends on, or names in its command or environment. */
export function configuredServices(view: View, { id, spec }: Service): Service[] {
  const stack = stackOf(spec);
  if (stack === undefined) return [];
  const declaredBy = (serviceName: string): string[] => dependenciesOf(view, { serviceName, labels: spec.labels });
  const declared = declaredBy(spec.name);
  const { dependencies = [] } = { ...view.lookup('DEPLOYMENT', 'stack', stack).at(-1) };
  const oneShots = dependencies.filter(({ on }) => on.until === 'UNTIL_COMPLETED').map(({ on }) => on.name);
  return view.lookup('SERVICE', 'stack', stack).filter((other) => {
    const { name, mode } = other.spec;
    if (other.id === id || other.removing || isJob(mode) || oneShots.includes(name)) return false;
    return declared.includes(name) || (namesService(spec.task, other) && !declaredBy(name).includes(spec.name));
  });
}

/**
 * The services that a client has connected to, or has failed to look up, since a time. If `taskIds` names any of its tasks, only their
 * releases count, because another release may use other services.
 */
function usedServices(
  view: View,
  client: Service,
  traffic: Traffic,
  sinceMs: number,
  taskIds: readonly string[],
): Dependency[] {
  const tasks = view.tasksOfService(client.id);
  const affected = tasks.filter(({ id }) => taskIds.includes(id));
  const others = tasks.filter(
    (task) => affected.length > 0 && !affected.some(({ spec }) => hasSameRuntime(spec, task.spec)),
  );
  const otherVersions = new Set(others.map(({ specVersion }) => specVersion));
  const { connections, lookups } = { ...traffic.clientOf(client.id) };
  const isRecent = ({ users }: { readonly users: Users }): boolean =>
    users.entries().some(([version, atMs]) => atMs >= sinceMs && !otherVersions.has(version));
  const calls = [...(connections?.values() ?? [])].filter((one) => one.isService && isRecent(one));
  const missing = [...(lookups?.values() ?? [])].filter(isRecent).map(({ name }) => name);
  const names = [
    ...calls.map(({ host }) => host),
    ...missing.flatMap((name) => [`${stackOf(client.spec)}_${name}`, name]),
  ];
  return [...new Set(names)]
    .flatMap((name) => view.byName('SERVICE', name) ?? [])
    .filter(({ id, spec }) => id !== client.id && !isJob(spec.mode))
    .map((service) => ({
      client,
      service,
      connections: calls.filter(({ host }) => host === service.spec.name),
      frozen: view.tasksOfService(service.id).find((task) => isServing(task) && traffic.frozen.has(task)),
    }));
}

/** What a service depends on, directly or not. Direct dependencies come first. */
export interface Dependencies {
  /** The uses that the flows show, all the way from the service. Only these can be named as a cause. */
  readonly used: readonly Dependency[];
  /** The services in `used`, and those that it takes a `depends_on` to reach. */
  readonly all: readonly Service[];
}

/** `sinceMs` and `taskIds` are as for `usedServices`. */
export function findDependencies(
  view: View,
  service: Service,
  traffic: Traffic,
  sinceMs: number,
  taskIds: readonly string[],
): Dependencies {
  const usedBy = (client: Service): Dependency[] =>
    usedServices(view, client, traffic, sinceMs, taskIds).filter((one) => one.service.id !== service.id);
  const reach = (nextOf: (client: Service) => Service[]): Service[] => {
    const found = new Map([[service.id, service]]);
    for (const client of found.values()) for (const next of nextOf(client)) found.set(next.id, next);
    return [...found.values()];
  };
  const servicesUsedBy = (client: Service): Service[] => usedBy(client).map((one) => one.service);
  return {
    used: reach(servicesUsedBy).flatMap(usedBy),
    all: reach((client) => [...servicesUsedBy(client), ...declaredServices(view, client)]).slice(1),
  };
}

/** A name in the environment does not count here, because it says nothing about the direction: a database's user may be named `app`. */
function declaredServices(view: View, service: Service): Service[] {
  const names = dependenciesOf(view, { serviceName: service.spec.name, labels: service.spec.labels });
  return names.length === 0 ? [] : configuredServices(view, service).filter(({ spec }) => names.includes(spec.name));
}

/** Returns undefined if nothing is known to be wrong with the dependency. */
export function explain(
  view: View,
  { service, connections, frozen }: Dependency,
  nowMs: number,
): Explanation | undefined {
  const serving = view.tasksOfService(service.id).filter(isServing);
  if (serving.length === 0) return explainOutage(view, service);
  // One denial is proof enough, and a client that exits at its first failure never makes a streak.
  const denied = connections.find(
    (one) => one.streak.isActive(nowMs) && !one.streak.hasRecovered && ruleOf(one) !== undefined,
  );
  if (denied !== undefined)
    return {
      finding: `but its connections to port ${denied.port} are denied by ${ruleOf(denied)}; add a rule for them to that list`,
      needs: [],
    };
  const troubled = connections.filter(({ streak }) => streak.isFailing({ nowMs, isOpen: true }));
  const { failed, port } = { ...troubled.find(({ streak }) => !streak.hasRecovered) };
  if (failed !== undefined) {
    const outcome = failed.refused > 0 ? `refuses connections to port ${port}` : `does not answer on port ${port}`;
    const needs = [need('node', failed.destination.nodeId), need('tasks', service.id)];
    return { finding: `${replicaClause(view, failed.destination)} ${outcome}`, needs };
  }
  // A database may keep running on a broken or full disk, and fail every query.
  for (const task of serving.filter((one) => writableMountsOf(one).length > 0)) {
    const node = view.get('NODE', task.nodeId);
    if (node !== undefined && hasBadDisk(node))
      return { finding: `whose replica ${replicaOf(task, node)} has a broken disk`, needs: [need('node', node.id)] };
    if (node?.description.diskPressure)
      return { finding: `whose node ${nameOf(node)} is low on disk space`, needs: [need('disk', node.id)] };
  }
  if (frozen === undefined) return troubled.length > 0 ? explainRecovery(view, service) : undefined;
  const replica = replicaOf(frozen, view.get('NODE', frozen.nodeId));
  return { finding: `whose replica ${replica} is frozen`, needs: [need('tasks', service.id)] };
}

/** A client's entry outlasts the outage of its dependency, and stays under the node that the dependency has had to leave. */
function explainRecovery(view: View, { id }: Service): Explanation {
  const left = view.tasksOfService(id).filter((task) => !isWanted(task) && !isFinal(task.status.state));
  return {
    finding: 'which failed until a moment ago, and answers again',
    needs: [...left.map(({ nodeId }) => need('node', nodeId)), need('tasks', id)],
  };
}

function explainOutage(view: View, service: Service): Explanation {
  const needs = [need('tasks', service.id)];
  const remedy = startRemedy(view, service);
  if (remedy === undefined) return { finding: unreadyClause(view, service), needs };
  const successor = successorOf(service, view.lookup('SERVICE', 'stack', stackOf(service.spec) ?? ''));
  return successor === undefined
    ? { finding: 'which is stopped', needs, remedy }
    : { finding: `which is stopped, and which ${successor.spec.name} may have replaced`, needs };
}

/** Names the replica that was placed last, because a task that waits for its data or its node has no node of its own. */
function unreadyClause(view: View, { id }: Service): string {
  const tasks = view.tasksOfService(id).filter(({ nodeId }) => nodeId !== '');
  const last = tasks.toSorted((a, b) => a.createdAtMs - b.createdAtMs).at(-1);
  return last === undefined
    ? 'which has no task that is ready'
    : `whose replica ${replicaOf(last, view.get('NODE', last.nodeId))} is not ready`;
}

function replicaClause(view: View, { name }: FlowPeer): string {
  const task = view.get('TASK', name.slice(name.lastIndexOf('.') + 1));
  return task === undefined ? 'which' : `whose replica ${replicaOf(task, view.get('NODE', task.nodeId))}`;
}

export function replicaOf({ serviceName, slot, nodeId }: Task, node: Node | undefined): string {
  return `${serviceName}${slot === 0 ? '' : `.${slot}`} on ${node === undefined ? nodeId : nameOf(node)}`;
}

/** Names a dependency by its replica if it has only one, such as `shop_db.1 on vm2`. */
export function dependencyText(view: View, { service }: Dependency): string {
  const [task, other] = view.tasksOfService(service.id).filter(isServing);
  return task === undefined || other !== undefined ? service.spec.name : replicaOf(task, view.get('NODE', task.nodeId));
}
