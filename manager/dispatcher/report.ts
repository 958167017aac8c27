import type { TaskStatus } from '../../proto/gen/tallship/v1/TaskStatus.ts';
import { compareTaskStates, isEqual, isFinal, type Task } from '../../proto/model/index.ts';
import { encode } from '../../proto/rpc/index.ts';

/** All managers keep each status in memory: texts are truncated, and a status that is still this large is refused. */
const textCharactersMax = 4096;
const statusBytesMax = 64 * 1024;

/**
 * The status to store for an agent's report; undefined when the report does not count: the task is another node's, the state would go
 * back, or nothing is new. Times become the leader's, because delays and windows are counted from them and hosts' clocks differ.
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
  // Also false for a state that this manager does not know.
  const isForAgents =
    compareTaskStates(report.state, 'ACCEPTED') >= 0 && !['REMOVE', 'ORPHANED'].includes(report.state);
  if (!isForAgents || step < 0 || (step > 0 && isFinal(status.state))) return undefined;
  const atMs = step === 0 ? status.atMs : nowMs;
  const isGood = report.state === 'RUNNING' && report.healthy;
  const goodSinceMs = status.goodSinceMs === 0 && isGood ? nowMs : status.goodSinceMs;
  const cut = (text: string): string => text.slice(0, textCharactersMax);
  const texts = { message: cut(report.message), error: cut(report.error) };
  const accepted = { ...report, ...texts, atMs, goodSinceMs };
  return isEqual(accepted, status) || encode('TaskStatus', accepted).length > statusBytesMax ? undefined : accepted;
}
