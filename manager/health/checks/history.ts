import { aheadMsMax } from '../../dispatcher/index.ts';
import type { View } from '../../store/index.ts';
import { endWithAdvice, suggest, type Check, type Remedy } from '../check.ts';
import type { Facts } from '../facts/index.ts';

export const historySubject = 'cluster';

export function stateOutdated({ sources: { history, raft } }: Facts): Check {
  return {
    kind: 'state-outdated',
    listDelayMs: 0,
    // Raft has no event for a member that has forked.
    isJudgedOnRead: true,
    subjects: () => [historySubject],
    affected: () => [],
    judge(view, object, { nowMs }) {
      const { members = [], leader } = raft?.status() ?? {};
      const ahead = history?.nodesAhead() ?? [];
      // A manager can have committed changes of which its node has not heard.
      const forked = members
        .filter(({ hasForked, silentMs }) => hasForked && silentMs < aheadMsMax)
        .map(({ nodeId }) => view.get('NODE', nodeId)?.description.hostname ?? nodeId);
      const names = [...new Set([...ahead, ...forked])];
      const again = members.length > 1 && { expiresAtMs: nowMs + aheadMsMax };
      if (names.length === 0) return { state: 'ok', cause: 'no node refuses the leader any more', ...again };
      const { advice, remedy } = waysOut(view, names, leader?.address ?? '');
      const effect =
        names.length === ahead.length
          ? 'keep their containers but obey nothing'
          : 'have another state, and stay with it';
      const cause = endWithAdvice(`these nodes ${effect}: ${names.join(', ')}`, advice);
      const title = "the leader's state lacks changes that its nodes have seen";
      const nodeIds = history?.idsAhead() ?? [];
      return {
        state: 'failing',
        description: { object, title, cause, remedy, nodeIds, isCritical: true },
        expiresAtMs: nowMs + aheadMsMax,
      };
    },
  };
}

/** The remedy keeps the leader's state. `cluster recover` does so for all nodes at once, but only the sole manager accepts it. */
function waysOut(view: View, names: readonly string[], leaderAddress: string): { advice: string; remedy: Remedy } {
  const managers = view.managers();
  if (managers.length <= 1) {
    return {
      advice:
        'a manager was restored from an older disk; start a manager with the newer state if there is one, because the command gives up the later changes',
      remedy: suggest('cluster recover'),
    };
  }
  const newer = managers.find(({ description }) => names.includes(description.hostname));
  const keepNewer =
    newer?.manager &&
    `; to keep the state of ${newer.description.hostname} instead, run \`tsctl cluster recover --force\` there, and then ` +
      `\`tsctl cluster reconnect ${newer.manager.address}\` on each other manager`;
  return {
    advice: `to give up the changes that only they have, run the command on each of them${keepNewer ?? ''}`,
    remedy: suggest('cluster reconnect', leaderAddress),
  };
}
