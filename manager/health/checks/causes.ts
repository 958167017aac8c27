/** Connects the problem of a service to what has caused it: its nodes, their links, its data, a service that it uses, or a failed release. */
import { dataMountsOf } from '../../../proto/model/data/data-mounts.ts';
import { conditionsOf, isBarred, type HostPart } from '../../../proto/model/health/conditions.ts';
import { isEqual, isJob, type Service } from '../../../proto/model/index.ts';
import { describeEvidence } from '../../../proto/model/health/request-measures.ts';
import { slotFaults } from '../../../proto/model/health/slot-fault.ts';
import { hasFailed, isServing } from '../../../proto/model/services/task-status.ts';
import { runsProxy } from '../../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsOf } from '../../../proto/model/routes/ingress-settings.ts';
import { hostsOf } from '../../../proto/model/routes/routes.ts';
import { isUndone } from '../../../proto/model/stacks/deployment.ts';
import { lastRelease } from '../../deployments/index.ts';
import { partsForTask, type ChangeEvent, type View } from '../../store/index.ts';
import { isFailing, sinceMsOf } from '../alert-history.ts';
import { endWithAdvice, need, type Check, type Context, type Description, type Need } from '../check.ts';
import type { Facts } from '../facts/index.ts';
import { silentServersOf } from '../network/dns-servers.ts';
import { withDependencyLogs } from '../remedies/dependency-logs.ts';
import { withRecentRelease } from '../remedies/recent-release.ts';
import { taskStep, withStep } from '../remedies/ways.ts';
import { namesText } from '../risks/risk.ts';
import {
  configuredServices,
  dependencyText,
  explain,
  findDependencies,
  type Dependencies,
  type Dependency,
} from './dependencies.ts';
import { failedReleases, recentFailedReleases, rejectedByDomains } from './failed-releases.ts';
import { isNewTask } from './failed-requests.ts';
import { isCrashing } from './services.ts';

/** A service uses another one if the flows have shown that since this long before its entry began. */
const usedMs = 120_000;

/** Adds the objects that a service needs to the verdicts of a check whose subjects are services. */
export function withCauses(check: Check, facts: Facts): Check {
  const sinceMsOfFault = (id: string): number | undefined =>
    sinceMsOf(facts.verdicts.periodsOf(check.kind, id), isFailing);
  const failingIds = (): string[] =>
    facts.verdicts.watched(check.kind).filter((id) => sinceMsOfFault(id) !== undefined);
  const dependencyIdsOf = (id: string): readonly string[] => {
    const { verdict } = { ...facts.verdicts.periodsOf(check.kind, id).at(-1) };
    return verdict?.state === 'failing' ? (verdict.description.dependencyIds ?? []) : [];
  };
  return {
    ...check,
    affected: (event, view) => [...check.affected(event, view), ...(canChangeCauses(event) ? failingIds() : [])],
    affectedByFlows(view, changes, nowMs) {
      const [{ report }, failing] = [changes, failingIds()];
      const records = failing.length === 0 ? [] : [...report.flows, ...report.dnsFailures];
      const names = new Set(records.map(({ source }) => source.service));
      const hasFlows = (id: string): boolean => names.has(view.get('SERVICE', id)?.spec.name ?? '');
      const hasFaultyLink = failing.length > 0 && facts.links.faultyPeersOf(report.nodeId).length > 0;
      const changed = failing.filter((id) => hasFaultyLink || [id, ...dependencyIdsOf(id)].some(hasFlows));
      return [...(check.affectedByFlows?.(view, changes, nowMs) ?? []), ...changed];
    },
    judge(view, id, context) {
      const { nowMs } = context;
      const verdict = check.judge(view, id, context);
      const service = view.get('SERVICE', id);
      if (verdict.state !== 'failing' || service === undefined) return verdict;
      const times = { ...context, sinceMs: sinceMsOfFault(id) ?? nowMs };
      return { ...verdict, description: explainFault(view, facts, service, verdict.description, times) };
    },
  };
}

/** `sinceMs` is when the entry's check first found the fault. */
function explainFault(
  view: View,
  facts: Facts,
  service: Service,
  own: Description,
  { sinceMs, nowMs, wereLongBroken = () => false }: Context & { readonly sinceMs: number },
): Description {
  const { id } = service;
  const nodeIds = nodesOfFault(view, service, own, nowMs);
  const parts = view.tasksOfService(id).flatMap((task) => partsForTask(task, view));
  const ofNodes = needsOfNodes(view, nodeIds, parts);
  const stated = { ...own, needs: [...ofNodes, ...(own.needs ?? [])] };
  const isOfApplication = own.logSource !== undefined;
  const { used: chain, all } =
    isOfApplication || own.isUnanswered === true
      ? findDependencies(view, service, facts.traffic, sinceMs - usedMs, own.suspectTaskIds ?? [])
      : { used: [], all: [] };
  // A service further away may be optional. It explains nothing if the site has worked beside its outage for long.
  const used = chain.filter((one) => one.client.id === id || !wereLongBroken(explain(view, one, nowMs)?.needs ?? []));
  // Other services and full disks can explain only a failure of the application itself.
  const description = isOfApplication ? withDependencies(view, service, stated, { used, all }, nowMs) : stated;
  const suspects = isOfApplication ? [...all, ...rejectedByDomains(view, service)] : all;
  const releases = [...failedReleases(view, service, sinceMs), ...recentFailedReleases(view, suspects, sinceMs)];
  const ofDns = silentServersOf(view, facts, id, nowMs);
  const ofLinks = needsOfLinks(view, facts, {
    service,
    description: own,
    nodeIds,
    dependencies: used.filter(({ client }) => client.id === id),
  });
  const needs = [
    ...(description.needs ?? []),
    ...ofDns,
    ...releases,
    ...volumesOf(view, id),
    ...ofLinks,
    ...(nodeIds.length > 0 ? [need('sessions', ...new Set(nodeIds))] : []),
  ];
  const isExplained =
    [...ofNodes, ...ofDns, ...releases, ...ofLinks].length > 0 ||
    nodeIds.some((nodeId) => view.get('NODE', nodeId)?.description.diskPressure) ||
    used.some((one) => explain(view, one, nowMs) !== undefined);
  const times = { sinceMs, nowMs, buckets: facts.sources.requests.buckets(id) };
  const advised = isExplained ? description : withRecentRelease(view, service, description, times);
  return { ...withDependencyLogs(view, service, advised), needs };
}

/** The nodes on which something fails explain that only if each of them is down, or has broken a part that it needs. */
export function needsOfNodes(view: View, nodeIds: readonly string[], parts: readonly HostPart[]): Need[] {
  const areDownOrSick = nodeIds.every((id) => {
    const node = view.get('NODE', id);
    return node !== undefined && (node.status.state === 'DOWN' || isBarred(node, parts));
  });
  return areDownOrSick ? [...new Set(nodeIds)].map((id) => need('node', id)) : [];
}

interface ServiceFault {
  readonly service: Service;
  readonly description: Description;
  /** The nodes on which the fault shows. It is empty if that is unknown, as for slow responses. */
  readonly nodeIds: readonly string[];
  readonly dependencies: readonly Dependency[];
}

/**
 * The faulty links that a service's traffic crosses. Like nodes, they explain its fault only if it shows on no node whose links work. A link
 * to a proxy can delay or lose a response, but cannot make the application answer with an error.
 */
function needsOfLinks(view: View, facts: Facts, { service, description, nodeIds, dependencies }: ServiceFault): Need[] {
  if (description.updateDoubt !== undefined) return [];
  const nodesOf = ({ id }: Service): string[] =>
    view
      .tasksOfService(id)
      .filter(isServing)
      .map(({ nodeId }) => nodeId);
  const called = new Set(dependencies.flatMap((one) => nodesOf(one.service)));
  const isAwaitedByProxies =
    hostsOf(service).length > 0 && (description.isWaiting === true || description.isUnanswered === true);
  const isUsed = (peerId: string): boolean => {
    const node = isAwaitedByProxies ? view.get('NODE', peerId) : undefined;
    return called.has(peerId) || (node !== undefined && runsProxy(node, ingressSettingsOf(view)));
  };
  const byNode = [...new Set(nodeIds.length > 0 ? nodeIds : nodesOf(service))].map((id) =>
    facts.links
      .faultyPeersOf(id)
      .filter(isUsed)
      .map((peerId) => need('link', id, peerId)),
  );
  return nodeIds.length > 0 && byNode.some((own) => own.length === 0) ? [] : byNode.flat();
}

/** The IDs of the nodes of the tasks that show a service's fault. */
function nodesOfFault(view: View, { id, spec }: Service, description: Description, nowMs: number): string[] {
  const { suspectTaskIds, logSource = '' } = description;
  const context = { nodeOf: (nodeId: string) => view.get('NODE', nodeId), nowMs, isJob: isJob(spec.mode) };
  const taskIds = suspectTaskIds ?? [
    logSource,
    ...slotFaults(view.tasksOfService(id), context).map(({ task }) => task.id),
  ];
  return taskIds.flatMap((taskId) => view.get('TASK', taskId)?.nodeId || []);
}

/** Points from a deploy that was rolled back to a failing service that the blamed one needs, because the next deploy would fail too. */
export function withFailedDependency(check: Check): Check {
  return {
    ...check,
    judge(view, stack, context) {
      const verdict = check.judge(view, stack, context);
      const last = lastRelease(view, stack);
      if (verdict.state !== 'failing' || verdict.description.wait !== undefined) return verdict;
      if (last === undefined || !isUndone(last)) return verdict;
      const blamed = last.blamedServices.flatMap((name) => view.byName('SERVICE', name) ?? []);
      for (const service of blamed.flatMap((one) => configuredServices(view, one))) {
        const tasks = view.tasksOfService(service.id).toSorted((a, b) => a.createdAtMs - b.createdAtMs);
        const failed = tasks.findLast(hasFailed);
        if (failed === undefined || (tasks.some(isServing) && !isCrashing(view, service))) continue;
        const cause = `${verdict.description.cause}; it needs ${service.spec.name}, which is failing`;
        return {
          ...verdict,
          description: { ...verdict.description, ...taskStep(cause, { view, service, task: failed }) },
        };
      }
      return verdict;
    },
  };
}

function volumesOf(view: View, serviceId: string): Need[] {
  const mounts = view.tasksOfService(serviceId).flatMap((task) => dataMountsOf(task));
  return [...new Set(mounts.map(({ source }) => need('volume', source)))];
}

function canChangeCauses({ kind, object, previous }: ChangeEvent): boolean {
  if (kind === 'TASK') return isServing(object) !== (previous !== undefined && isServing(previous));
  if (kind === 'DEPLOYMENT') return object.status.state !== previous?.status.state;
  if (kind !== 'NODE' || previous === undefined) return kind === 'SERVICE';
  const isSame =
    object.description.diskPressure === previous.description.diskPressure &&
    isEqual(conditionsOf(object), conditionsOf(previous));
  return !isSame || object.status.state !== previous.status.state;
}

function withDependencies(
  view: View,
  service: Service,
  description: Description,
  { used, all }: Dependencies,
  nowMs: number,
): Description {
  const { id } = service;
  const explained = used.flatMap((one) => {
    const explanation = explain(view, one, nowMs);
    const through = one.client.id === id ? '' : `${one.client.spec.name}, which needs `;
    return explanation === undefined ? [] : { name: through + one.service.spec.name, ...explanation };
  });
  const called = used.filter(({ client, connections }) => client.id === id && connections.length > 0);
  const needs = [...(description.needs ?? []), ...explained.flatMap((one) => one.needs), need('connections', id)];
  const first = explained.find(({ remedy }) => remedy !== undefined) ?? explained[0];
  const calls =
    description.isWaiting === true && called.length > 0 ? called.map((one) => dependencyText(view, one)) : [];
  const finding = first
    ? `it needs ${first.name}, ${first.finding}`
    : calls.length > 0
      ? `it may be waiting for ${namesText(calls)}`
      : undefined;
  const described = {
    ...description,
    cause: endWithAdvice(description.cause, finding),
    remedy: first?.remedy ?? description.insteadOfLog ?? description.remedy,
    needs,
    dependencyIds: all.map((one) => one.id),
  };
  return first === undefined ? withDoubtedUpdate(view, service, described) : described;
}

/** Names a running update and its way back, if the fault shows only on its new tasks and the update is in doubt. */
function withDoubtedUpdate(view: View, service: Service, description: Description): Description {
  const { suspectTaskIds = [], updateDoubt, wait } = description;
  if (updateDoubt === undefined || wait !== undefined) return description;
  if (!suspectTaskIds.every((id) => isNewTask(view, service, id))) return description;
  const detail = describeEvidence(updateDoubt);
  const cause = endWithAdvice(description.cause, `the running update is the likely cause: ${detail}`);
  return withStep({ ...description, cause }, { kind: 'requests-failed', params: { detail } }, { view, service });
}
