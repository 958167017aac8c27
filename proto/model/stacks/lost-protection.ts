/** Describes the protection that a change takes from services, in the words of a deploy's plan. */
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { pickLabels } from '../labels/check.ts';
import { label } from '../labels/table.ts';
import { allowFromLabel, allowToLabel } from '../network/policy-labels.ts';
import { isEnforced } from '../network/policy-problems.ts';
import { describeWeakened } from '../routes/route-protections.ts';
import { optionsOf } from '../services/service-options.ts';
import { describeUpdate, routesOf } from './stack-changes.ts';

/** The labels for which any change may mean less protection. */
const protectiveLabels: readonly string[] = [
  label.allowFrom,
  label.allowTo,
  label.password,
  label.https,
  label.outagePolicy,
  label.disposableMounts,
  label.mountAccess,
  label.serviceBackup,
  label.backupExclude,
  label.dump,
].map(({ key }) => key);

/** Describes the network policy rules that a spec lacks, or that it only audits. */
export function describeLostPolicy(before: ServiceSpec, spec: ServiceSpec): string[] {
  const [{ policy: old }, { policy, oneOffService }] = [optionsOf(before), optionsOf(spec)];
  const lost = [
    old?.allowFrom && !policy?.allowFrom && allowFromLabel,
    old?.allowTo && !policy?.allowTo && allowToLabel,
  ];
  const labels = lost.filter(Boolean).join(' and ');
  const subject = oneOffService === undefined ? `service ${spec.name} loses` : `this job of ${oneOffService} lacks`;
  if (labels !== '') return [`${subject} its ${labels}; if the rules are in an override file, pass that file too`];
  return isEnforced(old) && policy?.audit ? [`${subject} its protection: audit mode blocks nothing`] : [];
}

/**
 * Describes what a service's rollback from `before` to `spec` takes away, for callers that show no plan. `others` are the other services of
 * its stack, whose routes may inherit a protection from this service.
 */
export function describeLostProtection(
  before: ServiceSpec,
  spec: ServiceSpec,
  others: readonly ServiceSpec[],
): string[] {
  const limited = ({ labels }: ServiceSpec): ServiceSpec => ({
    ...spec,
    labels: pickLabels(labels, (key) => protectiveLabels.includes(key)),
  });
  return [
    ...describeWeakened(routesOf([before, ...others]), routesOf([spec, ...others])),
    ...describeLostPolicy(before, spec),
    ...describeUpdate(limited(before), limited(spec), []).map((line) => `service ${spec.name}: ${line}`),
  ];
}
