/** The only place where the labels that set a service's options are read. The store keeps the result in services and tasks. */
import type { OutagePolicy } from '../gen/tallship/v1/OutagePolicy.ts';
import type { ServiceOptions } from '../gen/tallship/v1/ServiceOptions.ts';
import type { ServiceSpec } from '../gen/tallship/v1/ServiceSpec.ts';
import { parseAutoscale } from './autoscale.ts';
import { normalizeSource } from './data-source.ts';
import { domainLabel, parseDomainLabels } from './domain-labels.ts';
import type { Task } from './objects.ts';
import { allowFromLabel, allowToLabel, parsePolicyLabels } from './policy-labels.ts';
import { stackLabel } from './stack.ts';

export const outagePolicyLabel = 'tallship.outage-policy';
/** When a job runs: as in crontab(5), optionally with seconds first, and with a prefix such as `CRON_TZ=Europe/Berlin`. */
export const scheduleLabel = 'tallship.schedule';
/** On a volume: `true`. On a service: `true`, or a comma-separated list of mount sources or targets. */
export const disposableLabel = 'tallship.disposable';
/** `compose`, which `tsctl stack deploy` sets, or `swarm`, the default elsewhere. */
export const behaviorLabel = 'tallship.behavior';
/** The stack for which `stack run` made a job. The job is no part of that stack's plans or revisions. */
export const oneOffLabel = 'tallship.one-off';
/** The service that such a job was made from. */
export const oneOffServiceLabel = `${oneOffLabel}.service`;

export const outagePolicies: ReadonlyMap<string, OutagePolicy> = new Map([
  ['replace', 'OUTAGE_REPLACE'],
  ['wait', 'OUTAGE_WAIT'],
  ['fence', 'OUTAGE_FENCE'],
]);

export const defaultOptions: ServiceOptions = {
  outagePolicy: 'OUTAGE_REPLACE',
  disposable: false,
  disposableMounts: [],
  compose: false,
  oneOff: false,
};

/** A service, a task or a spec. */
export type WithOptions = Pick<Task, 'options'> &
  (Pick<Task, 'labels'> | { readonly spec: Pick<ServiceSpec, 'labels'> });

/** Falls back on the labels for what does not come from the store, such as a new spec or a task from an older leader. */
export function optionsOf(object: WithOptions): ServiceOptions {
  return object.options ?? parseOptions('labels' in object ? object.labels : object.spec.labels) ?? defaultOptions;
}

/** Undefined if no option is set. The API refuses invalid values; a release that ignored a label may have stored one. */
export function parseOptions(labels: Task['labels']): ServiceOptions | undefined {
  const { [outagePolicyLabel]: policy, [scheduleLabel]: cron, [disposableLabel]: disposable } = labels;
  const compose = labels[behaviorLabel] === 'compose';
  const oneOff = oneOffLabel in labels;
  const domain = domainLabel in labels && !oneOff ? parseDomainLabels(labels).options : undefined;
  const hasRules = allowFromLabel in labels || allowToLabel in labels;
  const networkPolicy = hasRules ? parsePolicyLabels(labels, stackOfLabels(labels)).policy : undefined;
  const autoscale = oneOff ? undefined : parseAutoscale(labels).policy;
  if ((autoscale ?? networkPolicy ?? policy ?? cron ?? disposable ?? domain) === undefined && !compose && !oneOff)
    return undefined;
  const oneOffService = oneOff ? labels[oneOffServiceLabel] : undefined;
  const [, timezone = 'UTC', pattern = cron] = /^CRON_TZ=(\S+)\s+(.+)$/.exec(cron ?? '') ?? [];
  const mounts = disposable === 'true' ? [] : (disposable?.split(',') ?? []);
  return {
    outagePolicy: outagePolicies.get(policy ?? '') ?? 'OUTAGE_REPLACE',
    ...(pattern !== undefined && { schedule: { pattern, timezone } }),
    disposable: disposable === 'true',
    disposableMounts: mounts.map((item) => normalizeSource(item.trim())),
    compose,
    oneOff,
    ...(domain && { domain }),
    ...(autoscale && { autoscale }),
    ...(networkPolicy && { policy: networkPolicy }),
    ...(oneOffService !== undefined && { oneOffService }),
  };
}

/** The stack of a service or a one-off job. */
export function stackOfLabels(labels: Task['labels']): string | undefined {
  return labels[stackLabel] ?? labels[oneOffLabel];
}

export function problemsOfBehavior({ labels }: Pick<ServiceSpec, 'labels'>): string[] {
  const value = labels[behaviorLabel] ?? 'swarm';
  return value === 'compose' || value === 'swarm'
    ? []
    : [`label ${behaviorLabel} must be "compose" or "swarm", not ${JSON.stringify(value)}`];
}
