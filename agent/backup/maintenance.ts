/** Removes backup runs from the repository, checks the runs that remain, and repairs the index. */
import { command } from '../../proto/base/text/command-line.ts';
import type { RepositoryAction } from '../../proto/model/backups/backup-steps.ts';
import { isSaved, type BackupItem, type BackupRun } from '../../proto/model/backups/backups.ts';
import { toAppError } from '../../proto/rpc/error.ts';
import { checkPacks, confirmAltered, packPath } from './altered-packs.ts';
import { listRuns, listSnapshots, type Snapshot } from './repository.ts';
import { missingBlob, MissingBlobError } from './restic-error.ts';
import type { Restic } from './restic.ts';

type Forget = Extract<RepositoryAction, { action: 'forget' }>;

/**
 * How long the snapshots of an unfinished run are kept. A restored cluster has the same ID as its original, so the run may be in progress
 * in the other cluster.
 */
const unfinishedGraceMs = 48 * 3_600_000;
const argumentsMax = 1000;
/** The first finding of `restic check` about the pack files, or else the start of its next phase, which would read every snapshot. */
const packVerdict =
  /(?<damaged>pack \w+: (does not exist|unexpected file size))|(?<unlisted>not referenced in any index|additional files were found)|check snapshots, trees and blobs/;

/**
 * Rebuilds the index if it does not match the pack files, and returns whether they differed. restic uploads no data that
 * the index lists, so without this, every later backup of that data would be impossible to restore.
 */
export async function repairIndex(restic: Restic): Promise<boolean> {
  const { damaged, unlisted } = {
    ...(await restic.runUntil(['check', '--no-lock', '--with-cache'], packVerdict))?.groups,
  };
  if (damaged !== undefined) await restic.run(['rebuild-index']);
  // Adding unlisted files to the index repairs the loss of an index file. A new backup does not depend on that, so after a failure
  // only the lock that restic may have left is removed.
  else if (unlisted !== undefined) await restic.run(['rebuild-index']).catch(() => restic.run(['unlock']));
  return (damaged ?? unlisted) !== undefined;
}

/**
 * Removes runs and unused snapshots from the repository. Manifests are removed first, so that an interruption never leaves a run with a
 * missing item.
 */
export async function forget(restic: Restic, step: Forget & { clusterId: string }, nowMs: number): Promise<void> {
  // Require every snapshot to be readable, because the items of an unreadable manifest would look unused and be removed.
  const snapshots = await listSnapshots(restic, { requireAll: true });
  const finished = new Set(snapshots.filter(({ isManifest }) => isManifest).map(({ runId }) => runId));
  const { latest, runIds, clusterId } = step;
  const used = new Set([latest?.manifestId, ...(latest?.items ?? []).map(({ snapshotId }) => snapshotId)]);
  const isGarbage = ({ id, runId, timeMs, ...snapshot }: Snapshot): boolean =>
    snapshot.clusterId === clusterId &&
    (runId === latest?.id ? !used.has(id) : !finished.has(runId) && nowMs - timeMs > unfinishedGraceMs);
  const doomed = snapshots.filter((snapshot) => runIds.includes(snapshot.runId) || isGarbage(snapshot));
  if (doomed.length === 0 && !step.prune) return;
  await restic.run(['unlock']);
  for (const manifests of [true, false]) {
    const ids = doomed.filter(({ isManifest }) => isManifest === manifests).map(({ id }) => id);
    for (let at = 0; at < ids.length; at += argumentsMax)
      await restic.run(['forget', ...ids.slice(at, at + argumentsMax)]);
  }
  if (step.prune) await restic.run(['prune']);
}

/**
 * Checks the repository and returns the errors, with the manifest IDs of the runs that lack data.
 * Other clusters' runs are checked too, because a restored cluster lists them as its own. It
 * takes no lock, because the leader runs no other step meanwhile. The packs in `knownAltered` are always read, so that a weaker check
 * does not forget them.
 */
export async function verify(
  restic: Restic,
  readPercent: number,
  knownAltered: readonly string[] = [],
): Promise<{ errors: string[]; manifestIds: string[]; alteredPackIds: string[]; unreadableRunIds: string[] }> {
  const errors: string[] = [];
  const note = (error: unknown): [] => (errors.push(toAppError(error).message), []);
  const suspects = [...new Set([...knownAltered, ...(await checkPacks(restic, readPercent, note))])];
  const alteredPackIds = await confirmAltered(restic, suspects).catch((error: unknown) => (note(error), suspects));
  if (errors.length === 0) errors.push(...alteredPackIds.map((id) => `the stored file ${packPath(id)} is altered`));
  const isDamaged = errors.length > 0;
  const snapshots = await listSnapshots(restic).catch(note);
  const ids = new Set(snapshots.map(({ id }) => id));
  const unreadable: Snapshot[] = [];
  const runs = await listRuns(restic, snapshots, (snapshot, error) => {
    if (error instanceof MissingBlobError) unreadable.push(snapshot);
    else note(error);
  });
  const isForged = ({ id, isManifest }: Snapshot): boolean => isManifest && runs.every((run) => run.manifestId !== id);
  for (const { id } of errors.length + unreadable.length === 0 ? snapshots.filter(isForged) : [])
    errors.push(`no manager wrote the manifest in snapshot ${id}; it is ignored`);
  const lacking = await describeDamagedRuns(restic, isDamaged ? runs : []);
  for (const { id, runId } of unreadable) {
    const name = runId.slice(0, 12);
    lacking.set(
      id,
      `backup ${name} has lost its list of contents; run ${command('backup', 'rm', name)} and verify again`,
    );
  }
  const manifestIds = new Set(lacking.keys());
  for (const run of runs) {
    const lost = run.items.filter((item) => isSaved(item) && !ids.has(item.snapshotId));
    errors.push(...lost.map(({ name }) => `the snapshot of ${name} in backup ${run.id} is missing`));
    if (lost.length > 0) manifestIds.add(run.manifestId);
  }
  const unreadableRunIds = unreadable.map(({ runId }) => runId).filter((id) => runs.every((run) => run.id !== id));
  return { errors: [...lacking.values(), ...errors], manifestIds: [...manifestIds], alteredPackIds, unreadableRunIds };
}

/** Names the backups that need data which the index lacks, by manifest ID, because `restic check` names only the IDs of that data. */
async function describeDamagedRuns(restic: Restic, runs: readonly BackupRun[]): Promise<Map<string, string>> {
  const lacksData = (items: readonly BackupItem[]): Promise<boolean> =>
    restic
      .runUntil(['stats', '--no-lock', '--mode', 'raw-data', ...items.map(({ snapshotId }) => snapshotId)], missingBlob)
      .then(
        (match) => match !== undefined,
        () => false,
      );
  const errors = new Map<string, string>();
  for (const run of runs) {
    const [id, saved] = [run.id.slice(0, 12), run.items.filter(isSaved)];
    const names: string[] = [];
    for (const item of (await lacksData(saved)) ? saved : []) if (await lacksData([item])) names.push(item.name);
    if (names.length > 0)
      errors.set(
        run.manifestId,
        `backup ${id} lacks data of ${names.join(', ')}; if a new backup has not repaired it, and you need nothing else from it, run ${command('backup', 'rm', id)} and verify again`,
      );
  }
  return errors;
}
