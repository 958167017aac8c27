/** Remembers the releases that visitors' requests have rejected, so that none passes a later update for lack of visitors. */
import { hash } from 'node:crypto';
import type { FailedRelease } from '../../../proto/gen/tallship/v1/FailedRelease.ts';
import type { RequestEvidence } from '../../../proto/gen/tallship/v1/RequestEvidence.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { auxiliaryAlpha, describeEvidence, type Measure } from '../../../proto/model/health/request-measures.ts';
import { judge, type Sample } from '../../../proto/model/health/verdict.ts';
import { optionsOf, type Service } from '../../../proto/model/index.ts';
import { runtimePart } from '../../../proto/model/services/up-to-date.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';
import type { Plan } from '../action.ts';

const releasesMax = 10;

/** The record of the release that the service is being updated to, if that has failed before. */
export function failedReleaseOf(service: Service): FailedRelease | undefined {
  const failed = recordOf(service);
  return failed && newReleaseOf(service) !== undefined ? failed : undefined;
}

/** The record of the release in the service's spec, even if the last change has kept that release. */
export function recordOf(service: Service): FailedRelease | undefined {
  return service.failedReleases && findRecord(service, releaseOf(service.spec));
}

/** `release` is the digest of the service, or that of its stack. */
export function findRecord({ failedReleases }: Service, release: string): FailedRelease | undefined {
  return failedReleases?.releases.find((one) => one.release === release);
}

/** The record of a stack that has these specs, and the service that keeps it because its visitors' requests have rejected them. */
export function stackRecordOf(
  view: View,
  stack: string,
  specs: () => readonly ServiceSpec[],
): (FailedRelease & { readonly service: string }) | undefined {
  const withRecords = view
    .lookup('SERVICE', 'stack', stack)
    .filter(({ failedReleases }) => failedReleases !== undefined);
  if (withRecords.length === 0) return undefined;
  const release = stackReleaseOf(specs());
  return withRecords.flatMap((one) => {
    const failed = findRecord(one, release);
    return failed ? { ...failed, service: one.spec.name } : [];
  })[0];
}

/** The warnings for services that start a rejected release, or try it again after a pause, when they are given these specs. */
export function rejectedReleaseWarnings(before: View, after: View, specs: readonly ServiceSpec[]): string[] {
  const stacks = new Set(specs.flatMap((spec) => stackOf(spec) ?? []));
  const ofStacks = [...stacks].flatMap((stack) => {
    const specsIn = (view: View): ServiceSpec[] => releasedServices(view, stack).map(({ spec }) => spec);
    const failed = stackRecordOf(after, stack, () => specsIn(after));
    if (failed === undefined || stackReleaseOf(specsIn(before)) === failed.release) return [];
    return `stack ${stack}: this release has failed before: ${describeEvidence(failed.evidence)}`;
  });
  const ofServices = specs.flatMap(({ name }) => {
    const [old, service] = [before.byName('SERVICE', name), after.byName('SERVICE', name)];
    const failed = service && recordOf(service);
    if (failed === undefined || old === undefined) return [];
    if (releaseOf(old.spec) === failed.release && old.update.state !== 'UPDATE_PAUSED') return [];
    return `service ${name}: this release has failed before: ${describeEvidence(failed.evidence)}`;
  });
  return [...ofServices, ...ofStacks];
}

/** Whether the rule finds the requests that have failed a release worse than its new ones. */
export function goesBetter(evidence: RequestEvidence, sample: Sample, { margin }: Measure): boolean {
  return judge(evidence.candidate, sample, margin, auxiliaryAlpha) === 'fail';
}

/** Stores the evidence against the release that the service is being updated to. */
export function planFailedRelease(service: Service, evidence: RequestEvidence, nowMs: number, plan: Plan): void {
  const release = newReleaseOf(service);
  const failed = recordOf(service);
  if (release === undefined || (failed !== undefined && isSameEvidence(failed.evidence, evidence))) return;
  plan.add({ type: 'setFailedRelease', release, failed: { release, atMs: failed?.atMs ?? nowMs, evidence } });
}

/** Whether evidence that is still growing is worth a write: it is the first, or has twice the requests of the stored one. */
export function outgrowsRecord(failed: FailedRelease | undefined, { candidate }: RequestEvidence): boolean {
  return failed === undefined || candidate.requests >= 2 * Math.max(1, failed.evidence.candidate.requests);
}

export function isSameEvidence(a: RequestEvidence, b: RequestEvidence): boolean {
  return describeEvidence(a) === describeEvidence(b);
}

export function planAcceptance(service: Service, plan: Plan): void {
  const failed = failedReleaseOf(service);
  if (failed !== undefined) plan.add({ type: 'setFailedRelease', release: failed.release });
}

export function withFailedRelease(
  { failedReleases, ...service }: Service,
  release: string,
  failed?: FailedRelease,
): Service {
  const others = failedReleases?.releases.filter((one) => one.release !== release) ?? [];
  const releases = failed === undefined ? others : [...others, failed].slice(-releasesMax);
  return releases.length === 0 ? service : { ...service, failedReleases: { releases } };
}

/** Undefined if the update keeps the release that is in service, as a restart does. */
export function newReleaseOf({ spec, previousSpec }: Service): string | undefined {
  const release = releaseOf(spec);
  return previousSpec !== undefined && releaseOf(previousSpec) === release ? undefined : release;
}

/** A digest of what decides the responses: the containers and the routes to them. A forced restart, a canary or a log changes none. */
export function releaseOf(spec: ServiceSpec): string {
  const domain = { ...optionsOf(spec).domain, canary: undefined, accessLog: undefined };
  const text = JSON.stringify([runtimePart({ ...spec.task, forceUpdate: 0 }), domain], withSortedKeys);
  return hash('sha256', text);
}

/** The services that make up a stack's release. */
export function releasedServices(view: View, stack: string): Service[] {
  return view.lookup('SERVICE', 'stack', stack).filter(({ removing, spec }) => !removing && isReleased(spec));
}

/** A scheduled job does not run when it is deployed. */
function isReleased(spec: ServiceSpec): boolean {
  return optionsOf(spec).schedule === undefined;
}

/** A short digest of a service's name and release. Each domain of a stack stores one for every service. */
export function namedReleaseOf(spec: ServiceSpec): string {
  return hash('sha256', `${spec.name} ${releaseOf(spec)}`).slice(0, 16);
}

/** The requests do not show which of several changed services is at fault, so they reject only the stack's release as a whole. */
export function stackReleaseOf(specs: readonly ServiceSpec[]): string {
  return hash('sha256', specs.filter(isReleased).map(namedReleaseOf).toSorted().join());
}

function withSortedKeys(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}
