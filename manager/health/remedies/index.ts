/** Derives what to do about a fault. Nothing here is stored, because the right advice changes with the cluster. Each subject has a file. */
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import type { Advice, Present, Remedies } from './advice.ts';
import { dataRemedies } from './data.ts';
import { nodeRemedies } from './nodes.ts';
import { operationRemedies } from './operations.ts';
import { releaseRemedies } from './releases.ts';
import { taskRemedies } from './tasks.ts';

export type { Advice, Present, Probes } from './advice.ts';

const remedies: Remedies = {
  ...nodeRemedies,
  ...dataRemedies,
  ...operationRemedies,
  ...taskRemedies,
  ...releaseRemedies,
};

/** The remedies for a fault, best first: those that repair it, and then those that show its cause. This is a pure function. */
export function remediesOf(fault: Fault, present: Present): readonly Advice[] {
  const derive = remedies[fault.kind] as ((fault: Fault, present: Present) => readonly Advice[]) | undefined;
  return derive?.(fault, present) ?? [];
}
