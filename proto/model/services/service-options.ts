/** The only place where the labels that set a service's options are read. The store keeps the result in services and tasks. */
import type { ServiceOptions } from '../../gen/tallship/v1/ServiceOptions.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { domainOptionsOf } from '../routes/domain-labels.ts';
import { label, readLabel, stackOfLabels } from '../labels/table.ts';
import type { Task } from '../objects.ts';
import { networkPolicyOf } from '../network/policy-labels.ts';

export { stackOfLabels } from '../labels/table.ts';

export const outagePolicyLabel = label.outagePolicy.key;
export const scheduleLabel = label.schedule.key;
export const disposableLabel = label.disposable.key;
export const behaviorLabel = label.behavior.key;
/** The label of a job that `stack run` made. Its value is the stack's name. The job is not part of that stack's plans or revisions. */
export const oneOffLabel = label.oneOff.key;
/** The label that names the service from which `stack run` made a one-off job. */
export const oneOffServiceLabel = label.oneOffService.key;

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

/**
 * The options of a service, task or spec. They are parsed from the labels if the object has no stored options, as with a new spec or a task
 * from an older leader.
 */
export function optionsOf(object: WithOptions): ServiceOptions {
  return object.options ?? optionsOfLabels('labels' in object ? object.labels : object.spec.labels);
}

/** A spec has no stored options, and a rollout compares each of its tasks with it after every change. */
const parsedOptions = new WeakMap<Task['labels'], ServiceOptions>();

function optionsOfLabels(labels: Task['labels']): ServiceOptions {
  const known = parsedOptions.get(labels);
  if (known !== undefined) return known;
  const options = parseOptions(labels) ?? defaultOptions;
  // The store's labels are frozen. Others may still change, as while the CLI builds a spec.
  if (Object.isFrozen(labels)) parsedOptions.set(labels, options);
  return options;
}

/**
 * A key that is equal for all services whose tasks are members of the same clustered application, such as etcd. Undefined for a service
 * that is in no such group.
 */
export function groupKeyOf(service: Pick<Task, 'options'> & { readonly spec: ServiceSpec }): string | undefined {
  const { memberOf } = optionsOf(service);
  const { mode, labels } = service.spec;
  return memberOf === undefined || mode !== 'REPLICATED' ? undefined : `${stackOfLabels(labels) ?? ''}/${memberOf}`;
}

/**
 * Whether `docker stop` leaves a task's container stopped until `docker start`. A one-off job is never held, because its client stops it in
 * order to end it.
 */
export function holdsOnStop({ labels }: Pick<Task, 'labels'>): boolean {
  return readLabel(labels, label.onStop) === 'hold' && !(oneOffLabel in labels);
}

/**
 * Parses a service's options from its labels, and returns undefined if no option is set. Invalid values are ignored: the API refuses them,
 * but a release that ignored a label may have stored one.
 */
export function parseOptions(labels: Task['labels']): ServiceOptions | undefined {
  const { [outagePolicyLabel]: policy, [disposableLabel]: disposable } = labels;
  const cron = readLabel(labels, label.schedule);
  const compose = readLabel(labels, label.behavior) === 'compose';
  const oneOff = oneOffLabel in labels;
  const domain = oneOff ? undefined : domainOptionsOf(labels);
  const networkPolicy = networkPolicyOf(labels);
  const autoscale = oneOff ? undefined : readLabel(labels, label.autoscale);
  const memberOf = oneOff ? undefined : readLabel(labels, label.memberOf);
  const anyOption = autoscale ?? networkPolicy ?? policy ?? cron ?? disposable ?? domain ?? memberOf;
  if (anyOption === undefined && !compose && !oneOff) return undefined;
  const oneOffService = oneOff ? labels[oneOffServiceLabel] : undefined;
  const [, timezone = 'UTC', pattern = cron] = /^CRON_TZ=(\S+)\s+(.+)$/.exec(cron ?? '') ?? [];
  const mounts = readLabel(labels, label.disposableMounts);
  return {
    outagePolicy: readLabel(labels, label.outagePolicy),
    ...(pattern !== undefined && { schedule: { pattern, timezone } }),
    disposable: mounts === true,
    disposableMounts: typeof mounts === 'boolean' ? [] : mounts,
    compose,
    oneOff,
    ...(domain && { domain }),
    ...(autoscale && { autoscale }),
    ...(memberOf !== undefined && { memberOf }),
    ...(networkPolicy && { policy: networkPolicy }),
    ...(oneOffService !== undefined && { oneOffService }),
  };
}
