import { aheadMsMax, type LeaderHistory } from '../../dispatcher/index.ts';
import { endWithAdvice, suggest, type Check } from '../check.ts';

export type NodesAhead = Pick<LeaderHistory, 'nodesAhead' | 'idsAhead' | 'changes'>;

export const historySubject = 'cluster';

export function stateOutdated(history: NodesAhead | undefined): Check {
  return {
    kind: 'state-outdated',
    listDelayMs: 0,
    subjects: () => [historySubject],
    affected: () => [],
    judge(_view, object, { nowMs }) {
      const names = history?.nodesAhead() ?? [];
      if (names.length === 0) return { state: 'ok', cause: 'no node refuses the leader any more' };
      const cause = endWithAdvice(
        `a manager was restored from an older disk, and these nodes keep their containers but obey nothing: ${names.join(', ')}`,
        'start a manager with the newer state if there is one, because the command gives up the later changes',
      );
      const title = "the leader's state lacks changes that its nodes have seen";
      const nodeIds = history?.idsAhead() ?? [];
      return {
        state: 'failing',
        description: { object, title, cause, remedy: suggest('cluster recover'), nodeIds, isCritical: true },
        expiresAtMs: nowMs + aheadMsMax,
      };
    },
  };
}
