import type { TaskStatus } from '../../proto/gen/tallship/v1/TaskStatus.ts';
import { barsOf } from '../../proto/model/health/conditions.ts';
import { describeFault, withShortParams } from '../../proto/model/health/faults/fault.ts';
import { compareTaskStates, isEqual, isFinal, optionsOf, type Task } from '../../proto/model/index.ts';
import { hasFailedMigration } from '../../proto/model/services/pre-start.ts';
import { hasFailed } from '../../proto/model/services/task-status.ts';
import { encodeWithRanges } from '../../proto/rpc/protocol.ts';
import { partsForTask, type View } from '../store/index.ts';

/**
 * Size limits for a task status, which every manager keeps in memory. Longer messages are truncated, and a status that still exceeds
 * `statusBytesMax` is rejected.
 */
const textCharactersMax = 4096;
const statusBytesMax = 64 * 1024;

/**
 * Returns the task status to store for an agent's report. Returns undefined if the task belongs to another node, if its state would move
 * backward, or if nothing has changed. Timestamps are replaced with the leader's time, because delays and monitoring windows are counted
 * from them and hosts' clocks differ.
 */
export function acceptReport(
  task: Task | undefined,
  nodeId: string,
  report: TaskStatus,
  nowMs: number,
): TaskStatus | undefined {
  if (task === undefined || task.nodeId !== nodeId) return undefined;
  const { status } = task;
  const step = compareTaskStates(report.state, status.state);
  // Whether an agent may report this state. The result is also false for a state that this manager does not know.
  const isForAgents =
    compareTaskStates(report.state, 'ACCEPTED') >= 0 && !['REMOVE', 'ORPHANED'].includes(report.state);
  if (!isForAgents || step < 0 || (step > 0 && isFinal(status.state))) return undefined;
  const atMs = step === 0 ? status.atMs : nowMs;
  const isGood = report.state === 'RUNNING' && report.healthy;
  const goodSinceMs = status.goodSinceMs === 0 && isGood ? nowMs : status.goodSinceMs;
  const cut = (text: string): string => text.slice(0, textCharactersMax);
  const texts = { message: cut(report.message), error: cut(report.error) };
  const fault = report.fault && { fault: withShortParams(report.fault, cut) };
  const accepted = { ...report, ...texts, ...fault, atMs, goodSinceMs };
  return isEqual(accepted, status) || encodeWithRanges('TaskStatus', accepted).length > statusBytesMax
    ? undefined
    : accepted;
}

/**
 * Turns a failure on a node that lacks something the task needs into a shutdown by its host, which counts against no service, release or
 * restart policy. A one-off command and a migration keep their result, because they must not run again.
 */
export function blameSickHost(task: Task, status: TaskStatus, view: View): TaskStatus {
  const [ended, node] = [{ ...task, status }, view.get('NODE', task.nodeId)];
  const [fault] = node !== undefined && hasFailed(ended) ? barsOf(node, partsForTask(task, view)) : [];
  if (fault === undefined || optionsOf(task).oneOff || hasFailedMigration(ended)) return status;
  return { ...status, state: 'SHUTDOWN', message: 'its node is sick', error: describeFault(fault), fault };
}
