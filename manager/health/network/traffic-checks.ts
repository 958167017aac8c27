/** Detects services whose connections or DNS lookups keep failing. */
import { logsRemedy } from '../../../proto/model/health/task-advice.ts';
import { isUpToDate, type Service } from '../../../proto/model/index.ts';
import { successorOf } from '../../../proto/model/services/rollback-hazard.ts';
import { isActive, isServing } from '../../../proto/model/services/task-status.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { dependenciesOf, namesService, type View } from '../../store/index.ts';
import {
  flapMs,
  need,
  suggest,
  type Check,
  type Context,
  type Description,
  type Need,
  type Remedy,
  type Verdict,
} from '../check.ts';
import { recentFailedReleases, releaseStartMsOf } from '../checks/failed-releases.ts';
import { serviceOf, serviceRemoved } from '../checks/services.ts';
import { startRemedy } from '../remedies/start-advice.ts';
import { silentServersOf } from './dns-servers.ts';
import type { Facts } from '../facts/index.ts';
import { lastingMs, recoveryMs, silenceMs, type FailureStreak } from '../facts/failure-streak.ts';
import { addressKeptMs, ruleOf, serviceIdOf, type Client, type Connection, type Lookup } from '../facts/traffic.ts';

type Judge = (view: View, source: Service, subject: string, context: Context) => Verdict | undefined;

/** How long failures must go on while their destination is starting or being deployed. */
const releaseMs = 180_000;
/** How long after a failed connection its report may arrive. */
const reportDelayMs = 20_000;
/** Holds back the message about failures that have stopped. It outlasts their streak, so the message is sent only if they return. */
const quietDelayMs = flapMs + 2 * silenceMs;
/** A service with more failing destinations that never worked is taken for a scanner. */
const deadDestinationsMax = 8;

export function connectionsFailing(facts: Facts): Check {
  const judge: Judge = (view, source, subject, context) => {
    const client = facts.traffic.clientOf(subject);
    const connection = client?.connections.get(subject);
    if (client === undefined || connection?.streak.isFailing(context) !== true) return undefined;
    if (wasReplaced(view, source, connection.failed?.source.name ?? '')) return undefined;
    const target = connection.isService ? view.byName('SERVICE', connection.host) : undefined;
    if (!context.isOpen && !isExpectedToWork(view, { source, target, client, connection }, context.nowMs))
      return undefined;
    if (target !== undefined && isReleasing(view, target) && !connection.streak.isFailing(context, releaseMs))
      return undefined;
    if (!context.isOpen && target !== undefined && hasRecovered(view, target, connection.streak)) return undefined;
    const description = describeConnection(view, source, target, connection);
    return failing(view, { source, target, streak: connection.streak }, description, context);
  };
  return trafficCheck(facts, 'connections', judge);
}

export function lookupsFailing(facts: Facts): Check {
  const judge: Judge = (view, source, subject, context) => {
    const client = facts.traffic.clientOf(subject);
    const lookup = client?.lookups.get(subject);
    if (client === undefined || lookup?.streak.isFailing(context) !== true) return undefined;
    if (wasReplaced(view, source, lookup.container)) return undefined;
    const target = serviceNamed(view, source, lookup.name);
    if (!context.isOpen && !isExpectedToResolve(view, { source, target, client, lookup })) return undefined;
    const isEarly = !lookup.streak.isFailing(context, releaseMs);
    if (isEarly && (isDeploying(view, source) || (target !== undefined && isReleasing(view, target)))) return undefined;
    // The state of a service on another network neither explains the failures nor ends them.
    const peer = target !== undefined && sharesNetwork(source, target) ? target : undefined;
    const symptom = `${lookupReason(source, target, lookup)} (${lookup.code})`;
    const description = {
      object: source.spec.name,
      title: `service ${source.spec.name} cannot look up ${lookup.name}`,
      mentions: target === undefined ? [] : [target.spec.name],
      ...adviceOf(view, { source, target: peer, symptom, address: lookup.name }),
      serviceIds: [source.id],
      needs:
        target === undefined && lookup.code === 'SERVFAIL'
          ? silentServersOf(view, facts, source.id, context.nowMs)
          : tasksOf(peer),
    };
    return failing(view, { source, target: peer, streak: lookup.streak }, description, context);
  };
  return trafficCheck(facts, 'lookups', judge);
}

function trafficCheck({ traffic, verdicts }: Facts, what: 'connections' | 'lookups', judge: Judge): Check {
  const kind = `${what}-failing` as const;
  return {
    kind,
    delayMs: () => flapMs,
    listDelayMs: 0,
    hasHysteresis: true,
    subjects: () => [],
    affected: ({ kind: changed, object }) =>
      changed === 'SERVICE' ? verdicts.watched(kind).filter((subject) => serviceIdOf(subject) === object.id) : [],
    affectedByFlows: (_, changes) => changes[what],
    judge(view, subject, context) {
      const source = serviceOf(view, serviceIdOf(subject));
      if (source === undefined) return serviceRemoved;
      if (source.stopped === true) return { state: 'removed', cause: 'the service was stopped' };
      // Connections that work show a recovery sooner than silence does.
      const isWorking = traffic.clientOf(subject)?.connections.get(subject)?.hasWorked === true;
      const windowMs = isWorking ? recoveryMs : silenceMs;
      return judge(view, source, subject, context) ?? { state: 'ok', cause: `its ${what} no longer fail`, windowMs };
    },
  };
}

/**
 * Says that waiting is enough once the failures are old, or if their destination has become ready since. While the destination does not
 * run, the failures have only paused. A failed release of either end may have brought a wrong name or port.
 */
function failing(
  view: View,
  { source, target, streak }: Omit<Ends, 'client'> & { streak: FailureStreak },
  own: Description,
  { nowMs }: Context,
): Verdict {
  const { sinceMs, quietAtMs, endsAtMs } = streak;
  const ends = [source, target ?? []].flat().filter((one) => releaseStartMsOf(view, one) <= sinceMs + reportDelayMs);
  const releases = recentFailedReleases(view, ends, sinceMs);
  const description = releases.length === 0 ? own : { ...own, needs: [...(own.needs ?? []), ...releases] };
  if (nowMs < quietAtMs) {
    const isBack = target !== undefined && hasRecovered(view, target, streak);
    const back = isBack && {
      wait: `${target.spec.name} has just become ready; the entry ends if it answers`,
      remedy: failedFlowsRemedy(source),
    };
    return { state: 'failing', description: { ...description, ...back }, expiresAtMs: Math.min(quietAtMs, endsAtMs) };
  }
  if (target !== undefined && !view.tasksOfService(target.id).some(isServing))
    return { state: 'failing', description, expiresAtMs: endsAtMs };
  const finding = streak.hasRecovered ? 'the latest connections were answered' : 'no recent attempt has failed';
  const quiet = { wait: `${finding}; the entry ends unless the fault returns`, remedy: failedFlowsRemedy(source) };
  return { state: 'failing', description: { ...description, ...quiet }, delayMs: quietDelayMs, expiresAtMs: endsAtMs };
}

function failedFlowsRemedy({ spec }: Service): Remedy {
  return suggest('network flows', '--filter', 'status=failed', '--filter', `source=${spec.name}`);
}

/** Whether a container belongs to a version of its service that has stopped running, so that its failures say nothing about the present. */
function wasReplaced(view: View, service: Service, container: string): boolean {
  const task = view.get('TASK', container.slice(container.lastIndexOf('.') + 1));
  if (task === undefined || isUpToDate(task, service)) return false;
  return view.tasksOfService(service.id).every((one) => !isActive(one) || isUpToDate(one, service));
}

interface Ends {
  readonly source: Service;
  readonly target: Service | undefined;
  readonly client: Client;
}

/** Whether a connection has worked before, or else leads to a service that its source is configured to use and cannot reach at all. */
function isExpectedToWork(view: View, ends: Ends & { connection: Connection }, nowMs: number): boolean {
  const { source, target, client, connection } = ends;
  if (connection.isService && connection.hasWorked) return true;
  if (nowMs - client.crowdedAtMs < addressKeptMs) return false;
  if (connection.hasWorked) return true;
  if (target === undefined) return false;
  const all = [...client.connections.values()];
  if (all.filter(({ hasWorked, streak }) => !hasWorked && streak.isActive(nowMs)).length > deadDestinationsMax)
    return false;
  const isSibling = stackOf(source.spec) !== undefined && stackOf(source.spec) === stackOf(target.spec);
  if (isSibling && ruleOf(connection) !== undefined) return true;
  // Another port counts as working only if it was used lately, because a deploy may have replaced it with a wrong one.
  const hasOtherPort = all.some(
    ({ host, hasWorked, seenAtMs }) =>
      host === connection.host && hasWorked && seenAtMs > connection.streak.sinceMs + lastingMs / 2,
  );
  return !hasOtherPort && needs(view, source, target);
}

/** Whether a name belongs to a service that the source uses, or has started to fail although it is configured or its DNS server is at fault. */
function isExpectedToResolve(view: View, { source, target, client, lookup }: Ends & { lookup: Lookup }): boolean {
  const { name, code, isNew, followsUpdate } = lookup;
  if (target !== undefined) {
    const hasUsed = client.connections.values().some(({ host, hasWorked }) => hasWorked && host === target.spec.name);
    return hasUsed || needs(view, source, target);
  }
  return isNew && (mentions(source, name) || (code !== 'NXDOMAIN' && !followsUpdate));
}

function needs(view: View, { spec }: Service, target: Service): boolean {
  const declared = dependenciesOf(view, { serviceName: spec.name, labels: spec.labels });
  return declared.includes(target.spec.name) || namesService(spec.task, target);
}

/** Whether a host name occurs in a service's command or in the value of one of its variables. */
function mentions({ spec }: Service, name: string): boolean {
  const { command, args, env } = spec.task.container;
  const texts = [...command, ...args, ...env.map((entry) => entry.slice(entry.indexOf('=') + 1))];
  return texts.some((text) =>
    text
      .toLowerCase()
      .split(/[^\w.-]+/)
      .includes(name.toLowerCase()),
  );
}

function serviceNamed(view: View, source: Service, name: string): Service | undefined {
  const stack = stackOf(source.spec);
  return (stack === undefined ? undefined : view.byName('SERVICE', `${stack}_${name}`)) ?? view.byName('SERVICE', name);
}

function isDeploying(view: View, { spec }: Service): boolean {
  return view.lookup('DEPLOYMENT', 'running').some(({ status }) => status.stack === stackOf(spec));
}

function isReleasing(view: View, service: Service): boolean {
  if (['UPDATING', 'ROLLING_BACK'].includes(service.update.state) || isDeploying(view, service)) return true;
  return view.tasksOfService(service.id).some((task) => isActive(task) && !isServing(task));
}

/** Whether the failures ended when their destination became ready. They are reported late, so the last report may follow that. */
function hasRecovered(view: View, { id }: Service, { sinceMs, lastFailureMs }: FailureStreak): boolean {
  const serving = view.tasksOfService(id).filter(isServing);
  const readyMs = Math.min(...serving.map(({ status }) => status.goodSinceMs));
  return serving.length > 0 && readyMs > sinceMs && lastFailureMs < readyMs + reportDelayMs;
}

function describeConnection(
  view: View,
  source: Service,
  target: Service | undefined,
  connection: Connection,
): Description {
  const { host, port, protocol, streak, failed } = connection;
  const { name } = source.spec;
  const address = `${host.includes(':') ? `[${host}]` : host}:${port}`;
  const rule = ruleOf(connection);
  const outcome = (failed?.refused ?? 0) > 0 ? 'are refused' : 'get no answer';
  const amount = streak.share > 0.95 ? 'its connections' : `${Math.round(streak.share * 100)}% of its connections`;
  const symptom = `${amount} ${rule === undefined ? outcome : `are denied by ${rule}`}`;
  const nodeIds = [failed?.source.nodeId ?? '', failed?.destination.nodeId ?? ''].filter((id) => id !== '');
  const ofNodes = nodeIds.flatMap((id) => [need('node', id), need('network', id)]);
  const denied = suggest('network flows', '--filter', 'status=denied', '--filter', `source=${name}`);
  return {
    object: name,
    title: `service ${name} cannot connect to ${protocol === 'tcp' ? address : `${address}/${protocol}`}`,
    serviceIds: [source.id],
    mentions: connection.isService ? [host] : [],
    ...(rule === undefined
      ? {
          ...adviceOf(view, { source, target, symptom, address }),
          needs: [...tasksOf(target), ...ofNodes, need('link', ...nodeIds)],
        }
      : { cause: `${symptom}; add a rule for them to that list, and deploy again`, remedy: denied }),
  };
}

function sharesNetwork({ spec: own }: Service, { spec: other }: Service): boolean {
  return own.task.networks.some(({ network }) => other.task.networks.some((one) => one.network === network));
}

/** An agent forwards a service's name if it has no address for it, so the upstream server's code says nothing about the cause. */
function lookupReason(source: Service, target: Service | undefined, { code }: Lookup): string {
  if (target !== undefined && !sharesNetwork(source, target)) return `it shares no network with ${target.spec.name}`;
  if (code === 'NXDOMAIN') return 'the name does not exist on its networks or in DNS';
  return target === undefined ? 'the DNS server fails' : 'the name does not exist on its networks';
}

function tasksOf(target: Service | undefined): Need[] {
  return target === undefined ? [] : [need('tasks', target.id)];
}

function adviceOf(
  view: View,
  { source, target, symptom, address }: Omit<Ends, 'client'> & { symptom: string; address: string },
): Pick<Description, 'cause' | 'remedy' | 'mentions'> {
  const runs = ({ id }: Service): boolean => view.tasksOfService(id).some(isServing);
  if (target !== undefined && !runs(target)) {
    const { name } = target.spec;
    const start = startRemedy(view, target);
    const successor =
      start === undefined
        ? undefined
        : successorOf(target, view.lookup('SERVICE', 'stack', stackOf(target.spec) ?? ''));
    if (successor !== undefined) {
      const cause = `${symptom}; ${name} is stopped, and ${successor.spec.name} may have replaced it`;
      return { cause, remedy: logsRemedy(source.spec.name), mentions: [name, successor.spec.name] };
    }
    const state = start === undefined ? 'has no task that is ready' : 'is stopped';
    return { cause: `${symptom}; ${name} ${state}`, remedy: start ?? suggest('service ps', '--no-trunc', name) };
  }
  // A trace starts in a container, so it needs a running task.
  const { name } = source.spec;
  return {
    cause: symptom,
    remedy: runs(source) ? suggest('network trace', name, address) : failedFlowsRemedy(source),
  };
}
