import { createKey } from '../../proto/base/cipher.ts';
import type { KeySettings } from '../../proto/gen/tallship/v1/KeySettings.ts';
import { needsUpgrade } from '../../proto/model/format.ts';
import type { Node } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/index.ts';
import type { Transaction, View } from '../store/index.ts';

const id = 'keys';

export function keySettings(view: Pick<View, 'get'>): KeySettings {
  return view.get('KEY_SETTINGS', id)?.settings ?? { generation: 0, unlockKey: '' };
}

/** In Swarm's format, which scripts search the output for. */
function createUnlockKey(): string {
  return `SWMKEY-1-${createKey().replace(/=+$/, '')}`;
}

function advance(tx: Transaction, unlockKey: string): void {
  tx.put('KEY_SETTINGS', { id, settings: { generation: keySettings(tx).generation + 1, unlockKey } });
}

export function setAutolock(tx: Transaction, isEnabled: boolean): void {
  if (isEnabled !== (keySettings(tx).unlockKey !== '')) advance(tx, isEnabled ? createUnlockKey() : '');
}

/** An earlier version would write the whole state to its disk unencrypted, including the unlock key. */
export function refuseOutdatedManager(view: View, node: Node): void {
  if (keySettings(view).unlockKey === '' || !needsUpgrade(node)) return;
  throw new AppError(
    'failedPrecondition',
    `autolock is on, but ${node.description.hostname} would store the cluster state unencrypted; upgrade it first`,
  );
}

export function rotateKeys(tx: Transaction, withUnlockKey: boolean): void {
  const { unlockKey } = keySettings(tx);
  if (withUnlockKey && unlockKey === '')
    throw new AppError('invalid', 'cannot rotate the unlock key: autolock is not turned on');
  const outdated = tx.view.list('NODE').filter((node) => node.spec.role === 'MANAGER' && needsUpgrade(node));
  if (outdated.length > 0) {
    const hosts = outdated.map(({ description }) => description.hostname).join(', ');
    throw new AppError('failedPrecondition', `not all managers encrypt their state; upgrade ${hosts} first`);
  }
  advance(tx, withUnlockKey ? createUnlockKey() : unlockKey);
}
