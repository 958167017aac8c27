/** The ways in which a release can serve its visitors badly. Each is a share of requests, to which `verdict.ts` applies. */
import type { RequestCounts } from '../../gen/tallship/v1/RequestCounts.ts';
import type { RequestEvidence } from '../../gen/tallship/v1/RequestEvidence.ts';
import { label, readLabel } from '../labels/table.ts';
import type { Labels } from '../labels/types.ts';
import { compareErrors } from '../services/canary.ts';
import { errorMargin, expectsUnanswered, timeoutStatus } from './request-health.ts';
import type { Sample } from './verdict.ts';

type MeasureName = 'errors' | 'rejections' | 'unanswered';

export interface Measure {
  /** Stored in `RequestEvidence.measure`. */
  readonly name: MeasureName;
  /** The share of good requests that a release has to spoil in this way to count as worse. */
  readonly margin: number;
  readonly count: (counts: RequestCounts) => Sample;
  /** Whether a service's labels declare such requests to be normal. */
  readonly isExpected: (labels: Labels) => boolean;
  /** Completes "more of the requests …". */
  readonly symptom: string;
  readonly describe: (candidate: Sample, reference: Sample) => string;
  readonly advice?: string;
}

/** Leaves out the rejected requests of a kind that has never worked, such as a scanner's. They say nothing about a release. */
export function countVisits({ requests, rejected = 0, rejectedKnown = 0 }: RequestCounts): number {
  return requests - rejected + rejectedKnown;
}

export function comparing(what: string): Measure['describe'] {
  return (candidate, reference) =>
    `${candidate.errors} of ${candidate.requests} requests ${what} the new version, and ${reference.errors} of ${reference.requests} ${what.split(' ').at(-1)} the previous one`;
}

/** The significance level of an auxiliary test, which cannot fail a release by itself and therefore needs less evidence. */
export const auxiliaryAlpha = 1 / 30;

/** Wider than `errorMargin`, because clients can raise these shares by themselves, with bad requests or long polls. */
const clientMargin = 0.05;

export const measures: Readonly<Record<MeasureName, Measure>> = {
  errors: {
    name: 'errors',
    margin: errorMargin,
    count: ({ unanswered = 0, ...counts }) => ({
      requests: countVisits(counts) - unanswered,
      errors: counts.errors - unanswered,
    }),
    isExpected: () => false,
    symptom: 'fail on the new version than on the previous one',
    describe: compareErrors,
  },
  rejections: {
    name: 'rejections',
    margin: clientMargin,
    // A request that failed had no chance to be rejected.
    count: (counts) => ({ requests: countVisits(counts) - counts.errors, errors: counts.rejectedKnown ?? 0 }),
    isExpected: (labels) => readLabel(labels, label.expectStatus) !== undefined,
    symptom: 'get a 4xx status from the new version than from the previous one',
    describe: comparing('got a 4xx status from'),
    advice: `if their status is intended, name it in the label ${label.expectStatus.key}`,
  },
  unanswered: {
    name: 'unanswered',
    margin: clientMargin,
    // A response that stops after its headers shows only as one more open request. Most other requests that hang are in both counts.
    count: ({ unanswered = 0, opened = 0, ...counts }) => ({
      requests: countVisits(counts) + Math.max(0, opened - unanswered),
      errors: Math.max(unanswered, opened),
    }),
    isExpected: expectsUnanswered,
    symptom: 'wait for the new version than for the previous one',
    describe: comparing('got no complete response from'),
    advice: `if these requests are meant to stay open, set the label ${label.expectStatus.key} to ${timeoutStatus}`,
  },
};

export function describeEvidence({ measure, candidate, reference }: RequestEvidence): string {
  const { describe } = Object.values(measures).find(({ name }) => name === measure) ?? measures.errors;
  return describe(candidate, reference);
}
