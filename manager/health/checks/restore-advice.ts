/** Keeps the entries from offering a restore while `backup-unreachable` says that none can work. */
import { backupConfigId } from '../../../proto/model/backups/backups.ts';
import { restoreDeferred } from '../../../proto/model/data/recovery-advice.ts';
import { delayMsOf, suggest, type Check, type Description, type Remedy } from '../check.ts';
import type { RepositoryProbe } from '../repository-probe.ts';
import { backupUnreachable } from '../risks/backups.ts';

/** How often an entry that offers a restore is judged again, because no event of its own subject tells that the repository has changed. */
const recheckMs = 5000;
/** How long an alert that offers a restore waits for the test of the repository that follows a failed backup or restore. */
const doubtMs = 30_000;
const restoreInDoubt = 'the backup repository is being tested, because a backup or a restore has failed';

const isRestore = ({ kind }: Remedy): boolean => kind === 'backup restore' || kind === 'backup restore --dry-run';
const offersRestore = (one: Description): boolean => isRestore(one.remedy) || one.withoutRestore !== undefined;

function deferRestore(description: Description, reason: string): Description {
  const { cause, remedy, forStack } = description;
  return {
    ...description,
    cause: offersRestore(description) ? `${description.withoutRestore ?? cause}; ${reason}` : cause,
    remedy: isRestore(remedy) ? suggest('backup ls') : remedy,
    ...(forStack !== undefined && {
      forStack(view, stack) {
        const share = forStack(view, stack);
        return share && deferRestore(share, reason);
      },
    }),
  };
}

export function withRestoreAdvice(check: Check, probe: RepositoryProbe | undefined): Check {
  const repository = backupUnreachable(probe);
  return {
    ...check,
    judge(view, subject, context) {
      const verdict = check.judge(view, subject, context);
      if (verdict.state !== 'failing') return verdict;
      const { description } = verdict;
      if (!offersRestore(description)) return verdict;
      const { state, expiresAtMs = Infinity } = repository.judge(view, backupConfigId, { ...context, isOpen: false });
      const timed = {
        ...verdict,
        expiresAtMs: Math.min(verdict.expiresAtMs ?? Infinity, expiresAtMs, context.nowMs + recheckMs),
      };
      if (state === 'failing') return { ...timed, description: deferRestore(description, restoreDeferred) };
      if (probe?.isInDoubt !== true) return timed;
      const delayMs = delayMsOf(view, check, verdict);
      return {
        // Only the alert waits. An entry without a delay is still listed at once.
        ...(delayMs === 0 && { listDelayMs: 0 }),
        ...timed,
        description: deferRestore(description, restoreInDoubt),
        delayMs: delayMs + doubtMs,
      };
    },
  };
}
