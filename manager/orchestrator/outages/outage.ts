import { pastTime } from '../../../proto/base/index.ts';
import {
  compareTaskStates,
  isWanted,
  optionsOf,
  type Node,
  type Service,
  type Task,
} from '../../../proto/model/index.ts';
import { holdsLease, isAdoptable } from '../../../proto/model/cluster/outage.ts';
import { explainLastingLease } from '../../../proto/model/cluster/standby-renewal.ts';
import { describeFault, type Fault } from '../../../proto/model/health/faults/fault.ts';
import { hasOtherFault } from '../../../proto/model/health/recorded-faults.ts';
import type { Plan } from '../action.ts';
import type { OutageFacts } from './outage-facts.ts';
import { isDrained, type FindNode, type Slot } from '../slot.ts';

/** A replaced task on a node that stays down is given up after this time, which frees its addresses. */
const orphanAfterMs = 5 * 60_000;
/**
 * How long the orchestrator waits for a returning node to report on an evicted task. An agent reports every task when it connects, but a
 * report that is stored before the eviction cannot be detected afterwards.
 */
const reportMsMax = 5000;

interface Context {
  readonly service: Service;
  readonly findNode: FindNode;
  readonly outage: OutageFacts;
  readonly nowMs: number;
  readonly plan: Plan;
}

/**
 * Evicts the slot's tasks from nodes that are down, and readopts the tasks of nodes that have returned. Returns true if no other action may
 * be planned for the slot now.
 */
export function planOutage(slot: Slot, context: Context): boolean {
  const holds = slot.lost.map((task) => planLost(task, slot, context));
  for (const task of slot.stopping.filter(isAdoptable)) {
    if (!mayReturn(task, slot, context)) {
      context.plan.add({ type: 'writeOff', taskId: task.id, reason: '' });
    } else if (isReported(task, context)) {
      // Remove failed replacements too, because the restart policy judges a slot by its newest task.
      const successors = [...slot.runners, ...slot.tasks.slice(0, slot.tasks.indexOf(task))];
      const replacementIds = [...new Set(successors.map(({ id }) => id))];
      context.plan.add({ type: 'adopt', taskId: task.id, replacementIds });
      return true;
    } else {
      holds.push(true);
    }
  }
  return slot.runners.length === 0 && (holds.includes(true) || waitsForBoot(slot, context));
}

/**
 * Whether a slot must wait for its host to boot. Under the outage policy `wait`, a task that stopped when its host shut down is not
 * replaced, unless its data already ties it to that node.
 */
function waitsForBoot({ tasks: [task] }: Slot, { service, findNode, outage }: Context): boolean {
  if (task === undefined || optionsOf(service).outagePolicy !== 'OUTAGE_WAIT') return false;
  const { startedAtMs = Infinity } = findNode(task.nodeId)?.status.shutdown ?? {};
  return task.updatedAtMs >= startedAtMs && !isDrained(task, findNode) && outage.pinOf(task) === undefined;
}

/**
 * Handles a task whose node is down or removed: evicts it, writes it off so that it cannot return, or marks it as orphaned. Returns true if
 * the task's replacement has to wait.
 */
function planLost(task: Task, slot: Slot, context: Context): boolean {
  const { plan, findNode, nowMs } = context;
  const node = findNode(task.nodeId);
  const wasRunning = task.desiredState === 'RUNNING' && compareTaskStates(task.status.state, 'STARTING') >= 0;
  if (node !== undefined && (wasRunning || isAdoptable(task)) && mayReturn(task, slot, context)) {
    const wait = slot.runners.length === 0 ? explainWait(task, node, context) : undefined;
    const { reason = `node ${node.description.hostname} is down`, fault } = { ...wait };
    if (wasRunning || task.status.error !== reason || hasOtherFault(task.status, fault, context.outage.clusterVersion))
      plan.add({ type: 'evict', taskId: task.id, reason, ...wait });
    return wait !== undefined;
  }
  const reason = holdsLease(task)
    ? (explainLastingLease(task, findNode) ?? 'its node is unreachable; waiting for its lease to expire')
    : '';
  if (isWanted(task) || isAdoptable(task)) plan.add({ type: 'writeOff', taskId: task.id, reason });
  else if (!holdsLease(task) && hasPassed(node === undefined ? nowMs : task.updatedAtMs + orphanAfterMs, context))
    plan.add({ type: 'orphan', taskId: task.id });
  return holdsLease(task);
}

function mayReturn(task: Task, slot: Slot, context: Context): boolean {
  const isReplaced =
    slot.runners.some(({ status }) => status.state === 'RUNNING') ||
    slot.ended.some(({ status, createdAtMs }) => status.state === 'COMPLETE' && createdAtMs > task.createdAtMs);
  if (isReplaced || isDrained(task, context.findNode) || !context.outage.isIntact(task)) return false;
  // Give the task up if its replacement has long been waiting for an address, because in a full subnet the replacement needs this task's
  // address.
  return !slot.runners.some(
    ({ status, createdAtMs }) => status.state === 'NEW' && hasPassed(createdAtMs + orphanAfterMs, context),
  );
}

/**
 * Whether a returned node has reported on an evicted task, or the wait for that report is over. The container may have died during the
 * outage. If it has not, the report clears the error that the eviction set.
 */
function isReported(task: Task, context: Context): boolean {
  const returnedAtMs = pastTime(context.findNode(task.nodeId)?.updatedAtMs ?? 0, context.nowMs);
  return task.status.error === '' || hasPassed(returnedAtMs + reportMsMax, context);
}

/** Returns why an evicted task gets no replacement yet, or undefined if it may be replaced. */
function explainWait(task: Task, node: Node, context: Context): { reason: string; fault?: Fault } | undefined {
  const host = { nodeId: node.id, hostname: node.description.hostname };
  const waitFor = (fault: Fault): { reason: string; fault: Fault } => ({ reason: describeFault(fault), fault });
  const isAwaited = waitsForUser(task, context);
  const delay = isAwaited ? undefined : explainDelay(task, node, context);
  const data = context.outage.pinOf(task);
  if (data === undefined) {
    if (isAwaited) return waitFor({ kind: 'node-awaited', params: host });
    return delay === undefined ? undefined : { reason: `node ${host.hostname} is down; ${delay}` };
  }
  // A task that has both data on its node and a static address is not replaced. The replacement would take the address from the task, yet
  // could not run on any other node.
  const hasStaticAddress = task.spec.networks.some(({ ipv4, ipv6 }) => ipv4 !== '' || ipv6 !== '');
  if (!isAwaited && delay === undefined && !hasStaticAddress) return undefined;
  return waitFor({ kind: 'data-unavailable', params: { ...data, ...host, state: 'down' } });
}

/**
 * If the task has no lease, any outage policy other than `replace` waits for the user to act. That includes a task that started before its
 * service got the fencing policy, because it has no lease that could expire.
 */
function waitsForUser(task: Task, { service }: Context): boolean {
  return optionsOf(service).outagePolicy !== 'OUTAGE_REPLACE' && !holdsLease(task);
}

function explainDelay(task: Task, node: Node, context: Context): string | undefined {
  const { outage, nowMs } = context;
  if (holdsLease(task)) return "waiting for the task's lease to expire";
  const delayMs = outage.evictionDelayOf(node);
  if (delayMs === 0 || hasPassed(pastTime(task.evictedAtMs ?? nowMs, nowMs) + delayMs, context)) return undefined;
  const cause = (node.status.evictionPosition ?? 0) > 0 ? ' because many nodes went silent at once' : '';
  return `replacement is delayed by ${delayMs / 1000}s${cause}`;
}

function hasPassed(atMs: number, { nowMs, plan }: Context): boolean {
  return plan.isDue(atMs, nowMs);
}
