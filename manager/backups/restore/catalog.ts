/** Finds the backup that a restore request refers to, in the cluster's own repository or in the one that the request names. */
import type { StartRestoreRequest } from '../../../proto/gen/tallship/v1/StartRestoreRequest.ts';
import { problemOfTarget } from '../../../proto/model/backups/backup-target.ts';
import { backupConfigId, isRestorable, isSaved, newestFirst, orderOf } from '../../../proto/model/backups/backups.ts';
import {
  describeTarget,
  type BackupItem,
  type BackupRun,
  type Repository,
} from '../../../proto/model/backups/backups.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import type { Node } from '../../../proto/model/index.ts';
import { find } from '../../../proto/rpc/objects/find.ts';
import { AppError, toAppError } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';
import { historyAdvice } from '../history-advice.ts';
import { readyNodes } from '../repository.ts';
import { candidatesOf, describeScope, explainPassedOver, itemsIn, type Choice, type Scope } from './choose.ts';
import { covers, describeNewerStackRuns, runsCovering } from './stack-runs.ts';
import { resolveNames, type Names } from './names.ts';
import { savedServices } from './objects.ts';
import { explainOlderParts, withLaterData } from './removed-stack.ts';
import { RepositoryReader, SavedState, type ReaderPorts } from './repository.ts';

export interface CatalogOptions extends ReaderPorts {
  readonly request: StartRestoreRequest & Scope;
  readonly signal: AbortSignal;
  /** Called if the cluster's own repository cannot be read. */
  readonly onUnreadable?: () => void;
}

export interface Found {
  readonly repository: Repository;
  readonly run: BackupRun;
  readonly state: SavedState;
  /** The resolved names of what to restore, which replace the names in the request. */
  readonly names: Names;
  /** Lists every run in the repository. A run that cannot be read causes only a warning, because it must not prevent this restore. */
  readonly allRuns: () => Promise<{ readonly runs: readonly BackupRun[]; readonly warning?: string }>;
  readonly warnings: readonly string[];
  /** Why `state` is empty, if it could not be read. Only the restore of a single source goes on without it. */
  readonly stateError?: string | undefined;
}

function usableNodes(view: View): Node[] {
  return readyNodes(view).filter((node) => versionOf(node) >= 3);
}

/** The ID of the node that reads the backups. It must be a manager, because only managers can decrypt manifests and the cluster state. */
export function readerOf(view: View): string {
  const node = usableNodes(view).find(({ manager }) => manager !== undefined);
  if (node === undefined) throw new AppError('unavailable', 'no manager is ready to read the backups');
  return node.id;
}

export async function findBackup(options: CatalogOptions): Promise<Found> {
  const { store, request, signal } = options;
  const view = store.view();
  const nodeId = readerOf(view);
  const { repository, runs } = await open(options, nodeId);
  const reader = new RepositoryReader(options, repository, signal);
  const withOthers = async (): ReturnType<Found['allRuns']> => {
    try {
      return { runs: [...runs, ...(await reader.runs(nodeId, '', runs, { skipsLost: true }))] };
    } catch (error) {
      signal.throwIfAborted();
      return { runs, warning: `the repository's other backups cannot be listed: ${toAppError(error).message}` };
    }
  };
  const stateOf = (run: BackupRun): Promise<SavedState> =>
    reader.state(nodeId, run).catch((error: unknown) => {
      signal.throwIfAborted();
      if (request.repository === undefined) options.onUnreadable?.();
      throw error;
    });
  const choose = (among: readonly BackupRun[], history = async () => among): Promise<Chosen> =>
    chooseRun(among, request, { stateOf, history });
  if (request.repository === undefined) {
    const hasOthers = (view.get('BACKUP_CONFIG', backupConfigId)?.unlistedRuns ?? 0) > 0;
    const hasOwn = runs.some(({ id }) => id.startsWith(request.backup));
    const chooseOther = async (): Promise<Chosen | undefined> => {
      const { runs: all, warning } = await withOthers();
      // Ask for a missing backup by its ID, which throws with advice if its manifest is lost.
      if (warning === undefined && !all.some(({ id }) => id.startsWith(request.backup)))
        await reader.runs(nodeId, request.backup);
      const others = all.slice(runs.length);
      return others.length === 0 ? undefined : choose(others);
    };
    const chosen = await chooseOwn(choose(runs), chooseOther, options, { hasOwn, hasOthers });
    const isListed = runs.some(({ id }) => id === chosen.run.id);
    return { ...chosen, repository, allRuns: isListed ? async () => ({ runs }) : withOthers };
  }
  // Prefer the backups of other clusters if there are any, because a new cluster may have backed up its own empty state before the restore.
  // That does not apply to an earlier time, which is from before the loss: a cluster that has backups of that time wants its own.
  const isForeign = ({ clusterId }: BackupRun): boolean => clusterId !== view.cluster()?.id;
  const prefersForeign = repository.asOfMs === undefined ? runs.some(isForeign) : runs.every(isForeign);
  const isEligible = (run: BackupRun): boolean => isForeign(run) === prefersForeign;
  const eligible = runs.filter(isEligible);
  const { run, warnings, ...chosen } = await choose(eligible, async () => (await withOthers()).runs.filter(isEligible));
  const others = newestFirst(eligible)
    .filter(({ clusterId }) => clusterId !== run.clusterId)
    .slice(0, 1)
    .map(({ id }) => `the repository also has backups of another cluster, such as ${id}`);
  const allRuns = request.backup === '' ? async () => ({ runs }) : withOthers;
  return { ...chosen, repository, run, allRuns, warnings: [...warnings, ...others] };
}

type Chosen = Pick<Found, 'run' | 'state' | 'names' | 'warnings' | 'stateError'>;

interface RunReader {
  readonly stateOf: (run: BackupRun) => Promise<SavedState>;
  /** Lists all runs, including those that the request's backup ID rules out. */
  readonly history: () => Promise<readonly BackupRun[]>;
}

interface Match extends Omit<Chosen, 'names'> {
  /** The run that `state` was read from. It differs from `run` if the stack had no services when `run` was made. */
  readonly base: BackupRun | undefined;
}

async function chooseRun(all: readonly BackupRun[], given: Choice, { stateOf, history }: RunReader): Promise<Chosen> {
  const runs = runsCovering(all, given);
  const reader = { stateOf, history: async () => (await history()).filter((run) => covers(run, given)) };
  const names = resolveNames(runs, given);
  const request = { ...given, ...names };
  const match = await newestMatch(runs, request, reader);
  if (match === undefined) {
    const place = request.backup === '' ? 'no backup has' : `backup ${request.backup} does not have`;
    throw new AppError('notFound', `${place} any service or data of ${describeScope(request)}`);
  }
  const { run, base, state, stateError, warnings } = match;
  return {
    run,
    state,
    stateError,
    names,
    warnings: [
      ...(run === base ? [] : [explainOlderParts(run, base, request)]),
      ...warnings,
      ...describeNewerStackRuns(all, run, given),
    ],
  };
}

/** The newest run that fits the request and has something to restore. */
async function newestMatch(runs: readonly BackupRun[], request: Choice, reader: RunReader): Promise<Match | undefined> {
  const candidates = candidatesOf(runs, request);
  const later: BackupRun[] = [];
  let match: Match | undefined;
  for (const run of candidates.runs) {
    let stateError: string | undefined;
    const state = await reader.stateOf(run).catch((error: unknown) => {
      if (request.source === '') throw error;
      stateError = toAppError(error).message;
      return new SavedState();
    });
    if (savedServices(state, request.stack).length === 0 && !itemsIn(run, request).some(isSaved)) {
      later.unshift(run);
      continue;
    }
    const warnings = candidates.incomplete
      .filter((other) => orderOf(other) > orderOf(run))
      .slice(0, 1)
      .map((newer) => explainPassedOver(newer, request));
    match = { run, base: run, state, stateError, warnings };
    break;
  }
  if (request.stack === '') return match;
  const [named] = request.backup === '' ? [] : later;
  if (named !== undefined) {
    const earlier = (await reader.history()).filter((run) => isRestorable(run) && orderOf(run) < orderOf(named));
    if (earlier.length > 0) match = await newestMatch(earlier, { ...request, backup: '' }, reader);
  }
  for (const one of later) {
    const run = withLaterData(match?.run, one, request.stack);
    if (run !== undefined) match = { base: undefined, state: new SavedState(), warnings: [], ...match, run };
  }
  return named === undefined || match?.run.id === named.id ? match : undefined;
}

/**
 * Chooses a backup from the cluster's own repository. Backups that other clusters made there are unlisted, and are used only if requested
 * by ID. An unlisted backup that fits is always mentioned to the user, because after a disaster it has the data, while the new cluster's
 * own backups are empty.
 */
async function chooseOwn(
  own: Promise<Chosen>,
  chooseOther: () => Promise<Chosen | undefined>,
  { request, signal }: CatalogOptions,
  { hasOwn, hasOthers }: { readonly hasOwn: boolean; readonly hasOthers: boolean },
): Promise<Chosen> {
  const describe = ({ id, clusterId, startedAtMs }: BackupRun): string =>
    `cluster ${clusterId} made one at ${new Date(startedAtMs).toISOString()}; repeat the command with --backup ${id}`;
  let chosen: Chosen;
  try {
    chosen = await own;
  } catch (error) {
    if (toAppError(error).code !== 'notFound') throw error;
    const other = await chooseOther().catch((otherError: unknown) => {
      // If the request's backup ID matches a listed backup, report the error for that backup, which is the more useful one.
      throw hasOwn && toAppError(otherError).code === 'notFound' ? error : otherError;
    });
    if (other === undefined) throw error;
    if (request.backup !== '') return other;
    throw new AppError('notFound', `none of the listed backups fits, but ${describe(other.run)}`);
  }
  if (!hasOthers || request.backup !== '') return chosen;
  // Ignore errors here, because another cluster's backup that does not fit or cannot be read must not prevent this restore.
  const other = await chooseOther().catch(() => signal.throwIfAborted());
  if (!other) return chosen;
  return { ...chosen, warnings: [...chosen.warnings, `an unlisted backup fits too: ${describe(other.run)} to use it`] };
}

export function ownRepository(view: View): Repository {
  const { target, recoveryKey = '' } = { ...view.get('BACKUP_CONFIG', backupConfigId) };
  if (target !== undefined) return { target, recoveryKey };
  throw new AppError('failedPrecondition', 'this cluster has no backups; name a repository with --from');
}

async function open(
  options: CatalogOptions,
  readerId: string,
): Promise<{
  repository: Repository;
  runs: readonly BackupRun[];
}> {
  const { store, request, signal } = options;
  const view = store.view();
  if (request.repository === undefined) return { repository: ownRepository(view), runs: view.list('BACKUP_RUN') };
  const { target, asOfMs } = request.repository;
  const problem = problemOfTarget(target);
  if (problem !== undefined) throw new AppError('invalid', problem);
  if (asOfMs !== undefined && target.s3 === undefined)
    throw new AppError('invalid', '--as-of needs an S3 repository, because only a bucket keeps earlier versions');
  const { directory } = target;
  // For a directory repository, try each node in turn. The first node that has the directory serves it to the others.
  const holders = directory?.nodeId ? [find(view, 'NODE', directory.nodeId)] : usableNodes(view);
  const tried = directory === undefined ? [''] : holders.map(({ id }) => id);
  const errors: Error[] = [];
  for (const nodeId of tried) {
    const repository = { ...request.repository, target: directory ? { directory: { ...directory, nodeId } } : target };
    try {
      return {
        repository,
        runs: await new RepositoryReader(options, repository, signal).runs(readerId, request.backup),
      };
    } catch (error) {
      if (!(error instanceof AppError) || error.code !== 'notFound') throw error;
      errors.push(error);
    }
  }
  throw errors[0] ?? new AppError('internal', 'no node was asked');
}

/**
 * For a backup whose state could not be read, opens the repository on the nodes that would download the data. Throws if the restore is
 * certain to fail, and otherwise returns the warnings. The manager's own failure proves nothing, because each node may mount the directory.
 */
export async function checkUnread(
  options: ReaderPorts,
  { repository, run, stateError }: Pick<Found, 'repository' | 'run' | 'stateError'>,
  nodeIds: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  if (stateError === undefined) return [];
  const view = options.store.view();
  const { directory } = repository.target;
  const server = view.get('NODE', directory?.nodeId ?? '');
  if (directory?.nodeId && (server === undefined || server.status.state === 'DOWN')) {
    const where = server === undefined ? 'a node that was removed' : `${server.description.hostname}, which is down`;
    throw new AppError('failedPrecondition', `the backup directory ${directory.path} is on ${where}`);
  }
  const reader = new RepositoryReader(options, repository, signal);
  const warnings = [`the backup's volume labels, images, secrets and configs are unknown: ${stateError}`];
  for (const nodeId of new Set(nodeIds)) {
    // The run counts as known, so that no manifest is read, which a worker could not do.
    const reply = await reader.run(nodeId, { type: 'runs', prefix: run.id, knownIds: [run.id] }).catch(toAppError);
    signal.throwIfAborted();
    if (reply instanceof AppError) {
      warnings.push(`the repository could not be opened, so the restore may fail: ${reply.message}`);
    } else if (reply.runs === undefined) {
      const host = (server ?? view.get('NODE', nodeId))?.description.hostname ?? nodeId;
      const advice = directory === undefined ? '' : ` on ${host}; check that its disk is mounted`;
      throw new AppError(
        'failedPrecondition',
        `there is no repository at ${describeTarget(repository.target)}${advice}${historyAdvice(repository)}`,
      );
    }
  }
  return warnings;
}

/**
 * Finds the backup items that hold the given image and project file digests. Each item lists only the digests to read from it, and
 * `missing` lists those that no run has.
 */
export function contentItemsOf(
  runs: readonly BackupRun[],
  digests: readonly string[],
): { items: BackupItem[]; missing: string[] } {
  const left = new Set(digests);
  const items = runs
    .filter(isRestorable)
    .flatMap((run) => run.items)
    .filter((item) => item.kind === 'BACKUP_CONTENT' && isSaved(item))
    .map((item) => ({ ...item, digests: item.digests.filter((digest) => left.delete(digest)) }))
    .filter((item) => item.digests.length > 0);
  return { items, missing: [...left] };
}
