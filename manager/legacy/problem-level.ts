/** Below format version 6, a problem's level is stored in `announced`, once for each root cause with which the problem was announced. */
import type { Problem } from '../../proto/gen/tallship/v1/Problem.ts';

/** Below format version 5 no level is stored, and such a problem never counts as having become worse. */
export function storedLevelOf({ level, announced }: Problem): number {
  return level ?? (announced === undefined ? Infinity : Math.max(...Object.values(announced.levels)));
}

export function levelFields(level: number, clusterVersion: number): Pick<Problem, 'level' | 'announced'> {
  if (level === Infinity || clusterVersion < 5) return {};
  return clusterVersion === 5 ? { announced: { levels: { '': level } } } : { level };
}
