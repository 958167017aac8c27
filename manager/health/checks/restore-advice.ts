/** Keeps the entries from offering a restore while `backup-unreachable` says that none can work. */
import { backupConfigId } from '../../../proto/model/backups/backups.ts';
import { restoreDeferred } from '../../../proto/model/data/recovery-advice.ts';
import { tsctl, type Check, type Description } from '../check.ts';
import type { RepositoryProbe } from '../repository-probe.ts';
import { backupUnreachable } from '../risks/backups.ts';

/** How often an entry that offers a restore is judged again, because no event of its own subject tells that the repository has changed. */
const recheckMs = 5000;

const isRestore = (command: string): boolean => command.startsWith(tsctl('backup', 'restore'));
const offersRestore = (one: Description): boolean => isRestore(one.command) || one.withoutRestore !== undefined;

function deferRestore(description: Description): Description {
  const { cause, command, forStack } = description;
  return {
    ...description,
    cause: offersRestore(description) ? `${description.withoutRestore ?? cause}; ${restoreDeferred}` : cause,
    command: isRestore(command) ? tsctl('backup', 'ls') : command,
    ...(forStack !== undefined && {
      forStack(view, stack) {
        const share = forStack(view, stack);
        return share && deferRestore(share);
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
      return {
        ...verdict,
        description: state === 'failing' ? deferRestore(description) : description,
        expiresAtMs: Math.min(verdict.expiresAtMs ?? Infinity, expiresAtMs, context.nowMs + recheckMs),
      };
    },
  };
}
