/** A run of one stack has the whole cluster's state but only that stack's data, so it must not serve a restore of anything else. */
import { isRestorable, newestFirst, orderOf, type BackupRun } from '../../../proto/model/backups/backups.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { describeScope, type Choice } from './choose.ts';

/** Whether a restore may consider the run. For a single volume, the run's items decide. */
export function covers({ stack }: BackupRun, choice: Choice): boolean {
  return stack === undefined || stack === choice.stack || choice.source !== '';
}

/** The runs that a restore may consider. Throws if the request matches only runs of other stacks. */
export function runsCovering(all: readonly BackupRun[], choice: Choice): BackupRun[] {
  const named = newestFirst(all).filter((run) => isRestorable(run) && run.id.startsWith(choice.backup));
  const [newest] = named;
  if (newest === undefined || named.some((run) => covers(run, choice))) return all.filter((run) => covers(run, choice));
  const extent = `backup ${newest.id.slice(0, 12)} has only stack ${newest.stack}`;
  const problem = choice.backup === '' ? `no backup has ${describeScope(choice)}; ${extent}` : extent;
  throw new AppError('notFound', `${problem}, which you can restore with --stack ${newest.stack}`);
}

/** For a restore of the cluster from `run`, names the stacks that have a newer backup of their own. */
export function describeNewerStackRuns(all: readonly BackupRun[], run: BackupRun, choice: Choice): string[] {
  if (choice.stack !== '' || choice.source !== '') return [];
  const newer = newestFirst(all).filter(
    (one) =>
      isRestorable(one) &&
      one.clusterId === run.clusterId &&
      orderOf(one) > orderOf(run) &&
      one.startedAtMs <= (choice.atMs ?? Infinity),
  );
  return [...Map.groupBy(newer, ({ stack }) => stack)].flatMap(([stack, [newest]]) =>
    stack === undefined || newest === undefined
      ? []
      : `stack ${stack} has a newer backup; restore it afterwards with \`tsctl backup restore --stack ${stack} --backup ${newest.id}\``,
  );
}
