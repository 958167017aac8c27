/** Moves a database from a temporary copy of its old version to one of its new version. Neither has a network, so no client can write. */
import type { DataUpgrade } from '../../../proto/gen/tallship/v1/DataUpgrade.ts';
import { backupLabelsOf } from '../../../proto/model/backups/backup-labels.ts';
import type { CommandAction, RestoreReply } from '../../../proto/model/backups/restore.ts';
import { commandsOf, scriptsOf } from '../../../proto/model/data/database-upgrades.ts';
import { otherFilesScripts } from '../../../proto/model/data/other-files.ts';
import type { Transfer } from '../../../proto/model/data/server-scripts.ts';
import { obstaclesTo } from '../../../proto/model/data/upgrade-obstacles.ts';
import { label } from '../../../proto/model/labels/table.ts';
import { AppError, toAppError } from '../../../proto/rpc/index.ts';

export interface UpgradePorts {
  /** Starts the temporary copy of one version, and returns the ID of its healthy task. */
  readonly start: (end: 'from' | 'to') => Promise<string>;
  readonly run: (step: CommandAction) => Promise<RestoreReply>;
}

/** How long to wait for a server that its health check calls ready, but that has yet to listen. One that never listens is used anyway. */
const readySeconds = 300;
const listedMax = 10;

export async function dumpAndLoad(upgrade: DataUpgrade, { start, run }: UpgradePorts): Promise<void> {
  const { from, to } = upgrade;
  const { dump: ownDump, dumpTimeoutMs: timeoutMs } = backupLabelsOf(to.spec.labels);
  const [old, next] = [scriptsOf(from.spec), scriptsOf(to.spec)];
  const commands = commandsOf(from.spec, to.spec);
  if (commands === undefined) throw new AppError('internal', 'the upgrade has no dump command');
  const outputOf = async (taskId: string, script: string): Promise<string> =>
    (await run({ type: 'probe', dump: { taskId, command: shell(script), timeoutMs } })).output ?? '';
  // The scripts are written for the official images. In any other image they may fail, which leaves the upgrade to its labels.
  const tryScript = (taskId: string, script: string | undefined): Promise<string | undefined> =>
    script === undefined
      ? Promise.resolve(undefined)
      : outputOf(taskId, script).catch((error: unknown) =>
          toAppError(error).code === 'failedPrecondition' ? undefined : Promise.reject(toAppError(error)),
        );
  const started = async (end: 'from' | 'to', ready: string | undefined): Promise<string> => {
    const taskId = await start(end);
    // Exit code 127 means that the image lacks the program.
    const loop = `i=0; until ${ready} >/dev/null || [ $? = 127 ] || [ $i = ${readySeconds} ]; do i=$((i + 1)); sleep 1; done; echo ready`;
    await tryScript(taskId, ready && loop);
    return taskId;
  };
  const oldId = await started('from', old?.ready);
  const survey = await tryScript(oldId, old?.survey);
  const obstacles = obstaclesTo(upgrade, survey ?? '');
  if (obstacles.length > 0) throw new AppError('failedPrecondition', obstacles.join('; '));
  const newId = await started('to', next?.ready);
  const pipe = (dump: readonly string[], command: readonly string[]): Promise<unknown> =>
    run({ type: 'pipe', dump: { taskId: oldId, command: dump, timeoutMs }, taskId: newId, command });
  const transfer = async (scripts: Transfer | undefined): Promise<unknown> =>
    scripts && pipe(shell(scripts.dump), shell(scripts.load));

  // A server that has answered the survey, or that the built-in commands dump, is never switched without the comparison.
  const scripts = old === next ? old : undefined;
  const isOfficial = survey !== undefined || ownDump === undefined;
  const before = scripts && (await (isOfficial ? outputOf : tryScript)(oldId, scripts.list));
  if (before) await transfer(scripts?.before);
  await pipe(commands.dump, commands.load);
  if (before && scripts) {
    await transfer(scripts.after);
    const advice =
      ownDump === undefined
        ? `the built-in commands cannot carry that over, so give it to the new version in its configuration, or set ${label.dump.key} and ${label.restore.key}`
        : `make ${label.dump.key} cover the whole server, or remove both labels to use the built-in commands`;
    requireSame(before, await outputOf(newId, scripts.list), advice);
    await transfer(scripts.privileges).catch((error: unknown) => {
      const { code, message } = toAppError(error);
      throw code === 'failedPrecondition' ? new AppError(code, `${message}; ${advice}`, error) : error;
    });
  }
  for (const { source, target } of from.mounts) {
    const targets = { from: target, to: to.mounts.find((one) => one.source === source)?.target ?? target };
    const files = otherFilesScripts(from.spec, targets);
    if (files !== undefined && Number(await outputOf(oldId, files.count)) !== 0) await transfer(files);
  }
}

function shell(script: string): string[] {
  return ['sh', '-c', script];
}

/** Throws unless the new server lists all that the old one does. It may have more, because its image and its init scripts create objects. */
function requireSame(before: string, after: string, advice: string): void {
  const counts = countsOf(after);
  const lost = [...countsOf(before)]
    .filter(([phrase, count]) => (counts.get(phrase) ?? -1) < count)
    .map(([phrase]) => phrase);
  if (lost.length === 0) return;
  // Without a role or a database, everything about it is missing too.
  const whole = lost
    .filter((phrase) => /^(role|user|database) /.test(phrase))
    .map((phrase) => (counts.has(phrase) ? `rows of ${phrase}` : phrase));
  const [subject, listed] = whole.length > 0 ? ['the dump', whole] : ['the new server', lost];
  throw new AppError(
    'failedPrecondition',
    `${subject} lacks ${listed.toSorted().slice(0, listedMax).join(', ')}; ${advice}`,
  );
}

/** Parses the output of `ServerScripts.list`. */
function countsOf(list: string): Map<string, number> {
  const lines = list.split('\n').filter((line) => line !== '');
  return new Map(
    lines.map((line) => {
      const [, phrase = line, count = '0'] = /^(.*)\t(\d+)$/s.exec(line) ?? [];
      return [phrase, Number(count)];
    }),
  );
}
