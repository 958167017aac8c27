import { backupConfigId } from '../../proto/model/backups/backups.ts';
import type { Loss } from '../../proto/model/data/recovery-advice.ts';
import type { View } from './view.ts';

/** What the advice for lost data on the node `nodeId` needs to know about the backups, and about the nodes that could take a restore. */
export function backupFactsOf(
  view: View,
  nodeId: string,
): Pick<Loss, 'runs' | 'hasRepository' | 'lostRepositoryHost' | 'nodes'> {
  const hostId = view.get('BACKUP_CONFIG', backupConfigId)?.target?.directory?.nodeId ?? '';
  const host = view.get('NODE', hostId);
  return {
    runs: view.list('BACKUP_RUN'),
    hasRepository: hostId !== '' && hostId === nodeId,
    lostRepositoryHost: host?.status.state === 'DOWN' ? host.description.hostname : undefined,
    ...(view.get('NODE', nodeId)?.status.state !== 'READY' && { nodes: view.list('NODE') }),
  };
}
