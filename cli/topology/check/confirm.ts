import type { Topology } from '../model.ts';
import { notEnforced } from '../policy.ts';
import { notRun, type Section } from './section.ts';

/** PURE. Tells a fault from the effects of a slow agent or a changing cluster. */

export interface FailedRun {
  readonly sections: readonly Section[];
  /** The hosts' state at its start and at its end. */
  readonly before: Topology;
  readonly after: Topology;
}

/** Whether a failed run proves a fault. If not, the check is repeated. `previous` holds the sections of the run before it. */
export function isConfirmed({ sections, before, after }: FailedRun, previous: readonly Section[]): boolean {
  const problems = problemsIn(sections);
  if (problemsIn(previous).some((problem) => problems.includes(problem))) return true;
  // A path that failed, but worked when it was traced, leaves no problem.
  // A policy that was not enforced may have been on its way to the hosts.
  const isProof = (problem: string): boolean => ![notRun, notEnforced].some((text) => problem.includes(text));
  return problems.some(isProof) && stateOf(before) === stateOf(after);
}

function problemsIn(sections: readonly Section[]): string[] {
  return sections.flatMap(({ findings }) =>
    findings.flatMap(({ level, message }) => (level === 'problem' ? message : [])),
  );
}

/** Leaves out measurements, which always differ. */
function stateOf({ hosts }: Topology): string {
  return JSON.stringify(
    hosts.map(({ name, seen }) =>
      'error' in seen ? name : [seen.containers, seen.networks, seen.publishedPorts, seen.differences],
    ),
  );
}
