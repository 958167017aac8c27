/** Decides which backups can serve a restore request. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { StartRestoreRequest } from '../../../proto/gen/tallship/v1/StartRestoreRequest.ts';
import {
  canFill,
  dumpFor,
  isRestorable,
  isSaved,
  labelOf,
  newestFirst,
  type BackupItem,
  type BackupRun,
  type BackupSource,
} from '../../../proto/model/backups/backups.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { describeSource } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { StackCopy } from '../../../proto/model/stacks/stack-copy.ts';

export interface Scope extends Pick<StartRestoreRequest, 'source' | 'stack' | 'name' | 'loadCommands' | 'repository'> {
  /** Narrows `source` to the one copy that `backup ls` lists under this name. */
  readonly listedName?: string;
  /**
   * Whether the services that use these files would start with empty data: the restore creates the services, and the cluster has no data
   * for them.
   */
  readonly startsEmpty?: (files: BackupItem) => boolean;
}
export type Choice = Scope & Pick<StartRestoreRequest, 'backup' | 'atMs'>;

export function describeScope({ source, listedName, stack }: Pick<Scope, 'source' | 'listedName' | 'stack'>): string {
  if (source !== '') return describeSource(listedName ?? source);
  return stack === '' ? 'the cluster' : `stack ${stack}`;
}

/**
 * The items of a run that fall in the restore's scope, including those that failed or were skipped. A dump is listed only if it will be
 * loaded, with the sources that it fills.
 */
export function itemsIn({ items }: BackupRun, scope: Scope): BackupItem[] {
  const files = items.filter(({ kind }) => kind === 'BACKUP_DATA');
  const dumps = items
    .filter(({ kind }) => kind === 'BACKUP_DUMP')
    .map((dump) => ({ ...dump, sources: sourcesToFill(dump, files, scope) }))
    .filter(({ sources }) => sources.length > 0);
  // Whether a dump is loaded in place of the item's files. Files that failed to be saved count as replaced only if the user chose the dump,
  // because an older backup may have them.
  const isReplaced = (item: BackupItem): boolean =>
    dumps.some((dump) => canFill(dump, item) && (item.error === '' || isRequested(dump, scope)));
  const copies = files.filter((item) => labelOf(item) === scope.listedName);
  const isListed = (item: BackupItem): boolean =>
    scope.listedName === undefined || copies.some((copy) => copy === item || canFill(item, copy));
  return [...files.filter((item) => !isReplaced(item)), ...dumps].filter((item) => isIn(item, scope) && isListed(item));
}

function isIn({ sources, stacks }: BackupItem, { source, stack }: Scope): boolean {
  if (source !== '') return sources.some((one) => one.source === source);
  return stack === '' || stacks.includes(stack);
}

/** The dumps of a run that `--load` can select within the restore's scope. */
export function dumpsIn({ items }: BackupRun, scope: Scope): BackupItem[] {
  return items.filter((item) => item.kind === 'BACKUP_DUMP' && isIn(item, scope));
}

/**
 * The volumes into which a dump is loaded. Loading empties a volume, so if the dump could belong to several, it fills only the one that the
 * user names, or those that would otherwise start empty.
 */
function sourcesToFill(dump: BackupItem, files: readonly BackupItem[], scope: Scope): BackupSource[] {
  const isAsked = isRequested(dump, scope);
  if (isAsked && scope.source !== '') return dump.sources.filter(({ source }) => source === scope.source);
  const own = files.filter((item) => canFill(dump, item));
  // If the run has no file items for the dump, load it into all its sources. Before format version 4, a dump was saved instead of the
  // files.
  if (own.length === 0) return dump.sources;
  const isLacking = (item: BackupItem): boolean => !isSaved(item) && !isLeftOut(item);
  const filled = own.filter((item) =>
    dump.sources.length === 1
      ? isAsked || isLacking(item)
      : isLacking(item) && (isAsked || item.skipped !== '') && scope.startsEmpty?.(item),
  );
  return dump.sources.filter(({ source }) => filled.some(({ sources }) => sources[0]?.source === source));
}

function isRequested(dump: BackupItem, scope: Scope): boolean {
  return Object.hasOwn(scope.loadCommands, serviceOf(dump, scope));
}

/** The dump's service, as `--load` names it. */
export function serviceOf({ services: [service = ''] }: BackupItem, scope: Scope): string {
  return scope.stack !== '' && scope.name !== '' ? new StackCopy(scope, []).nameOf(service) : service;
}

/** For files that the run did not save, returns a dump that may hold their data but that this restore does not load. */
export function unloadedDump(files: BackupItem, run: BackupRun, scope: Scope): BackupItem | undefined {
  if (isSaved(files) || isLeftOut(files) || dumpFor(files, itemsIn(run, scope)) !== undefined) return undefined;
  return dumpFor(files, run.items) ?? run.items.find((item) => canFill(item, files) && files.skipped !== '');
}

/**
 * The `tsctl` command that loads the dump into one volume. If the dump failed or predates the run, the command selects the newest earlier
 * backup by time.
 */
export function loadCommand(dump: BackupItem, source: string, run: BackupRun, scope: Scope): string {
  const backup =
    isSaved(dump) && dump.capturedAtMs >= run.startedAtMs
      ? ['--backup', run.id.slice(0, 12)]
      : ['--time', new Date(run.startedAtMs).toISOString()];
  const name = scope.source !== '' && scope.name !== '' ? ['--as', scope.name] : [];
  const line = command(
    'backup',
    'restore',
    scope.listedName ?? source,
    ...backup,
    ...name,
    '--load',
    dump.services[0] ?? '',
  );
  return line + sameRepository(scope);
}

/** The `tsctl` command that repeats a restore from the same backup, and includes the data that is written together with its data. */
export function relatedCommand(run: BackupRun, scope: Scope, node: string | undefined): string {
  const { source, listedName = source, stack, loadCommands } = scope;
  const line = command(
    'backup',
    'restore',
    ...(source === '' ? ['--stack', stack] : [listedName]),
    '--backup',
    run.id.slice(0, 12),
    ...(node === undefined ? [] : ['--to', node]),
    ...Object.entries(loadCommands).flatMap(([name, load]) => ['--load', load === '' ? name : `${name}=${load}`]),
    '--with-related',
  );
  return line + sameRepository(scope);
}

function sameRepository({ repository }: Scope): string {
  if (repository === undefined) return '';
  return repository.asOfMs === undefined
    ? ' with the same --from and keys'
    : ' with the same --as-of, repository and keys';
}

export function adviseLoad(files: BackupItem, run: BackupRun, scope: Scope): string {
  const dump = unloadedDump(files, run, scope);
  if (dump === undefined) return '';
  return `; if the ${dump.name} belongs there, run ${loadCommand(dump, files.sources[0]?.source ?? '', run, scope)}`;
}

/** Why the restore has no dump to load for a service that `--load` names. */
export function explainUnusedLoad(service: string, run: BackupRun, scope: Scope): string {
  const dumps = dumpsIn(run, scope).filter(isSaved);
  const dump = dumps.find((item) => serviceOf(item, scope) === service);
  if (dump === undefined || dump.sources.length < 2) {
    const others = [...new Set(dumps.map((item) => serviceOf(item, scope)))].filter((name) => name !== service);
    const advice = others.length === 0 ? '' : `; it has dumps for ${others.join(', ')}`;
    return `this restore has no dump for service ${service}${advice}`;
  }
  const subject = `the ${dump.name} may belong in several volumes, and a load empties its volume`;
  if (scope.name !== '') return `${subject}; rehearse it with the name of that volume in place of --stack`;
  const choices = dump.sources.map(({ source }) => loadCommand(dump, source, run, scope));
  return `${subject}; restore without --load, and then run ${choices.join(' or ')}`;
}

function adviseLoads(run: BackupRun, scope: Scope): string {
  return [...new Set(itemsIn(run, scope).map((item) => adviseLoad(item, run, scope)))].join('');
}

export const leftOut = 'is left out with --skip';

/** Whether the user excluded the item with `--skip`. The function `skipping` sets this flag, which is never stored. */
export function isLeftOut(item: BackupItem): boolean {
  return 'isLeftOut' in item;
}

/** Applies `--skip` to a run: the named items count as failed, so that their services are not created either. */
export function skipping(run: BackupRun, names: readonly string[]): BackupRun {
  const isNamed = (item: BackupItem, name: string): boolean =>
    [...item.sources.flatMap(({ source }) => [source, labelOf(item)]), ...item.services, ...item.stacks].includes(name);
  const unknown = names.find((name) => !run.items.some((item) => isNamed(item, name)));
  if (unknown !== undefined) throw new AppError('notFound', `--skip: backup ${run.id} has no data of ${unknown}`);
  const skipped = { snapshotId: '', error: leftOut, isLeftOut: true };
  return {
    ...run,
    items: run.items.map((item) => (names.some((name) => isNamed(item, name)) ? { ...item, ...skipped } : item)),
  };
}

/** The point in time of a run within the scope: the latest capture time of anything that the restore would bring back. */
function timeOf(run: BackupRun, scope: Scope): number {
  const saved = [
    ...itemsIn(run, scope),
    ...run.items.filter(({ kind }) => kind === 'BACKUP_STATE' && scope.source === ''),
  ].filter(isSaved);
  return Math.max(run.startedAtMs, ...saved.map(({ capturedAtMs }) => capturedAtMs));
}

function failedItems(run: BackupRun, scope: Scope): BackupItem[] {
  const isNeeded = ({ kind }: BackupItem): boolean => kind === 'BACKUP_STATE' && scope.source === '';
  return [...itemsIn(run, scope), ...run.items.filter(isNeeded)].filter(({ error }) => error !== '');
}

/**
 * The warning about a newer partial backup that was passed over for an older complete one, with the command option to restore from it
 * anyway.
 */
export function explainPassedOver(run: BackupRun, scope: Scope): string {
  const id = run.id.slice(0, 12);
  const names = failedItems(run, scope).map(labelOf);
  const time = new Date(run.startedAtMs).toISOString();
  if (!itemsIn(run, scope).some(isSaved) && scope.source !== '')
    return `backup ${id} is newer (${time}), but lacks the files of ${describeScope(scope)}${adviseLoads(run, scope)}`;
  return `backup ${id} is newer (${time}), but lacks ${names.join(', ')}; restore the rest from it with --backup ${id}`;
}

export interface Candidates {
  /** The runs that can serve the request, newest first. Never empty. */
  readonly runs: readonly BackupRun[];
  /** The runs that also fit the request, but lack some of the data. */
  readonly incomplete: readonly BackupRun[];
}

export function candidatesOf(all: readonly BackupRun[], choice: Choice): Candidates {
  const { backup, atMs = Infinity, source } = choice;
  const named = newestFirst(all.filter((run) => isRestorable(run) && run.id.startsWith(backup)));
  if (named.length === 0) {
    throw new AppError('notFound', backup === '' ? 'the repository has no backup yet' : `no such backup: ${backup}`);
  }
  if (backup !== '' && named.length > 1) throw new AppError('invalid', `several backups start with ${backup}`);
  const listing = named.filter((run) => itemsIn(run, choice).some(isSaved));
  if (source !== '' && listing.length === 0) throw lacking(named, choice);
  // For a stack or the cluster, consider every backup, because a stack without data appears only in the saved cluster state.
  const relevant = source === '' ? named : listing;
  if (backup !== '') return { runs: relevant, incomplete: [] };
  const timely = relevant.filter((run) => timeOf(run, choice) <= atMs);
  const [newest] = timely;
  const oldest = relevant.at(-1);
  if (newest === undefined) {
    const time = new Date(oldest === undefined ? 0 : timeOf(oldest, choice)).toISOString();
    throw new AppError('notFound', `no backup of ${describeScope(choice)} is that old; the oldest is from ${time}`);
  }
  // Accept a run with failed files only if a dump replaces them and no other backup has the files.
  const saved = new Set(timely.flatMap(({ items }) => items.filter(isSaved).map(({ name }) => name)));
  const runs = timely.filter((run) =>
    failedItems(run, choice).every((item) => !saved.has(item.name) && dumpFor(item, itemsIn(run, choice))),
  );
  const isIncomplete = (run: BackupRun): boolean =>
    !runs.includes(run) && timeOf(run, choice) <= atMs && (relevant.includes(run) || adviseLoads(run, choice) !== '');
  if (runs.length > 0) return { runs, incomplete: named.filter(isIncomplete) };
  const advice = `restore what the newest one has with --backup ${newest.id}`;
  throw new AppError('failedPrecondition', `no backup has all of ${describeScope(choice)}; ${advice}`);
}

function lacking(runs: readonly BackupRun[], choice: Choice): AppError {
  const { source, backup } = choice;
  const items = runs.flatMap((run) => run.items);
  const outer = items
    .flatMap(({ sources }) => sources)
    .find((one) => one.source !== source && isWithin(source, one.source));
  const [unsaved] = runs.flatMap((run) =>
    itemsIn(run, choice).map(
      (item) => (item.skipped || `backing it up failed with: ${item.error}`) + adviseLoad(item, run, choice),
    ),
  );
  const isStack = items.some(({ stacks }) => stacks.includes(source));
  const detail =
    unsaved ??
    (outer && `it is part of ${outer.source}; restore that, perhaps with --as`) ??
    (isStack ? `to restore the stack, use --stack ${source}` : 'see `tsctl backup ls latest`');
  const place = backup === '' ? 'no backup has' : `backup ${backup} does not have`;
  return new AppError('notFound', `${place} ${describeScope(choice)}: ${detail}`);
}
