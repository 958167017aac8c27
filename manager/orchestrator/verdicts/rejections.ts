/** Remembers the releases that visitors' requests have rejected, so that none passes a later update for lack of visitors. */
import { createHash } from 'node:crypto';
import type { Rejection } from '../../../proto/gen/tallship/v1/Rejection.ts';
import type { RequestEvidence } from '../../../proto/gen/tallship/v1/RequestEvidence.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { optionsOf, type Service } from '../../../proto/model/index.ts';
import { runtimePart } from '../../../proto/model/services/up-to-date.ts';
import type { Plan } from '../action.ts';

const rejectionsMax = 10;

/** The rejection of the service's present release. */
export function rejectionOf({ spec, rejections }: Service): Rejection | undefined {
  if (rejections === undefined) return undefined;
  const release = releaseOf(spec);
  return rejections.releases.find((one) => one.release === release);
}

/** Stores the first evidence against the service's present release, unless that release is also the one to go back to. */
export function planRejection(service: Service, evidence: RequestEvidence, nowMs: number, plan: Plan): void {
  if (rejectionOf(service) !== undefined) return;
  const release = releaseOf(service.spec);
  if (service.previousSpec !== undefined && releaseOf(service.previousSpec) === release) return;
  plan.add({ type: 'setRejection', release, rejection: { release, atMs: nowMs, evidence } });
}

export function planAcceptance(service: Service, plan: Plan): void {
  const rejection = rejectionOf(service);
  if (rejection !== undefined) plan.add({ type: 'setRejection', release: rejection.release });
}

export function withRejection({ rejections, ...service }: Service, release: string, rejection?: Rejection): Service {
  const others = rejections?.releases.filter((one) => one.release !== release) ?? [];
  const releases = rejection === undefined ? others : [...others, rejection].slice(-rejectionsMax);
  return releases.length === 0 ? service : { ...service, rejections: { releases } };
}

/** A digest of what decides the responses: the containers and the routes to them. A forced restart, a canary or a log changes none. */
function releaseOf(spec: ServiceSpec): string {
  const domain = { ...optionsOf(spec).domain, canary: undefined, accessLog: undefined };
  const text = JSON.stringify([runtimePart({ ...spec.task, forceUpdate: 0 }), domain], withSortedKeys);
  return createHash('sha256').update(text).digest('hex');
}

function withSortedKeys(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}
