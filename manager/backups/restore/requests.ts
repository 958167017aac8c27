/** Handles clients' restore requests: plans a restore, stores it for the restorer, and reports its status. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { StartRestoreRequest } from '../../../proto/gen/tallship/v1/StartRestoreRequest.ts';
import { backupConfigId, describeDamage, isDamaged, type BackupItem } from '../../../proto/model/backups/backups.ts';
import { contentOf } from '../../../proto/model/images/content.ts';
import { describeSource, isBindSource, isHostPath, normalizeSource, type Service } from '../../../proto/model/index.ts';
import { exactImageOf, isSameMajor } from '../../../proto/model/data/database-upgrades.ts';
import type { Restore, RestoreStatus } from '../../../proto/model/backups/restore.ts';
import { find } from '../../../proto/rpc/objects/find.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import { clusterVersion, previewTransaction, type NewObject, type Transaction, type View } from '../../store/index.ts';
import { explainAbsence } from '../../volumes/kept/index.ts';
import { acceptStopped, requireNoOtherWriter, type LatestReports } from '../../volumes/recovery/other-writer.ts';
import { currentCopies, Volumes } from '../../volumes/volumes.ts';
import { checkUnread, contentItemsOf, findBackup, ownRepository, readerOf, type CatalogOptions } from './catalog.ts';
import { describeScope, skipping } from './choose.ts';
import { clusterChanges } from './cluster.ts';
import {
  changeOf,
  deploymentsOf,
  describeNewerVariables,
  prerequisitesOf,
  restoreRotations,
  restoreVariables,
} from './create.ts';
import { hasStack, namesOf } from './objects.ts';
import { planRestore, type RestorePlan } from './plan.ts';
import { recordRestore, requireFree, requireNone } from './record.ts';
import { requireReadableOn } from './repository.ts';
import { retriedBy, warnOfFailedRelease } from './retry.ts';
import type { RestorerOptions } from './run.ts';
import { warnOfNewerStandbys } from './standbys.ts';
import { isUp, restoresOf, statusOf, usersOf } from './state.ts';
import { cancelRestore, makeCurrent } from './transitions.ts';
import { undoItems } from './undo.ts';

type RequestsOptions = Pick<RestorerOptions, 'store' | 'clock' | 'steps' | 'writer'> &
  Pick<CatalogOptions, 'onUnreadable'> & {
    readonly latestReports?: LatestReports;
  };

interface Draft {
  readonly restore: Restore;
  /** The transactions to commit before the restore is recorded. */
  readonly builds: readonly ((tx: Transaction) => void)[];
}

/** How a rehearsal takes part in the restore of its copy. Both functions may throw, and the restore then changes nothing. */
export interface CopyHooks {
  readonly adapt: (plan: RestorePlan) => RestorePlan;
  /** Runs as the restore's first transaction. */
  readonly claim: (tx: Transaction) => void;
}

export class RestoreRequests {
  readonly #options: RequestsOptions;

  constructor(options: RequestsOptions) {
    this.#options = options;
  }

  async start(
    given: StartRestoreRequest,
    actor: string,
    signal: AbortSignal,
    hooks?: CopyHooks,
  ): Promise<RestoreStatus> {
    const { store } = this.#options;
    const request = { ...given, source: normalizeSource(given.source), name: normalizeSource(given.name) };
    const problem = problemOf(request);
    if (problem !== undefined) throw new AppError('invalid', problem);
    if (clusterVersion(store.view()) < 3)
      throw new AppError('unsupported', 'the managers are too old to restore backups; upgrade all of them');
    if (store.view().get('RESTORE', request.id) !== undefined) return this.get(request.id);
    requireNone(store.view());
    const { restore, builds } =
      request.undo === '' ? await this.#draft(request, signal, hooks) : this.#draftUndo(request);
    requireFree(restore, store.view());
    if (request.dryRun) return restore.status;
    const reports = request.tasksAreStopped === true ? undefined : this.#options.latestReports;
    for (const { data, previousNodeId } of restore.status.items)
      requireNoOtherWriter(data.source, previousNodeId, store.view(), reports);
    signal.throwIfAborted();
    if (hooks !== undefined) await store.update(hooks.claim, actor);
    for (const build of builds) await store.update(build, actor);
    await store.update((tx) => {
      recordRestore(tx, restore);
      if (request.tasksAreStopped === true)
        for (const { data, previousNodeId } of restore.status.items) acceptStopped(tx, data.source, previousNodeId);
    }, actor);
    return this.get(request.id);
  }

  get(reference: string): RestoreStatus {
    const view = this.#options.store.view();
    return statusOf(findRestore(view, reference), view);
  }

  async cancel(reference: string, actor: string): Promise<RestoreStatus> {
    const { id } = this.get(reference);
    await this.#options.store.update((tx) => cancelRestore(tx, id), actor);
    return this.get(id);
  }

  async #draft(given: StartRestoreRequest, signal: AbortSignal, hooks: CopyHooks | undefined): Promise<Draft> {
    const { store, writer } = this.#options;
    const { asOfMs } = given;
    // The cluster's records describe the repository as it is now, so its past is read like the repository of another cluster.
    const past = asOfMs !== undefined && {
      repository: { ...(given.repository ?? ownRepository(store.view())), asOfMs },
    };
    const asked = { ...given, ...past, startsEmpty: (files: BackupItem) => startsEmpty(files, given, store.view()) };
    const { repository, run, state, allRuns, ...found } = await findBackup({
      ...this.#options,
      request: asked,
      signal,
    });
    const request = { ...asked, ...found.names };
    const view = store.view();
    const node = request.node === '' ? undefined : find(view, 'NODE', request.node);
    const plan = planRestore({
      ...request,
      view,
      run: skipping(run, request.skip),
      state,
      node,
    });
    const { items, dumps, objects, jobs, settings, nodeLabels, warnings, leftBehind, unrestored } =
      hooks?.adapt(plan) ?? plan;
    const nodeIds = items.map(({ nodeId }) => nodeId);
    for (const id of nodeIds) requireReadableOn(view.get('NODE', id), repository);
    const unread = await checkUnread(this.#options, { ...found, repository, run }, nodeIds, signal);
    const digests = objects.services.flatMap(({ task }) => contentOf(task.container));
    const needsAll = request.cluster || contentItemsOf([run], digests).missing.length > 0;
    const { runs, warning = [] } = needsAll ? await allRuns() : { runs: [] };
    const content = contentItemsOf([run, ...runs], digests);
    const lacking = objects.services
      .filter(({ task }) => contentOf(task.container).some((digest) => content.missing.includes(digest)))
      .map(({ name }) => `no backup has the built image or the project files of service ${name}`);
    const cluster = request.cluster ? clusterChanges(view, { state, repository, runs, nodeLabels, writer }) : undefined;
    const stacks = deploymentsOf({ ...objects, completedJobs: [] }, '', '').map(({ stack }) => stack);
    const variables = state
      .list('stack')
      .filter(({ id }) => [id, ''].includes(request.stack))
      .map((saved) => ({ name: request.name || saved.id, saved }))
      .filter(({ name }) => stacks.includes(name));
    const newer = variables.flatMap(({ name, saved }) => describeNewerVariables(view, name, saved));
    const builds = [
      ...(cluster?.builds ?? []),
      ...prerequisitesOf(objects).map((change) => (tx: Transaction) => void writer.change(tx, [change])),
      (tx: Transaction) => restoreRotations(tx, objects, state),
      ...variables.map(
        ({ name, saved }) =>
          (tx: Transaction) =>
            restoreVariables(tx, name, saved),
      ),
    ];
    // Simulate all the changes now, so that anything that would refuse the services does so before any data has changed.
    const creations = objects.services.map((spec) => changeOf('CREATE', { service: { spec } }));
    const later = [
      (tx: Transaction) => void makeCurrent(tx, items),
      (tx: Transaction) => void writer.change(tx, creations),
    ];
    [...builds, ...later].reduce(previewTransaction, view);
    const nodeId = items[0]?.nodeId ?? readerOf(view);
    const work = {
      content: content.items.map((item) => ({ ...item, nodeId })),
      dumps: [...dumps],
      upgrades: [],
      volumeSettings: [...settings],
      services: [...objects.services],
      stoppedServices: [...objects.stoppedServices],
      dependencies: [...objects.dependencies],
      completedJobs: [...jobs.completed],
    };
    const removal = command('stack', 'rm', '--volumes', request.name);
    const isLastingCopy = request.stack !== '' && request.name !== '' && hooks === undefined;
    const more = items.some(({ data }) => isBindSource(data.source)) ? ' and delete its directories' : '';
    const advice = isLastingCopy ? [`the copy is backed up like any stack, until you run ${removal}${more}`] : [];
    const status = {
      subject: describeScope(request) + (request.name && ` as ${request.name}`),
      backupId: run.id,
      backupAtMs: run.startedAtMs,
      items: [...items],
      leftBehind: request.dryRun ? [...leftBehind] : [],
      unrestored: clusterVersion(view) >= 4 ? [...unrestored] : [],
      created: namesOf(objects),
      jobs: clusterVersion(view) >= 5 ? [...jobs.lines] : [],
      stacks,
      warnings: [
        ...(isDamaged(run, view.get('BACKUP_CONFIG', backupConfigId)?.verification) ? [describeDamage(run)] : []),
        ...found.warnings,
        ...unread,
        ...warnings,
        ...lacking,
        ...(clusterVersion(view) >= 5 ? [] : jobs.lines),
        ...newer,
        ...advice,
        ...(cluster?.warnings ?? []),
      ].concat(warning),
    };
    const writers = request.name === '' ? writersAmong(view, state.list('service')) : {};
    const { source, listedName = source, stack, name } = request;
    const scope = { source: listedName, stack, name, cluster: source + stack === '' };
    return { restore: complete(request.id, { repository, work, status, writers, scope }, view), builds };
  }

  #draftUndo({ id, undo, dryRun }: StartRestoreRequest): Draft {
    const view = this.#options.store.view();
    const earlier = findRestore(view, undo);
    const items = undoItems(earlier, view);
    // A real undo asks the node instead, because its last report may be older than the restore.
    const warnings = (dryRun ? items.filter(({ origin }) => origin === 'ORIGIN_KEPT') : [])
      .flatMap(({ nodeId, from }) => {
        const node = view.get('NODE', nodeId);
        return (node && explainAbsence(view, node, from)) ?? [];
      })
      .map((loss) => `the undo cannot work: ${loss}`);
    const status = { subject: `what restore ${earlier.id.slice(0, 12)} replaced`, items, warnings };
    return { restore: complete(id, { status, scope: { undo: earlier.id } }, view), builds: [] };
  }
}

/**
 * Whether the item's services would start with empty data; see `Scope.startsEmpty`. A bind source never counts as empty, because a node may
 * have the directory without reporting it.
 */
function startsEmpty({ services, sources }: BackupItem, request: StartRestoreRequest, view: View): boolean {
  if (request.source !== '') return false;
  if (request.name !== '') return true;
  if (request.stack !== '' && hasStack(view, request.stack)) return false;
  const volumes = new Volumes(view);
  const isAbsent = (source: string): boolean =>
    !isBindSource(source) && currentCopies(volumes.get(source)).length + volumes.holdersOf(source).length === 0;
  return (
    services.every((name) => view.byName('SERVICE', name) === undefined) &&
    sources.every(({ source }) => isAbsent(source))
  );
}

/** The value of `Restore.writers` for a backup that has these services. */
function writersAmong(view: View, saved: readonly Service[]): Record<string, string> {
  if (clusterVersion(view) < 5) return {};
  return Object.fromEntries(
    saved.flatMap(({ spec: { name, task } }) => {
      const image = exactImageOf({ task });
      return isSameMajor(image, exactImageOf(view.byName('SERVICE', name)?.spec ?? { task })) ? [] : [[name, image]];
    }),
  );
}

function problemOf({ id, source, stack, cluster, undo, name, ...request }: StartRestoreRequest): string | undefined {
  // Restrict the ID's characters, because agents use it in file names.
  if (!/^[0-9a-z]{1,32}$/.test(id)) return 'a restore needs an ID of 1 to 32 lowercase letters and digits';
  if ([source, stack, cluster, undo].filter(Boolean).length !== 1)
    return 'name exactly one of a volume, a stack, the cluster and a restore to undo';
  const choices = [
    request.backup,
    request.node,
    name,
    request.repository,
    request.atMs !== undefined,
    request.asOfMs !== undefined,
    ...Object.keys(request.loadCommands),
  ];
  if (undo !== '' && choices.some(Boolean)) return 'an undo takes no backup, time, name, node, command or repository';
  if (request.backup !== '' && request.atMs !== undefined) return 'choose a backup by its ID or by a time, not both';
  if (request.skip.length > 0 && !cluster) return '--skip needs --cluster';
  if (request.withRelated && (cluster || undo !== '' || name !== ''))
    return '--with-related does not go with --cluster, --undo or --as';
  if (name === '') return undefined;
  if (cluster) return 'the cluster has no other name; rehearse its restore on a second cluster';
  if (name === source || name === stack) return '--as needs another name than the original';
  if (stack !== '')
    return /^[a-z0-9][a-z0-9_-]{0,39}$/.test(name) ? undefined : `invalid stack name ${JSON.stringify(name)}`;
  if (isBindSource(name))
    return isHostPath(name) || /\p{Cc}|\{\{/u.test(name) ? `cannot restore into ${JSON.stringify(name)}` : undefined;
  return /^[a-zA-Z0-9][\w.-]{1,199}$/.test(name) ? undefined : `invalid volume name ${JSON.stringify(name)}`;
}

function complete(id: string, content: NewObject<'RESTORE'>, view: View): Restore {
  const restore = decode('Restore', encode('Restore', { ...content, id }));
  const { status } = restore;
  const stoppedServices = [...new Set(usersOf(restore, view).map(({ serviceName }) => serviceName))];
  const stale = status.items.flatMap(({ data: { source }, anonymous, previousNodeId, previousHostname }) =>
    previousNodeId === '' || isUp(view.get('NODE', previousNodeId))
      ? []
      : `${previousHostname} is unreachable; what it has in ${describeSource(source, anonymous)} stays there as a stale copy`,
  );
  const newer = new Set(status.items.flatMap((item) => warnOfNewerStandbys(item, status, view)));
  const retried = retriedBy(restore, view);
  const holderIds = clusterVersion(view) >= 4 ? status.items.map(({ previousNodeId }) => previousNodeId) : [];
  return {
    ...restore,
    readyNodeIds: [...new Set(holderIds)].filter((nodeId) => isUp(view.get('NODE', nodeId))),
    status: {
      ...status,
      id,
      stoppedServices,
      retriedServices: retried.map(({ spec }) => spec.name),
      warnings: [...status.warnings, ...stale, ...newer, ...retried.flatMap(warnOfFailedRelease)],
    },
  };
}

function findRestore(view: View, reference: string): Restore {
  const all = restoresOf(view);
  const matching = reference === '' ? all.slice(-1) : all.filter(({ id }) => id.startsWith(reference));
  const [found, other] = matching.some(({ id }) => id === reference) ? [view.get('RESTORE', reference)] : matching;
  if (other !== undefined) throw new AppError('invalid', `several restores start with ${reference}`);
  if (found === undefined)
    throw new AppError('notFound', reference === '' ? 'there has been no restore' : `no such restore: ${reference}`);
  return found;
}
