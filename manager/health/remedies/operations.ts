/** The remedies for a move or a restore that has failed. */
import { restoreScopeOf } from '../../../proto/model/legacy/restore-scope.ts';
import { suggest } from '../../../proto/model/health/remedy.ts';
import type { VolumeMove } from '../../../proto/gen/tallship/v1/VolumeMove.ts';
import type { View } from '../../store/index.ts';
import { nameOf } from '../check.ts';
import type { Remedies } from './advice.ts';
import { restoreObstacleOf } from './lost-data.ts';
import { unlessAlive } from './nodes.ts';

/** The volume or directory by which a user names a move. Anonymous volumes move with it. */
export function sourceOfMove(view: View, { sources }: Pick<VolumeMove, 'sources'>): string {
  return sources.find((one) => view.get('VOLUME', one)?.anonymous === undefined) ?? sources[0] ?? '';
}

export const operationRemedies: Remedies = {
  'move-failed'({ params: { id, from } }, present) {
    const { view } = present;
    const move = view.get('VOLUME_MOVE', id);
    if (move === undefined) return [];
    const [absentId] = [move.fromId, move.toId].filter((nodeId) => view.get('NODE', nodeId)?.status.state !== 'READY');
    const [target, listNodes] = [view.get('NODE', move.toId), suggest('node ls')];
    if (absentId !== undefined || target === undefined)
      return unlessAlive(absentId ?? '', present, listNodes, () => [{ remedy: listNodes }]);
    const source = sourceOfMove(view, move);
    const copies = view.get('VOLUME', source)?.copies.filter(({ state }) => state !== 'COPY_STALE') ?? [];
    return [{ remedy: suggest('volume move', ...(copies.length > 1 ? ['--from', from] : []), source, nameOf(target)) }];
  },
  'restore-failed'({ params: { id } }, present) {
    const { view } = present;
    const restore = view.get('RESTORE', id);
    if (restore === undefined) return [];
    const { backupId, isSwitched, stoppedServices } = restore.status;
    // After the switch, the restored data may have newer writes, so the command only shows why the services did not start.
    if (isSwitched) {
      const names = stoppedServices.filter((name) => view.byName('SERVICE', name) !== undefined);
      return [
        { remedy: names.length === 0 ? suggest('operation wait', id) : suggest('service ps', '--no-trunc', ...names) },
      ];
    }
    const obstacle = restoreObstacleOf(present);
    if (obstacle?.nodeId !== undefined) return [{ remedy: suggest('node ls') }];
    const { source, stack, name } = restoreScopeOf(restore);
    if (source + stack === '' || view.get('BACKUP_RUN', backupId) === undefined)
      return [{ remedy: suggest('backup ls') }];
    if (obstacle !== undefined) return [{ remedy: suggest('backup ls'), hint: obstacle.reason }];
    // The restore has changed nothing, and the command asks for confirmation.
    const target = [...(name === '' ? [] : ['--as', name]), ...(stack === '' ? [source] : ['--stack', stack])];
    return [{ remedy: suggest('backup restore', '--backup', backupId, ...target) }];
  },
};
