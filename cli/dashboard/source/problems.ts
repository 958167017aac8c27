import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Health, Problem } from '../api.ts';

const healthOfSeverity: Readonly<Record<string, Health>> = { critical: 'failed', risk: 'unknown' };

export function describeProblem(problem: OpenProblem): Problem {
  return { ...problem, health: healthOfSeverity[problem.severity] ?? 'degraded' };
}
