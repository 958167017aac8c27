/** Gives each diagnosis of a failing domain its text, its remedy and its delays. */
import { logsRemedy, traceRemedy } from '../../../proto/model/health/task-advice.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { covered, flapMs, listDelayMs, nameOf, need, suggest, type Description, type Verdict } from '../check.ts';
import type { Diagnosis, DomainFailure, FailingRequests } from './domain-diagnosis.ts';
import { portAdvice } from '../remedies/port-advice.ts';
import { restartRemedy } from '../remedies/restart-advice.ts';
import { routesText } from './services.ts';
import { downText } from './silent-proxies.ts';
import { scaleRemedy } from '../remedies/start-advice.ts';

type Advice = Pick<Description, 'remedy'> & Partial<Description>;
type Timing = Pick<Extract<Verdict, { state: 'failing' }>, 'delayMs' | 'listDelayMs' | 'expiresAtMs'>;

/**
 * The delays for a domain whose only tasks are starting, or waiting for their image or data. After them, the domain counts as down even if
 * the tasks may yet become ready.
 */
const slowStart = { listDelayMs: 20_000, delayMs: 180_000 };

/** How much later than the first proxy the others may find that a task fails. */
const proxyLagMs = 10_000;

/** A task's fault is listed without a delay, because the proxy has already confirmed it. */
const confirmed = { listDelayMs: 0 };

const states = {
  inactive: 'not served',
  standby: 'served by another service',
  degraded: 'failing in part',
};

export function verdictOf(failure: DomainFailure, diagnosis: Diagnosis): Verdict {
  const { view, service, fault, nowMs } = failure;
  const { name } = service.spec;
  const failing = (advice: Advice, timing: Timing = {}): Verdict => ({
    state: 'failing',
    description: { ...describe(failure, diagnosis), ...advice },
    ...timing,
  });
  const causeWith = (finding: string): string => `${fault.error}; ${finding}`;
  switch (diagnosis.kind) {
    case 'failing-tasks':
      return covered;
    case 'failing-service':
      return { ...covered, expiresAtMs: nowMs + reportPeriodMs };
    case 'scaled-to-zero':
      return failing({ remedy: scaleRemedy(view, service) });
    case 'no-ready-task':
      return failing({ remedy: suggest('service ps', '--no-trunc', name) }, diagnosis.isStarting ? slowStart : {});
    case 'unusable-route':
      return failing({ remedy: suggest('ingress inspect', formatRoute(fault.route)) });
    case 'hung-task': {
      const node = view.get('NODE', diagnosis.nodeId);
      const finding = `the task on ${node ? nameOf(node) : diagnosis.nodeId} accepts no connection even from its own node, so it probably hangs`;
      return failing({ cause: causeWith(finding), ...hangAdvice(failure) }, confirmed);
    }
    case 'wrong-port': {
      const { finding, remedy } = portAdvice(service, diagnosis.listeningPort);
      return failing({ cause: causeWith(finding), remedy }, confirmed);
    }
    case 'unreachable':
      return failing({ remedy: traceRemedy(service, fault.route) }, confirmed);
    case 'denied-by-policy': {
      const { text, mentions, expiresAtMs } = diagnosis.denial;
      const remedy = suggest('network flows', '--filter', 'status=denied', '--filter', `source=${name}`);
      return failing({ cause: causeWith(text), remedy, mentions }, { ...confirmed, expiresAtMs });
    }
    case 'failing-requests': {
      const { counted, hangs, isOfTask, suspects } = diagnosis;
      const advice = hangs ? hangAdvice(failure) : errorAdvice(failure, isOfTask);
      return failing({ cause: counted ?? fault.error, ...advice, ...suspects }, requestTiming(failure, diagnosis));
    }
  }
}

function hangAdvice({ view, service, fault }: DomainFailure): Advice {
  const restart = restartRemedy(view, service, fault);
  if (restart !== undefined) return { remedy: restart };
  const insteadOfLog = traceRemedy(service, fault.route);
  return { remedy: logsRemedy(service.spec.name), logSource: service.id, isWaiting: true, insteadOfLog };
}

function errorAdvice({ view, service, fault }: DomainFailure, isOfTask: boolean): Advice {
  const restart = isOfTask ? restartRemedy(view, service, fault) : undefined;
  return { remedy: restart ?? logsRemedy(service.spec.name), logSource: service.id };
}

function requestTiming({ fault, nowMs }: DomainFailure, { counted, outageMs }: FailingRequests): Timing {
  // If every task fails, the proxies that still count the route as served may only have yet to read their counters.
  const mayBeDown = fault.health === 'degraded' && fault.hasHealthyTasks === false;
  return {
    ...(mayBeDown ? { listDelayMs: proxyLagMs } : confirmed),
    // The proxies confirm an outage late, and that time counts toward the delay. What remains lets a cause be listed first.
    ...(outageMs >= flapMs && { delayMs: listDelayMs }),
    // The counts change without an event.
    ...((counted !== undefined || fault.isAvoided === true) && { expiresAtMs: nowMs + reportPeriodMs }),
  };
}

/** The part of an entry that follows from the fault. */
function describe({ view, service, fault }: DomainFailure, diagnosis: Diagnosis): Omit<Description, 'remedy'> {
  const { routes, nodeIds = [], taskIds = [], links = [] } = fault;
  const health = diagnosis.kind === 'unusable-route' && diagnosis.isStandby ? 'standby' : fault.health;
  return {
    object: service.spec.name,
    title: `${routesText(routes)} ${health === 'down' ? downText(view, service) : states[health]}`,
    cause: fault.error,
    routeFault: fault.kind,
    isUnanswered: fault.isUnanswered,
    serviceIds: [service.id],
    nodeIds,
    suspectTaskIds: taskIds,
    parts: routes.map(formatRoute),
    needs: links.map((link) => need('link', ...link)),
    isCritical: health === 'inactive' || health === 'down',
  };
}
