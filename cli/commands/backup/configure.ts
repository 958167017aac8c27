import { Command, Option } from 'commander';
import type { BackupCheckSchedule } from '../../../proto/gen/tallship/v1/BackupCheckSchedule.ts';
import type { BackupOverview } from '../../../proto/gen/tallship/v1/BackupOverview.ts';
import type { BucketProtection } from '../../../proto/gen/tallship/v1/BucketProtection.ts';
import { targetForms } from '../../../proto/model/backups/backup-target.ts';
import type { BackupRetention } from '../../../proto/model/backups/backups.ts';
import { checksUnsupported, describeRehearsal } from '../../../proto/model/backups/rehearsal.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { isTerminal, note, print, type Io } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import { printableCell } from '../../output/table.ts';
import { callBackups } from '../shared/backups.ts';
import { formatTime } from './list.ts';
import { readRecoveryKey, readTarget, refuseOtherFlags, withTargetFlags, type TargetFlags } from './target.ts';

const periods = { hourly: 'hours', daily: 'days', weekly: 'weeks', monthly: 'months', yearly: 'years' } as const;
const counts = ['last', 'hourly', 'daily', 'weekly', 'monthly', 'yearly'] as const;

interface ConfigureFlags extends TargetFlags {
  readonly schedule?: string;
  readonly verifySchedule?: string;
  readonly rehearseSchedule?: string;
  readonly rehearseStacks?: string;
  readonly off?: boolean;
  readonly resume?: boolean;
  readonly output?: string;
}

export function configureCommand(context: Context): Command {
  const command = new Command('configure')
    .description('Set where and when to back up, or show the settings')
    .argument('[repository]', targetForms)
    .option('--schedule <cron>', 'when to back up, in UTC (at first: "0 3 * * *")')
    .option('--verify-schedule <cron>', 'when to check the repository and upload lost data again, in UTC, or "off"')
    .option('--rehearse-schedule <cron>', 'when to rehearse a restore of the newest backup, in UTC, or "off"')
    .option('--rehearse-stacks <names>', 'the stacks to rehearse, separated by commas, or "" for all with data')
    .option('--keep-last <count>', 'keep this many of the newest backups');
  for (const [name, unit] of Object.entries(periods))
    command.option(`--keep-${name} <count>`, `keep the last backup of this many ${unit}`);
  return withTargetFlags(command)
    .option('--off', 'stop making and removing backups, and cancel a running one')
    .addOption(new Option('--resume', 'turn backups on again').conflicts('off'))
    .addOption(new Option('-o, --output <format>', 'output format').choices(['json']))
    .action((address: string | undefined, flags: ConfigureFlags) => configure(context, address, flags));
}

async function configure(context: Context, address: string | undefined, flags: ConfigureFlags): Promise<void> {
  const { io } = context;
  const overview = (): Promise<BackupOverview> => callBackups(context, (api, options) => api.getBackups({}, options));
  const kept = retentionOf(flags);
  if (address === undefined) refuseOtherFlags({}, flags);
  if (address === undefined && flags.keyFile !== undefined)
    throw new AppError('invalid', '--key-file needs the address of the repository');
  const target = address === undefined ? undefined : await readTarget(io, address, flags);
  const recoveryKey = target && (await readRecoveryKey(io, flags));
  const { verifySchedule, rehearseSchedule, rehearseStacks } = flags;
  const checks = {
    ...(verifySchedule !== undefined && { verifySchedule }),
    ...(rehearseSchedule !== undefined && { rehearseSchedule }),
    ...(rehearseStacks !== undefined && { rehearseStacks: { names: rehearseStacks.split(/[\s,]+/).filter(Boolean) } }),
  };
  const request = {
    ...checks,
    ...(target && { target }),
    ...(recoveryKey !== undefined && { recoveryKey }),
    ...(flags.schedule !== undefined && { schedule: flags.schedule }),
    ...(Object.keys(kept).length > 0 && { retention: { ...(await overview()).retention, ...kept } }),
    ...((flags.off || flags.resume) && { isPaused: flags.off === true }),
  };
  const isChange = Object.keys(request).length > 0;
  if (target !== undefined && isTerminal(io.stderr))
    note(io, 'Opening the repository, and checking it from every node. This can take a minute.');
  const response = isChange
    ? await callBackups(context, (api, options) => api.configureBackups(request, options))
    : undefined;
  for (const warning of response?.warnings ?? []) note(io, `warning: ${warning}`);
  if (target !== undefined)
    note(
      io,
      `${response?.isCreated ? 'Created' : 'Opened'} the repository, and checked it from ${response?.checked.join(', ')}.`,
    );
  const { runs: _, ...stored } = await overview();
  // A cluster whose upgrade is not finished does not store the result of the bucket's test.
  const settings = { ...stored, ...(response?.protection && { protection: response.protection }) };
  const key = response?.recoveryKey ?? '';
  if (flags.output === 'json')
    print(io, JSON.stringify({ ...settings, ...(key && { recoveryKey: key }) }, undefined, 2));
  else printSettings(io, settings, key);
  if (key !== '') {
    note(io, '\nStore the recovery key outside the cluster: without it, nobody can read the backups.');
    note(io, '`tsctl backup key` shows it again. Make the first backup with `tsctl backup run`.');
  }
  // A leader of an earlier release ignores the settings that it does not know.
  if (Object.entries(checks).some(([name, value]) => value !== 'off' && Reflect.get(settings, name) === undefined))
    throw new AppError('unsupported', checksUnsupported);
}

function retentionOf(flags: ConfigureFlags): Partial<BackupRetention> {
  const entries = counts.flatMap((name) => {
    const text: unknown = Reflect.get(flags, `keep${name.charAt(0).toUpperCase()}${name.slice(1)}`);
    if (typeof text !== 'string') return [];
    if (/^\d{1,3}$/.test(text)) return [[name, Number(text)] as const];
    throw new AppError('invalid', `--keep-${name}: invalid value '${text}': use a number from 0 to 999`);
  });
  return Object.fromEntries(entries);
}

function describeSchedule(schedule: BackupCheckSchedule | undefined): string {
  if (schedule === undefined) return 'off';
  return `${schedule.cron} (UTC)${schedule.error === undefined ? '' : `; the last attempt failed: ${schedule.error}`}`;
}

function describeProtection(protection: BucketProtection | undefined): string {
  if (protection === undefined) return 'cannot tell: the bucket has not been tested';
  const { state, reason, historyDays: days } = protection;
  if (state !== 'BUCKET_PROTECTED') return `${state === 'BUCKET_UNKNOWN' ? 'cannot tell' : 'not protected'}: ${reason}`;
  const time = days === undefined ? 'without a time limit' : `for ${days} ${days === 1 ? 'day' : 'days'}`;
  return `protected: it keeps deleted and overwritten files ${time}`;
}

function printSettings(io: Io, settings: Omit<BackupOverview, 'runs'>, key: string): void {
  const { repository, servedBy, schedule, retention, paused, nextRunAtMs, verification } = settings;
  if (repository === '') return print(io, 'Backups are not configured.');
  const kept = counts.filter((name) => retention[name] > 0).map((name) => `${retention[name]} ${name}`);
  const { verifySchedule, rehearseSchedule, rehearseStacks, lastRehearsal } = settings;
  const stacks = rehearseStacks?.names.join(', ') ?? '';
  const server = settings.isServerRemoved
    ? 'a node that was removed; add its host again, or configure another repository'
    : servedBy;
  const lines = {
    Repository: repository + (server && ` on ${server}`),
    Bucket: repository.startsWith('s3:') ? describeProtection(settings.protection) : '',
    Schedule: `${schedule} (UTC)`,
    Keep: kept.join(', '),
    'Next backup': paused === '' ? formatTime(nextRunAtMs) : `none: backups are off (${paused})`,
    Verify: describeSchedule(verifySchedule),
    Verified: verification ? `${formatTime(verification.finishedAtMs)}, ${verification.errors.length} errors` : '',
    Rehearse: describeSchedule(rehearseSchedule) + (stacks && `, only ${stacks}`),
    Rehearsed: lastRehearsal ? `${formatTime(lastRehearsal.finishedAtMs)}, ${describeRehearsal(lastRehearsal)}` : '',
    'Recovery key': key,
  };
  for (const [name, value] of Object.entries(lines))
    if (value !== '') print(io, `${name}:`.padEnd(14) + printableCell(value));
}
