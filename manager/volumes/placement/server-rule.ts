import { accessLabel, overlaps } from '../../../proto/model/data/data-access.ts';
import {
  describeSource,
  disposableLabel,
  isEqual,
  isWanted,
  occupiesNode,
  type Node,
  type Task,
  type VolumeUser,
} from '../../../proto/model/index.ts';
import { describeFault, type Fault } from '../../../proto/model/health/faults/fault.ts';
import type { DataConstraint, Transaction } from '../../store/index.ts';
import { isDown } from '../move/state.ts';
import { isEligible, type DataContext } from './pin.ts';
import { isSplitAmongMembers } from './sharing.ts';
import { newestFirst } from '../tasks.ts';
import {
  areRivalsIn,
  databasesOf,
  describeDatabase,
  isOnNetwork,
  writersOfTask,
  type Database,
} from '../inventory/writers.ts';

/** Enforces, during one scheduling pass, that a task neither becomes a second server on a database nor starts on a second copy of it. */
export class ServerRule {
  readonly #context: DataContext;
  /** The tasks that this scheduling pass has assigned, which the view does not show yet. */
  readonly #assigned: Task[] = [];
  #removed: readonly Task[] | undefined;

  constructor(context: DataContext) {
    this.#context = context;
  }

  noteAssignment(task: Task, node: Node): void {
    this.#assigned.push({ ...task, nodeId: node.id });
  }

  restrict(task: Task, user: VolumeUser, constraint: DataConstraint): DataConstraint {
    if (constraint.nodes.length === 0) return constraint;
    const reason = this.#explainRemoved(task, constraint.nodes);
    if (reason !== undefined) return { nodes: [], reason };
    const databases = databasesOf(user, this.#context, task.slot);
    const allowed = databases.reduce((left, database) => {
      const nodes = left.nodes.filter((node) => isEligible(user, node));
      // If no node is eligible, leave the constraint unchanged, because the scheduler's own explanation is more useful.
      if (nodes.length === 0) return left;
      const eligible = { ...left, nodes };
      const isSplit = isSplitAmongMembers(user, database.source, this.#context.users);
      return this.#withoutRivals(task, database, isSplit ? eligible : this.#onOwnCopy(task, database, eligible));
    }, constraint);
    const [database] = databases;
    return database === undefined || allowed.nodes.length === 0
      ? allowed
      : this.#afterPredecessor(task, database, allowed);
  }

  /**
   * Orders a database task after its predecessor in the slot. The new task may be prepared early only on the same node, where the agent can
   * see the predecessor stop.
   */
  #afterPredecessor(task: Task, database: Database, constraint: DataConstraint): DataConstraint {
    const earlier = this.#context.volumes.view.tasksOfSlot(task.serviceId, task).filter(({ id }) => id !== task.id);
    const running = earlier.find((other) => this.#isKnownToRun(other));
    const [latest] = newestFirst(earlier.filter(({ nodeId }) => nodeId !== ''));
    const predecessor = running ?? (latest?.status.state === 'ORPHANED' ? latest : undefined);
    if (predecessor === undefined) return constraint;
    const nodes = constraint.nodes.filter(
      ({ id, spec }) => id === predecessor.nodeId && spec.availability === 'ACTIVE',
    );
    const what = describeDatabase(database);
    if (running !== undefined && (task.desiredState === 'RUNNING' || nodes.length === 0))
      return { nodes: [], reason: `stopping the previous task first, because ${what}`, stopFirst: true };
    return nodes.length === 0 ? constraint : { ...constraint, nodes, reason: constraint.reason || what };
  }

  /**
   * Why a task must wait for a removed service that still writes to its data. The agent also orders a task after removed ones, but it may
   * learn of the removal too late.
   */
  #explainRemoved(task: Task, nodes: readonly Node[]): string | undefined {
    const { volumes } = this.#context;
    const writers = writersOfTask(task, volumes);
    if (writers.length === 0) return undefined;
    this.#removed ??= volumes.view
      .lookup('SERVICE', 'removing')
      .flatMap(({ id }) => volumes.view.tasksOfService(id))
      .filter((other) => this.#isKnownToRun(other));
    for (const other of this.#removed) {
      const writer = writersOfTask(other, volumes).find((theirs) => writers.some((own) => overlaps(own, theirs)));
      if (writer !== undefined && (nodes.some(({ id }) => id === other.nodeId) || isOnNetwork(writer, volumes)))
        return `waiting for the removed service ${other.serviceName} to stop writing to ${describeSource(writer.source)}`;
    }
    return undefined;
  }

  /** Restricts a slot that has no data yet to the nodes with the other slots' copy. A slot that already has its own copy keeps it. */
  #onOwnCopy(task: Task, database: Database, constraint: DataConstraint): DataConstraint {
    const { claims, copies } = this.#context.volumes.get(database.source);
    const own = claims.filter(({ service, nodeId }) => service === task.serviceName && nodeId !== '');
    const holders = task.slot === 0 ? copies.filter(({ state }) => state !== 'COPY_STALE') : own;
    if (database.isPerTask || holders.length === 0 || own.some(({ slot }) => slot === task.slot)) return constraint;
    const nodes = constraint.nodes.filter(({ id }) => holders.some(({ nodeId }) => nodeId === id));
    const params = { source: database.source, target: database.target, database: describeDatabase(database) };
    const fault: Fault = { kind: 'database-unshared', params };
    return { ...constraint, nodes, reason: describeFault(fault), fault: nodes.length > 0 ? undefined : fault };
  }

  #withoutRivals(task: Task, database: Database, constraint: DataConstraint): DataConstraint {
    if (database.kind === 'embedded') return constraint;
    const { volumes } = this.#context;
    const { view } = volumes;
    const isEverywhere = isOnNetwork(database, volumes) && !database.source.includes('{{');
    const nearby = isEverywhere ? view.list('TASK') : constraint.nodes.flatMap(({ id }) => view.tasksOfNode(id));
    // Count an orphaned task on a down node as running. It may still run, and on a network file system no agent can check that.
    const mayRun = (other: Task): boolean =>
      occupiesNode(other) ||
      (other.status.state === 'ORPHANED' && view.get('NODE', other.nodeId)?.status.state === 'DOWN');
    // An earlier task of the same slot is no rival, because the orchestrator orders the tasks of a slot. It cannot do so for tasks on nodes
    // that are down.
    const isOrdered = (other: Task): boolean => isSameSlot(task, other) && this.#isKnownToRun(other);
    const rivals = [...nearby.filter(mayRun), ...this.#assigned]
      .filter((other) => !isOrdered(other))
      .filter((other) => writersOfTask(other, volumes).some((theirs) => areRivalsIn(this.#context, database, theirs)));
    const blockerOf = ({ id }: Node): Task | undefined => rivals.find(({ nodeId }) => isEverywhere || nodeId === id);
    const rival = constraint.nodes.map(blockerOf).find(Boolean);
    if (rival === undefined) return constraint;
    const nodes = constraint.nodes.filter((node) => blockerOf(node) === undefined);
    return { ...constraint, nodes, ...this.#explainRival(database, rival) };
  }

  #explainRival(database: Database, rival: Task): Pick<DataConstraint, 'reason' | 'fault'> {
    const { volumes } = this.#context;
    const { nodeId, serviceName: service } = rival;
    const [what, hostname] = [describeDatabase(database), volumes.hostnameOf(nodeId)];
    const isLost = volumes.view.get('NODE', nodeId)?.status.state === 'DOWN';
    if (!isLost && !isWanted(rival))
      return { reason: `${what}; waiting for service ${service} to stop on ${hostname}`, fault: undefined };
    const params = { source: database.source, target: database.target, database: what, service, nodeId, hostname };
    const fault: Fault = { kind: isLost ? 'database-server-lost' : 'database-in-use', params };
    return { reason: describeFault(fault), fault };
  }

  #isKnownToRun(task: Task): boolean {
    return occupiesNode(task) && !isDown(task.nodeId, this.#context.volumes.view);
  }
}

function isSameSlot(a: Task, b: Task): boolean {
  return a.serviceId === b.serviceId && a.slot === b.slot && (a.slot !== 0 || a.nodeId === b.nodeId);
}

/**
 * Copies the service's current access and disposable labels to a task, which may have waited for them, so that its agent decides as the
 * scheduler did.
 */
export function refreshAccess(tx: Transaction, task: Task): void {
  const current = tx.get('SERVICE', task.serviceId)?.spec.labels ?? task.labels;
  const isAboutAccess = ([key]: [string, string]): boolean => key === accessLabel || key === disposableLabel;
  const kept = Object.entries(task.labels).filter((entry) => !isAboutAccess(entry));
  const labels = Object.fromEntries([...kept, ...Object.entries(current).filter(isAboutAccess)]);
  if (!isEqual(labels, task.labels)) tx.patch('TASK', task.id, { labels });
}
