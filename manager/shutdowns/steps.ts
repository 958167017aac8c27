/**
 * The steps of a host's planned shutdown. Each function starts the work that is due, and returns descriptions of what the host must still
 * wait for.
 */
import type { ShutdownStep } from '../../proto/gen/tallship/v1/ShutdownStep.ts';
import { isFinal, isWanted, optionsOf, type Node, type Task } from '../../proto/model/index.ts';
import { isAdoptable } from '../../proto/model/cluster/outage.ts';
import { isStaying, mayOverlap, nextToStop } from '../../proto/model/cluster/shutdown.ts';
import { hasFailed, isServing } from '../../proto/model/services/task-status.ts';
import { fitsElsewhere, tryPlacement } from '../scheduler/index.ts';
import {
  commandToEnd,
  dependenciesOf,
  jobBlockingStop,
  runningJobsOf,
  takeTurn,
  type Transaction,
  type View,
} from '../store/index.ts';
import { finishCopies, handOverVolumes, isStandbyOf, reasonsToStay, unfinishedTasks } from '../volumes/index.ts';

export const steps: Readonly<Record<ShutdownStep, (tx: Transaction, node: Node) => string[]>> = {
  SHUTDOWN_REPLACE_TASKS: (tx, node) => [...replaceTasks(tx, node), ...awaitJob(tx.view, node)],
  SHUTDOWN_MOVE_VOLUMES: (tx, node) => handOverVolumes(tx, node, tryPlacement),
  SHUTDOWN_STOP_TASKS: stopTasks,
  SHUTDOWN_COPY_VOLUMES: copyVolumes,
};

function replaceTasks(tx: Transaction, node: Node): string[] {
  const { view } = tx;
  if (view.countNodes('accepting') === 0) return [];
  const reasonToStay = reasonsToStay(view);
  const tasks = unfinishedTasks(node.id, view).filter(
    (task) =>
      isWanted(task) &&
      isServing(task) &&
      !isRunningJob(task, view) &&
      reasonToStay(task) === '' &&
      (mayOverlap(task, view.get('SERVICE', task.serviceId)) || movesStopFirst(task, view)),
  );
  for (const { id, leaving } of tasks) if (!leaving) tx.patch('TASK', id, { leaving: true });
  return tasks.filter((task) => !isReplacementStuck(task, view)).map((task) => `a replacement of ${nameOf(task)}`);
}

/**
 * Whether a task that must not run twice moves as in a drain: it stops once its replacement has the image. A task that no other node can
 * take stops later, in dependency order.
 */
function movesStopFirst(task: Task, view: View): boolean {
  const service = view.get('SERVICE', task.serviceId);
  if (service?.spec.mode !== 'REPLICATED' || task.canaryPercent !== undefined) return false;
  if (optionsOf(service).outagePolicy === 'OUTAGE_WAIT' || service.spec.update.order === 'START_FIRST') return false;
  return task.leaving || fitsElsewhere(view, task);
}

/** The agent limits each step, so the later steps stop a job that takes longer. */
function awaitJob(view: View, node: Node): string[] {
  const job = jobBlockingStop(view, unfinishedTasks(node.id, view));
  if (job === undefined) return [];
  return [
    `job ${job.serviceName} to end, which the shutdown interrupts if this step times out (to end the job now, run \`${commandToEnd(job)}\`)`,
  ];
}

function isRunningJob({ id, serviceId }: Task, view: View): boolean {
  const service = view.get('SERVICE', serviceId);
  return service !== undefined && runningJobsOf(view, service).some((job) => job.id === id);
}

function isReplacementStuck(task: Task, view: View): boolean {
  return view
    .tasksOfSlot(task.serviceId, task)
    .filter(({ createdAtMs }) => createdAtMs > task.createdAtMs)
    .some((other) => (isFinal(other.status.state) ? hasFailed(other) : other.status.blocked === true));
}

/**
 * Stops a node's tasks in dependency order, and returns what the host must still wait for. The orchestrator replaces each stopped task, and
 * a replacement that needs this host stays pending.
 */
function stopTasks(tx: Transaction, node: Node): string[] {
  const { view } = tx;
  const all = hostsShuttingDown(view).flatMap(({ id }) => unfinishedTasks(id, view));
  const waits: string[] = [];
  for (const task of nextToStop(all, (one) => dependenciesOf(view, one))) {
    if (task.nodeId !== node.id || !(isWanted(task) || isAdoptable(task))) continue;
    // Group members stop in turn, unless all hosts are shutting down and the group cannot survive anyway. If the step's deadline passes,
    // the agent stops the member itself.
    const reason = view.countNodes('staying') === 0 ? undefined : takeTurn(tx, task);
    if (reason !== undefined) waits.push(`the turn of ${nameOf(task)}, which is ${reason}`);
    // Remove `evictedAtMs`, so that the orchestrator cannot readopt a task that a recent outage evicted.
    const { evictedAtMs: _, ...rest } = task;
    if (reason === undefined) tx.update('TASK', { ...rest, desiredState: 'SHUTDOWN' });
  }
  return waits.length > 0 ? waits : runningOn(node, view);
}

function copyVolumes(tx: Transaction, node: Node): string[] {
  const { view } = tx;
  const { status } = node;
  const running = stopTasks(tx, node);
  if (running.length > 0) return running;
  if (status.shutdown !== undefined && status.shutdown.stoppedAtMs === undefined)
    tx.patch('NODE', node.id, {
      status: { ...status, shutdown: { ...status.shutdown, stoppedAtMs: Math.floor(tx.nowMs) } },
    });
  const own = finishCopies(tx, node);
  if (own.length > 0) return own;
  // Wait for other hosts that are shutting down and still depend on this host. They need a Raft quorum to renew the leases of their
  // stopping tasks, and their standby nodes to receive the last volume copies.
  return hostsShuttingDown(view)
    .filter((other) => other.id !== node.id && (endsQuorum(node, view) || isStandbyOf(node, other, view)))
    .filter((other) => runningOn(other, view).length > 0 || finishCopies(tx, other).length > 0)
    .map(({ description }) => `the shutdown of ${description.hostname}`);
}

function endsQuorum(node: Node, view: View): boolean {
  const voters = view.managers().filter(({ manager }) => manager?.voter);
  const staying = voters.filter(isStaying);
  return node.manager?.voter === true && staying.length <= voters.length / 2;
}

function hostsShuttingDown(view: View): Node[] {
  return view.lookup('NODE', 'shutting-down');
}

function runningOn({ id }: Node, view: View): string[] {
  return unfinishedTasks(id, view).map((task) => `${nameOf(task)} to stop`);
}

function nameOf({ serviceName, slot }: Task): string {
  return slot === 0 ? serviceName : `${serviceName}.${slot}`;
}
