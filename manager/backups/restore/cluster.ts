/**
 * The input for importing the settings that a restore of the whole cluster brings back besides services and data. The new cluster keeps its
 * own ID, CA and nodes.
 */
import { command } from '../../../proto/base/text/command-line.ts';
import { backupConfigId, isRestorable, type BackupRun, type Repository } from '../../../proto/model/backups/backups.ts';
import { fieldOfStoredKind, isEqual } from '../../../proto/model/index.ts';
import { hasPool, newClusterPools } from '../../../proto/model/network/address-plan.ts';
import { newRecoveryKey } from '../../../proto/rpc/backups/backup-keys.ts';
import { toAppError } from '../../../proto/rpc/index.ts';
import { previewTransaction, type Transaction, type View } from '../../store/index.ts';
import { changeOf, type Writer } from './create.ts';
import type { SavedState } from './repository.ts';

export interface ClusterImport {
  readonly state: SavedState;
  readonly repository: Repository;
  readonly runs: readonly BackupRun[];
  readonly nodeLabels: ReadonlyMap<string, Readonly<Record<string, string>>>;
  readonly writer: Writer;
}

export interface ClusterChanges {
  /** The changes to apply, each in its own transaction. */
  readonly builds: ((tx: Transaction) => void)[];
  readonly warnings: string[];
}

export function clusterChanges(
  view: View,
  { state, repository, runs, nodeLabels, writer }: ClusterImport,
): ClusterChanges {
  const changes: ClusterChanges = { builds: [], warnings: [] };
  const { builds, warnings } = changes;
  const [saved, own] = [state.list('cluster')[0], view.cluster()];
  if (saved === undefined || own === undefined || saved.id === own.id) return changes;
  for (const [id, labels] of nodeLabels) {
    builds.push((tx) => {
      const spec = tx.get('NODE', id)?.spec;
      if (spec !== undefined) tx.patch('NODE', id, { spec: { ...spec, labels: { ...labels, ...spec.labels } } });
    });
  }
  // Restore the list of stacks that have had deployer credentials, because the project files that those deployers wrote are restored too
  // and must stay untrusted.
  if (saved.delegated !== undefined) {
    const stacks = [...new Set([...(own.delegated?.stacks ?? []), ...saved.delegated.stacks])];
    builds.push((tx) => tx.patch('CLUSTER', own.id, { delegated: { stacks, domains: [], grants: [] } }));
  }
  // Leave out the settings that depend on the hosts' networks, or on keys that only the old cluster had.
  const { addressPools: _a, dataPathPort: _p, meshSubnet: _m, ...portable } = saved.spec;
  const { autolock, forceRotate: _r, dataPathKeyGeneration: _g, ...settings } = portable;
  // Keep the default range of an earlier release, which the data may name, as in pg_hba.conf, unless this cluster's user has chosen one.
  const keepsDefault = !hasPool(saved.spec.addressPools, 4) && isEqual(own.spec.addressPools, newClusterPools());
  const spec = { ...own.spec, ...settings, ...(keepsDefault && { addressPools: [] }) };
  const update = (tx: Transaction): void =>
    void writer.change(tx, [
      changeOf('UPDATE', { cluster: { id: own.id, version: tx.view.cluster()?.version ?? 0, spec } }),
    ]);
  if (view.count('SERVICE') === 0 && !isEqual(spec, own.spec)) {
    try {
      previewTransaction(view, update);
      builds.push(update);
    } catch (error) {
      warnings.push(`the cluster's settings are not restored: ${toAppError(error).message}`);
    }
  }
  // Restore the ingress settings, ACME accounts and certificates. Without them, the services would order certificates again, perhaps from
  // another authority.
  for (const kind of ['INGRESS_SETTINGS', 'ACME_ACCOUNT', 'CERTIFICATE'] as const) {
    const missing = state.list(fieldOfStoredKind[kind]).filter(({ id }) => view.get(kind, id) === undefined);
    for (const object of missing) builds.push((tx) => tx.put(kind, object));
  }
  if (autolock === true && own.spec.autolock !== true)
    warnings.push('autolock was on; turn it on again with `tsctl cluster update --autolock`');
  if (state.list('credential').length > 0) warnings.push('client credentials are not restored; issue new ones');
  // Do not restore notification targets, because the heartbeats of a rehearsal cluster would hide a failure of the original cluster.
  const targets = state.list('notifyTarget').filter(({ id }) => view.get('NOTIFY_TARGET', id) === undefined);
  for (const { spec: target } of targets) {
    const add = command('cluster', 'notify', 'set', '--type', target.type, target.name, 'URL');
    warnings.push(`the ${target.type} notification target ${target.name} is not restored; add it with ${add}`);
  }
  const [config] = state.list('backupConfig');
  const present = view.get('BACKUP_CONFIG', backupConfigId);
  if (config === undefined || (present?.target !== undefined && present.repositoryId !== config.repositoryId))
    return changes;
  const {
    verification: _v,
    fault: _f,
    protection: _t,
    rehearsal: _h,
    lastRehearsal: _l,
    rehearsalCopy: _c,
    ...kept
  } = config;
  if (repository.asOfMs !== undefined) {
    if (present?.target !== undefined) return changes;
    // Take over only the schedules and the retention. The repository is damaged as it is now, and whoever did that may know its key.
    const { target: _target, needsVerification: _n, ...schedules } = kept;
    const unused = { repositoryId: '', paused: '', nextRunAtMs: 0, unlistedRuns: 0 };
    const recoveryKey = present?.recoveryKey ?? newRecoveryKey();
    builds.push((tx) => tx.put('BACKUP_CONFIG', { ...schedules, ...unused, recoveryKey }));
    warnings.push('no backups are made until you give `tsctl backup configure` a new, empty location');
    return changes;
  }
  if (present?.target === undefined) {
    // Restore the backup settings as paused, because the original cluster may still be running and writing to the repository.
    const paused = 'the cluster was restored from a backup';
    builds.push((tx) => tx.put('BACKUP_CONFIG', { ...kept, ...repository, paused }));
    warnings.push('backups stay paused until you run `tsctl backup configure --resume`');
  }
  // Import only the runs that the original cluster made or listed. Other clusters that share the repository may have volumes with the same
  // names.
  const listed = new Set(state.list('backupRun').map(({ id }) => id));
  for (const run of runs.filter(isRestorable))
    if (run.clusterId === saved.id || listed.has(run.id)) builds.push((tx) => tx.put('BACKUP_RUN', run));
  builds.push((tx) => {
    const unlistedRuns = runs.filter(({ id }) => tx.get('BACKUP_RUN', id) === undefined).length;
    tx.patch('BACKUP_CONFIG', backupConfigId, { unlistedRuns });
  });
  return changes;
}
