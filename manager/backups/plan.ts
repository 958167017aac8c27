/** Decides what a backup run saves, and how. */
import { command as commandLine } from '../../proto/base/text/command-line.ts';
import { backupLabelsOf, defaultFreezeTimeoutMs } from '../../proto/model/backups/backup-labels.ts';
import type { CaptureRequest } from '../../proto/model/backups/backup-steps.ts';
import { backupConfigId, backupItem, isRestorable, isSaved, newestFirst } from '../../proto/model/backups/backups.ts';
import type { BackupItem, BackupSource } from '../../proto/model/backups/backups.ts';
import { isOfLoader } from '../../proto/model/backups/restore.ts';
import { contentOf, isWithin } from '../../proto/model/images/content.ts';
import {
  isBindSource,
  isGlobal,
  isJob,
  isWanted,
  optionsOf,
  type Service,
  type Task,
} from '../../proto/model/index.ts';
import { stackOf } from '../../proto/model/stacks/stack.ts';
import { retainedContainers, type View } from '../store/index.ts';
import { stacksOfVolume } from '../volumes/index.ts';
import { usesSource } from '../volumes/inventory/data-inventory.ts';
import { dataCopiesOf, type DataCopy } from './copies.ts';

export const stateItemName = 'cluster state';

/**
 * Plans the files and dumps of a backup run, or only those of `stack`. An item that is skipped or has an error is listed too, but needs no
 * step on a node.
 */
export function planData(view: View, stack?: string): CaptureRequest[] {
  const copies = dataCopiesOf(view);
  const { dumps, undumped } = planDumps(view, copies);
  const parents = parentsOf(view);
  const data = copies.map((copy): CaptureRequest => {
    const { source, slot, nodeId, hostname, users } = copy;
    // Save excluded files after all if their service is not running, because the dump that should replace them cannot be made.
    const skipped = undumped.has(copy) && copy.isExcluded ? '' : copy.skipped;
    const name = slot === 0 ? source : slot === undefined ? `${source}@${hostname}` : `${source}#${slot}`;
    const fields = { nodeId, hostname, skipped, error: skipped === '' ? copy.error : '', sources: [sourceOf(copy)] };
    const limitsMs = users.flatMap(({ labels }) => labels.freezeTimeoutMs ?? []);
    return {
      item: backupItem({ kind: 'BACKUP_DATA', name, ...fields, ...ownersOf(users.map(({ service }) => service)) }),
      freezeTimeoutMs: limitsMs.length === 0 ? defaultFreezeTimeoutMs : Math.max(...limitsMs),
      projectPaths: projectPathsOf(copy),
      parentId: parents.get(`${nodeId} ${name}`),
    };
  });
  // Leave out the data that only a rehearsal's copy uses, because retention would keep the run for the sake of those deleted volumes.
  const rehearsed = view.get('BACKUP_CONFIG', backupConfigId)?.rehearsalCopy?.name;
  const isTemporary = (item: BackupItem): boolean =>
    rehearsed !== undefined &&
    isOfStack(view, item, rehearsed) &&
    item.services.every((name) => name.startsWith(rehearsed));
  const isStaged = ({ name, services }: BackupItem): boolean =>
    [name, ...services].some((one) => isOfLoader(view.list('RESTORE'), one));
  const requests = withUniqueNames([...data, ...dumps]).filter(({ item }) => !isTemporary(item) && !isStaged(item));
  return stack === undefined ? requests : requests.filter(({ item }) => isOfStack(view, item, stack));
}

export function hasStackData(view: View, stack: string): boolean {
  return planData(view, stack).length > 0;
}

/** Whether one of the stack's services uses the item's data, or the stack owns it and no service uses it. */
export function isOfStack(view: View, { services, stacks, sources }: BackupItem, stack: string): boolean {
  if (services.length > 0) return stacks.includes(stack);
  return sources.some(({ source }) => stacksOfVolume(view, source).includes(stack));
}

/**
 * Plans a dump for each replica of the services that have a dump command. Dumps are saved in addition to the files. The dump of a replica
 * that should be running, but is not, is listed as failed. `undumped` are the copies that get no dump because their service is not running.
 */
function planDumps(view: View, copies: readonly DataCopy[]): { dumps: CaptureRequest[]; undumped: Set<DataCopy> } {
  const dumped = new Set<DataCopy>();
  const dumps = dumpingServices(view).flatMap(({ service, command, restore, timeoutMs }): CaptureRequest[] => {
    const { spec } = service;
    const itemOf = (slot: number, nodeId: string, filled: readonly DataCopy[]): BackupItem => {
      const hostname = view.get('NODE', nodeId)?.description.hostname ?? filled[0]?.hostname ?? nodeId;
      const name = `dump of ${spec.name}${slot === 0 ? `@${hostname}` : slot === 1 ? '' : `#${slot}`}`;
      const fields = { nodeId, hostname, sources: filled.map(sourceOf), restoreCommand: [...restore] };
      return backupItem({ kind: 'BACKUP_DUMP', name, ...fields, ...ownersOf([service]) });
    };
    const filledOn = (nodeId: string, task: Task): DataCopy[] =>
      filledByDump(
        service,
        copies.filter((copy) => copy.nodeId === nodeId && usesSource(task, copy.source, view)),
      );
    const tasks = view.tasksOfService(service.id);
    const running = bySlot(
      tasks.filter(({ desiredState, status }) => desiredState === 'RUNNING' && status.state === 'RUNNING'),
    );
    const requests = [...running.values()].map((task) => {
      const filled = filledOn(task.nodeId, task);
      for (const copy of filled) dumped.add(copy);
      const dump = { taskId: task.id, command, timeoutMs };
      return { item: itemOf(task.slot, task.nodeId, filled), freezeTimeoutMs: 0, dump };
    });
    if (service.removing) return requests;
    const isIdle = service.stopped === true || isJob(spec.mode) || (!isGlobal(spec.mode) && spec.replicas === 0);
    const error = `service ${spec.name} has no running task to make it; see ${commandLine('service', 'ps', spec.name)}`;
    const failed = (isIdle ? [] : downReplicas(service, tasks, running)).map((task) => {
      // A pending task has no node, so use the node that has its data. Retention finds the earlier dumps by their sources.
      const isOwn = ({ source, slot }: DataCopy): boolean =>
        (slot === 0 || slot === task.slot) && usesSource(task, source, view);
      const nodeId = task.nodeId || (copies.find(isOwn)?.nodeId ?? '');
      return { item: { ...itemOf(task.slot, nodeId, filledOn(nodeId, task)), error }, freezeTimeoutMs: 0 };
    });
    if (requests.length + failed.length > 0) return [...requests, ...failed];
    // List the dump without sources, so that no restore tries to load it.
    const outcome = isIdle ? { skipped: `service ${spec.name} is not running` } : { error };
    return [{ item: { ...itemOf(1, '', []), ...outcome }, freezeTimeoutMs: 0 }];
  });
  return { dumps, undumped: new Set(dumpCandidates(view, copies).flat()).difference(dumped) };
}

/** The last of the tasks in each slot, or on each node for a global service. */
function bySlot(tasks: readonly Task[]): Map<number | string, Task> {
  return new Map(tasks.map((task) => [task.slot || task.nodeId, task]));
}

/** A task for each replica that should be running but is not, including a replica that is no longer restarted. */
function downReplicas({ spec }: Service, tasks: readonly Task[], running: ReadonlyMap<number | string, Task>): Task[] {
  const others = tasks.filter((task) => !running.has(task.slot || task.nodeId));
  const wanted = bySlot(others.filter(isWanted));
  if (isGlobal(spec.mode)) return [...wanted.values()];
  const ended = bySlot(others.filter(({ slot }) => !wanted.has(slot)));
  return [...wanted.values(), ...ended.values()].slice(0, Math.max(0, spec.replicas - running.size));
}

interface DumpingService {
  readonly service: Service;
  readonly command: readonly string[];
  readonly restore: readonly string[];
  readonly timeoutMs: number;
}

function dumpingServices(view: View): DumpingService[] {
  return view.list('SERVICE').flatMap((service) => {
    const { isEnabled, dump: command, restore, dumpTimeoutMs: timeoutMs } = backupLabelsOf(service.spec.labels);
    if (!isEnabled || command === undefined || restore === undefined || optionsOf(service).oneOff) return [];
    return { service, command, restore, timeoutMs };
  });
}

/**
 * Lists the copies of data that a database dump may be made from, with one list for each service with a dump and each node with its data.
 */
export function dumpCandidates(view: View, copies: readonly DataCopy[]): DataCopy[][] {
  return dumpingServices(view).flatMap(({ service }) => {
    const used = copies.filter(({ users }) => users.some((user) => user.service.id === service.id));
    return [...Map.groupBy(used, ({ nodeId }) => nodeId).values()].map((own) => filledByDump(service, own));
  });
}

/**
 * The copies that the service's dump may be made from: those with a known database, or else all that the service writes to. If the user has
 * excluded exactly the named volumes from backups, only those are returned, because many images declare an anonymous volume for a cache.
 */
function filledByDump({ spec }: Service, own: readonly DataCopy[]): DataCopy[] {
  const known = own.filter(({ isDatabase }) => isDatabase || own.length === 1);
  if (known.length > 0) return known;
  const readOnly = spec.task.container.mounts.filter((mount) => mount.readOnly).map(({ source }) => source);
  const written = own.filter((copy) => !readOnly.includes(copy.source) && (copy.skipped === '' || copy.isExcluded));
  const isNamed = ({ users }: DataCopy): boolean => users.every(({ anonymous }) => anonymous === undefined);
  const named = written.filter(isNamed);
  return named.length > 0 && written.every((copy) => isNamed(copy) === copy.isExcluded) ? named : written;
}

function projectPathsOf({ source, users }: DataCopy): string[] {
  const mounts = users.flatMap(({ service }) => service.spec.task.container.mounts).filter(({ project }) => project);
  const inner = mounts.map((mount) => mount.source).filter((path) => isWithin(path, source));
  return isBindSource(source) && mounts.length > 0 ? [...new Set([source, ...inner])] : [];
}

function sourceOf({ source, slot, users: [user] }: DataCopy): BackupSource {
  const unknown = { isFile: false, isAnonymous: false, labels: {}, options: {}, createdAt: '' };
  return {
    source,
    ...(slot !== undefined && { slot }),
    ...(user?.anonymous && { anonymous: user.anonymous }),
    ...unknown,
  };
}

function ownersOf(services: readonly Service[]): Pick<BackupItem, 'services' | 'stacks'> {
  return {
    services: services.map(({ spec }) => spec.name),
    stacks: [...new Set(services.flatMap(({ spec }) => stackOf(spec) ?? []))],
  };
}

/** The previous snapshot of each item, keyed by node ID and item name. See `CaptureRequest.parentId`. */
function parentsOf(view: View): Map<string, string> {
  const items = newestFirst(view.list('BACKUP_RUN').filter(isRestorable)).flatMap((run) => run.items);
  const usable = items.filter((item) => isSaved(item) && item.method === 'unchanged').toReversed();
  return new Map(usable.map(({ nodeId, name, snapshotId }) => [`${nodeId} ${name}`, snapshotId]));
}

/** Appends the node ID to item names that occur more than once, which happens if two nodes have the same hostname. */
function withUniqueNames(requests: readonly CaptureRequest[]): CaptureRequest[] {
  const byName = Map.groupBy(requests, ({ item }) => item.name);
  return requests.map(({ item, ...rest }) => ({
    ...rest,
    item: byName.get(item.name)?.length === 1 ? item : { ...item, name: `${item.name}.${item.nodeId}` },
  }));
}

/** The built images and project files that the services, or a rollback of them, need. With `stack`, only that stack's services count. */
export function neededContent(view: View, stack?: string): string[] {
  return [...new Set(retainedContainers(view, stack).flatMap(contentOf))];
}

export interface Holder {
  readonly nodeId: string;
  readonly hostname: string;
  readonly digests: readonly string[];
}

/** Plans the backup of images and project files. Each digest is read from one node, and as few nodes as possible are used. */
export function planContent(
  view: View,
  digests: readonly string[],
  holders: readonly Holder[],
  stack?: string,
): BackupItem[] {
  const left = new Set(digests);
  const kind = 'BACKUP_CONTENT';
  const items = holders
    .toSorted((a, b) => b.digests.length - a.digests.length || a.nodeId.localeCompare(b.nodeId))
    .map((holder) => ({ ...holder, digests: holder.digests.filter((digest) => left.delete(digest)) }))
    .filter((holder) => holder.digests.length > 0)
    .map((holder, at) => backupItem({ ...holder, kind, name: `images and files${at === 0 ? '' : ` #${at + 1}`}` }));
  if (left.size === 0) return items;
  const users = (stack === undefined ? view.list('SERVICE') : view.lookup('SERVICE', 'stack', stack)).filter(
    ({ spec, removing }) => !removing && contentOf(spec.task.container).some((digest) => left.has(digest)),
  );
  const outcome =
    users.length > 0
      ? {
          error: `no reachable node has the image or project files of ${users.map(({ spec }) => spec.name).join(', ')}`,
        }
      : { skipped: 'no reachable node has them, and only a rollback needs them' };
  return [...items, backupItem({ kind, name: 'missing images and files', digests: [...left], ...outcome })];
}
