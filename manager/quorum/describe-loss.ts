import type { ListProblemsResponseInput } from '../../proto/gen/tallship/v1/ListProblemsResponse.ts';
import { needsLease } from '../../proto/model/cluster/outage.ts';
import { dataMountsOf } from '../../proto/model/data/data-mounts.ts';
import { quorumAdvice, quorumLostKind } from '../../proto/model/health/quorum.ts';
import { commandOf } from '../../proto/model/health/remedy.ts';
import type { NodeReport } from '../../proto/model/health/telemetry.ts';
import { isGlobal, isJob, type Service, type Task } from '../../proto/model/index.ts';
import { hostsOf } from '../../proto/model/routes/routes.ts';
import { stackOf } from '../../proto/model/stacks/stack.ts';
import { configuredServices, durationText } from '../health/index.ts';
import type { View } from '../store/index.ts';
import type { QuorumLoss } from './quorum-monitor.ts';

/** The most names that one list in the text has. The entry's IDs are complete. */
const namesMax = 5;
/** How old a node's flow report may be to count as evidence of which hosts are up. */
const reportAgeMsMax = 15_000;

export interface LossContext {
  readonly ownNodeId: string;
  readonly nowMs: number;
  /** The latest flow report of each node. The event bus delivers them without a quorum. */
  readonly reports: readonly NodeReport[];
  /** If it is not empty, only the services of this stack are named. */
  readonly stack: string;
  /** Whether the caller may know of a service. */
  readonly isVisible: (service: Service) => boolean;
}

/** Builds the list of problems that a manager without a leader gives, from its own copy of the store. */
export function describeLoss(view: View, loss: QuorumLoss, context: LossContext): ListProblemsResponseInput {
  const { ownNodeId, nowMs, stack } = context;
  const own = hostnames(view, [ownNodeId]);
  const sinceMs = Math.round(loss.sinceMs ?? latestChangeMs(view));
  const age = `${own} last heard from a leader ${loss.sinceMs === undefined ? 'at most ' : ''}${durationText(nowMs - sinceMs)} ago`;
  const { lostIds, upIds } = judgeHosts(view, loss, context);
  const effects = effectsOf(view, new Set(lostIds), context);
  const workerIds = lostIds.filter((id) => !loss.silentIds.includes(id));
  const { title, reason } = explain(view, loss, own);
  const sentences = [
    effects.outage,
    reason,
    upIds.length > 0 &&
      `Test packets still reach ${hostnames(view, upIds)}, so the fault is in the manager process or its port`,
    workerIds.length > 0 && `Also unreachable: ${hostnames(view, workerIds)}`,
    ...effects.sentences,
    quorumAdvice.text,
  ];
  const problem = {
    id: `${quorumLostKind}/cluster`,
    kind: quorumLostKind,
    severity: 'critical',
    object: 'cluster',
    title,
    cause: sentences.filter(Boolean).join('. '),
    command: commandOf(quorumAdvice.remedy),
    remedy: quorumAdvice.remedy,
    stack,
    serviceIds: effects.serviceIds,
    nodeIds: [...loss.silentIds, ...workerIds],
    sinceMs,
  };
  return { problems: [problem], gap: `other problems cannot be checked without a leader, and ${age}` };
}

function explain(view: View, { voterIds, silentIds }: QuorumLoss, own: string): { title: string; reason: string } {
  const answering = voterIds.length - silentIds.length;
  const needed = Math.floor(voterIds.length / 2) + 1;
  const silent = hostnames(view, silentIds);
  if (answering >= needed) {
    return {
      title: `the manager on ${own} has no leader, although ${answering} of ${voterIds.length} managers answer`,
      reason: `${silent && `no answer from ${silent}; `}the managers may be overloaded or have slow disks, or ${own} may be cut off from their leader`,
    };
  }
  return {
    title: `the managers have no quorum: no answer from ${silent}`,
    reason: `Those managers are down, or only cut off from ${own}`,
  };
}

/**
 * Decides which hosts are lost, from the test packets that the surviving nodes exchange. Without such evidence, a host is lost if its
 * manager does not answer, or if the last leader had marked it as down. `upIds` are the hosts that are up although their managers are silent.
 */
function judgeHosts(
  view: View,
  { silentIds, sinceMs = 0 }: QuorumLoss,
  { reports, nowMs, ownNodeId }: LossContext,
): { lostIds: string[]; upIds: string[] } {
  const paths = reports
    .filter(({ endMs }) => endMs > Math.max(sinceMs, nowMs - reportAgeMsMax))
    .flatMap((one) => one.paths);
  const byPeer = Map.groupBy(
    paths.filter(({ state }) => state !== 'unknown'),
    ({ peerNodeId }) => peerNodeId,
  );
  // A path may still count as up in the first reports after a host has died.
  const isSettled = nowMs - sinceMs > 2 * reportAgeMsMax;
  const lost = view.list('NODE').filter(({ id, status }) => {
    if (id === ownNodeId || status.hasLeft === true) return false;
    const isDown = byPeer.get(id)?.every(({ state }) => state === 'down');
    const isSuspect = silentIds.includes(id) || status.state === 'DOWN';
    return isDown === true || (isSuspect && !(isDown === false && isSettled));
  });
  const lostIds = lost.map(({ id }) => id);
  return { lostIds, upIds: silentIds.filter((id) => !lostIds.includes(id)) };
}

function effectsOf(
  view: View,
  lostIds: ReadonlySet<string>,
  { stack, isVisible }: LossContext,
): { serviceIds: string[]; outage: string; sentences: string[] } {
  const isRunning = ({ desiredState, status }: Task): boolean =>
    desiredState === 'RUNNING' && status.state === 'RUNNING';
  const losesLease = (task: Task): boolean => {
    const standbyIds = task.standbySets?.sets.at(-1)?.nodeIds ?? [];
    return needsLease(task) && (standbyIds.length === 0 || standbyIds.some((id) => lostIds.has(id)));
  };
  const tasksByService = Map.groupBy(view.list('TASK').filter(isRunning), ({ serviceId }) => serviceId);
  const services = view
    .list('SERVICE')
    .filter((one) => isVisible(one) && (stack === '' || stackOf(one.spec) === stack));
  const rows = services.map(({ id, spec: { name } }) => {
    const tasks = tasksByService.get(id) ?? [];
    const kept = tasks.filter(({ nodeId }) => !lostIds.has(nodeId));
    return { id, name, all: tasks.length, lost: tasks.length - kept.length, isFenced: kept.some(losesLease) };
  });
  const hit = rows.filter(({ lost }) => lost > 0).toSorted((a, b) => b.lost / b.all - a.lost / a.all);
  const fenced = rows.filter(({ isFenced }) => isFenced);
  const stranded = services.filter((one) => !tasksByService.has(one.id) && needsLostData(view, one, lostIds));
  const downIds = new Set([...hit.filter(({ lost, all }) => lost === all), ...stranded, ...fenced].map(({ id }) => id));
  const domains = services
    .filter((one) => hostsOf(one).length > 0 && one.stopped !== true)
    .filter((one) => [one, ...configuredServices(view, one)].some(({ id }) => downIds.has(id)))
    .flatMap((one) => hostsOf(one));
  const counts = hit.map(({ name, lost, all }) => `${name} (${lost} of ${all})`);
  return {
    serviceIds: [...new Set([...hit, ...stranded, ...fenced].map(({ id }) => id))],
    outage: domains.length > 0 ? `Probably down: ${listText([...new Set(domains)])}` : '',
    sentences: [
      hit.length > 0 ? `Tasks on those hosts: ${listText(counts)}` : '',
      stranded.length > 0
        ? `Already down, with data on those hosts: ${listText(stranded.map(({ spec }) => spec.name))}`
        : '',
      fenced.length > 0 ? `Stopping, because they are fenced: ${listText(fenced.map(({ name }) => name))}` : '',
    ],
  };
}

/** Whether a service should be running, and uses data that only lost hosts can provide. */
function needsLostData(view: View, { id, spec, stopped }: Service, lostIds: ReadonlySet<string>): boolean {
  if (stopped === true || isJob(spec.mode) || (!isGlobal(spec.mode) && spec.replicas === 0)) return false;
  return view
    .tasksOfService(id)
    .flatMap((task) => dataMountsOf(task))
    .flatMap(({ source }) => view.get('VOLUME', source) ?? [])
    .some(
      ({ ownerNodeId, copies }) =>
        lostIds.has(ownerNodeId) || (copies.length > 0 && copies.every(({ nodeId }) => lostIds.has(nodeId))),
    );
}

function latestChangeMs(view: View): number {
  return [...view.list('NODE'), ...view.list('TASK')].reduce((latest, one) => Math.max(latest, one.updatedAtMs), 0);
}

export function hostnames(view: View, nodeIds: readonly string[]): string {
  return listText(nodeIds.map((id) => view.get('NODE', id)?.description.hostname || id).toSorted());
}

function listText(names: readonly string[]): string {
  return names.slice(0, namesMax).join(', ') + (names.length > namesMax ? ` and ${names.length - namesMax} more` : '');
}
