/** Tells the nodes to save the items of a backup run. */
import { mapLimited } from '../../proto/base/map-limited.ts';
import type { CaptureRequest } from '../../proto/model/backups/backup-steps.ts';
import { backupItem, dumpFor, isSaved, type BackupItem, type BackupRun } from '../../proto/model/backups/backups.ts';
import { toAppError } from '../../proto/rpc/error.ts';
import type { Store } from '../store/index.ts';
import { currentNodes } from '../volumes/inventory/node-inventory.ts';
import { neededContent, planContent, planData, stateItemName, type Holder } from './plan.ts';
import { nodesAtOnce, type RepositoryClient } from './repository.ts';
import { repairRepository } from './verify.ts';

/** Saves all items of a run, and returns the outcome of each. A node or an item that fails does not stop the others. */
export async function saveItems(
  store: Store,
  client: RepositoryClient,
  { id: runId, stack }: BackupRun,
): Promise<BackupItem[]> {
  const failures = new Map<string, string>();
  const save = async (nodeId: string, requests: readonly CaptureRequest[]): Promise<readonly BackupItem[]> => {
    const fail = (error: string): BackupItem[] => requests.map(({ item }) => ({ ...item, error }));
    const known = failures.get(nodeId);
    if (known !== undefined) return fail(known);
    return client.on(nodeId, { action: 'save', runId, requests }).then(
      ({ items = [] }) =>
        requests.map(({ item }) =>
          withOutcome(
            item,
            items.find(({ name }) => name === item.name),
          ),
        ),
      (error: unknown) => fail(toAppError(error).message),
    );
  };
  // Prepare all nodes before any upload starts, because preparing removes stale repository locks.
  const prepare = (digests: readonly string[]): Promise<Holder[]> =>
    mapLimited(currentNodes(store.view()), nodesAtOnce, async ({ id: nodeId, description: { hostname } }) => {
      const reply = await client
        .on(nodeId, { action: 'prepare', digests })
        .catch((error: unknown) => void failures.set(nodeId, toAppError(error).message));
      return { nodeId, hostname, digests: reply?.digests ?? [] };
    });
  const before = neededContent(store.view(), stack);
  let holders = await prepare(before);
  if (failures.size < holders.length) await repairRepository(store, client);
  const state = await saveState(store, failures, save);
  // Look for needed images and files again, because a concurrent deploy may have added some that the saved state refers to.
  const digests = [...new Set([...before, ...neededContent(store.view(), stack)])];
  if (digests.length > before.length) holders = await prepare(digests);
  const content = planContent(store.view(), digests, holders, stack).map((item) => ({ item, freezeTimeoutMs: 0 }));
  const requests = [...planData(store.view(), stack), ...content];
  const isOpen = ({ item }: CaptureRequest): boolean => item.error === '' && item.skipped === '';
  const items = requests.filter((request) => !isOpen(request)).map(({ item }) => item);
  // Save on one node at a time, because an old restic stalls for a minute if another process removes its lock while restic is reading the
  // locks.
  for (const [nodeId, own] of Map.groupBy(requests.filter(isOpen), ({ item }) => item.nodeId))
    items.push(...(await save(nodeId, own)));
  return [state, ...items.map((item) => withAdvice(item, items)).toSorted((a, b) => a.name.localeCompare(b.name))];
}

/**
 * If an item's files failed but its dump was saved, adds advice on excluding the files. The files of a large, busy database may fail in
 * every run.
 */
function withAdvice(item: BackupItem, items: readonly BackupItem[]): BackupItem {
  const dump = item.error === '' ? undefined : dumpFor(item, items);
  if (dump === undefined) return item;
  const [data] = item.sources;
  const label = `tallship.backup.exclude=${data?.anonymous?.target ?? data?.source} on ${item.services.join(' and ')}`;
  return { ...item, error: `${item.error}; the ${dump.name} is saved, and if that is enough, set the label ${label}` };
}

/**
 * Merges a node's report into the planned item. Only the outcome is taken from the node, never the item's identity, because the manifest
 * tells a restore where to write and what to run.
 */
function withOutcome(planned: BackupItem, reported: BackupItem | undefined): BackupItem {
  if (reported === undefined) return { ...planned, error: 'the node did not report on it' };
  const { snapshotId, error, skipped, capturedAtMs, bytes, addedBytes, method, frozenMs } = reported;
  const sources = planned.sources.map((copy, at) => {
    const { slot: _slot, ...found } = reported.sources[at] ?? copy;
    return { ...copy, ...found, source: copy.source };
  });
  return { ...planned, snapshotId, error, skipped, capturedAtMs, bytes, addedBytes, method, frozenMs, sources };
}

/**
 * Saves the cluster state, which only managers have. The managers are tried in turn, and those that already failed in this run are tried
 * last.
 */
async function saveState(
  store: Store,
  failures: ReadonlyMap<string, string>,
  save: (nodeId: string, requests: readonly CaptureRequest[]) => Promise<readonly BackupItem[]>,
): Promise<BackupItem> {
  const base = backupItem({ kind: 'BACKUP_STATE', name: stateItemName });
  const managers = currentNodes(store.view()).filter(({ manager }) => manager !== undefined);
  const failed: BackupItem[] = [];
  for (const { id, description } of managers.toSorted((a, b) => +failures.has(a.id) - +failures.has(b.id))) {
    const request = { item: { ...base, nodeId: id, hostname: description.hostname }, freezeTimeoutMs: 0 };
    const [item = base] = await save(id, [request]);
    if (isSaved(item)) return item;
    failed.push(item);
  }
  return failed[0] ?? { ...base, error: 'no node is a manager' };
}
