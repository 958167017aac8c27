/**
 * Brings the advice in a task's or a volume's message into line with the leader's list. Those messages are worded from the store alone,
 * which records neither whether a host answers nor whether the backup repository can be read.
 */
import type { DataStatus } from '../../../proto/gen/tallship/v1/DataStatus.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { restoreDeferred } from '../../../proto/model/data/recovery-advice.ts';
import type { Task } from '../../../proto/model/index.ts';
import { callIfSupported } from '../../legacy/managers.ts';
import type { Context } from '../../context.ts';
import { isOfRepository, listIfKnown } from './problems.ts';

export interface Waiting {
  /** The message without its advice. */
  readonly fact: string;
  /** The nodes that are down, and that the task or its data is on. */
  readonly downIds: readonly string[];
  readonly hasBackup: boolean;
}

/** Returns the tasks and the rows of data with the list's advice. It reads nothing unless one of them has a `fact`. */
export async function withListedAdvice(
  context: Context,
  tasks: readonly Task[],
  known?: readonly DataStatus[],
): Promise<{ tasks: readonly Task[]; data: readonly DataStatus[] }> {
  const unchanged = { tasks, data: known ?? [] };
  const waiting = tasks.filter(({ status }) => status.fact !== undefined);
  if (waiting.length === 0 && unchanged.data.every(({ fact }) => fact === undefined)) return unchanged;
  const control = await context.control();
  const serviceIds = [...new Set(waiting.map(({ serviceId }) => serviceId))];
  const [list, nodes, data = []] = await Promise.all([
    listIfKnown(context),
    control.list('NODE'),
    known ?? callIfSupported(control, 'listData', { serviceIds }).then((inventory) => inventory?.data),
  ]);
  if (list.acknowledged === undefined) return unchanged;
  const entries = [...list.problems, ...list.risks, ...list.acknowledged];
  const advise = (fact: string, rows: readonly DataStatus[], nodeId: string): string | undefined => {
    const nodeIds = nodeId === '' ? rows.map((row) => row.nodeId) : [nodeId];
    const down = nodes.filter(({ id, status }) => status.state !== 'READY' && nodeIds.includes(id));
    const hasBackup = rows.some(({ newestBackup }) => newestBackup !== undefined);
    return adviseAsListed(entries, { fact, downIds: down.map(({ id }) => id), hasBackup });
  };
  return {
    tasks: tasks.map((task) => {
      const { status, serviceName, nodeId } = task;
      const own = status.fact === undefined ? [] : data.filter(({ service }) => service === serviceName);
      const text = status.fact && advise(status.fact, own, nodeId);
      return text ? { ...task, status: { ...status, [status.error === '' ? 'message' : 'error']: text } } : task;
    }),
    data: data.map((row) => {
      const text = row.fact && advise(row.fact, [row], row.nodeId);
      return text ? { ...row, problems: row.problems.with(0, text) } : row;
    }),
  };
}

/**
 * Pure. The text that replaces a stored message, or undefined if the message stands. A message keeps its ways to give up a node only once
 * the list has that node, and has no step that brings it back.
 */
export function adviseAsListed(
  entries: readonly OpenProblem[],
  { fact, downIds, hasBackup }: Waiting,
): string | undefined {
  for (const nodeId of downIds) {
    const entry = entries.find(({ id }) => id === `node-down/${nodeId}`);
    if (entry === undefined) return `${fact}; see \`tsctl status\``;
    if (entry.wait !== undefined) return `${fact}; ${entry.wait}`;
    if (entry.isHostUp === true) return `${fact}; its host still answers, so run \`${entry.command}\``;
  }
  // If the cause is that the node with the backups is down, the stored message already says so.
  const isUnreadable = entries.some((entry) => isOfRepository(entry) && entry.causedBy === undefined);
  return hasBackup && isUnreadable ? `${fact}; ${restoreDeferred}` : undefined;
}
