import type { ObjectOfKind } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/index.ts';
import type { Transaction } from '../store/index.ts';
import type { Named } from './references.ts';

/** Throws with the names of the services that use the object, unless the same transaction removes them. */
export function refuseUsed<K extends Named>(tx: Transaction, kind: K, object: ObjectOfKind[K]): void {
  const users = tx.view.servicesUsing(object.id).flatMap(({ id }) => {
    const service = tx.get('SERVICE', id);
    return service === undefined || service.removing || !uses(service, object.id) ? [] : [service.spec.name];
  });
  if (users.length === 0) return;
  const what = `${kind.toLowerCase()} ${object.spec.name}`;
  throw new AppError(
    'failedPrecondition',
    `${what} is used by ${users.join(', ')}; remove or update these services first`,
  );
}

function uses({ spec: { task } }: ObjectOfKind['SERVICE'], id: string): boolean {
  const { secrets, configs } = task.container;
  return (
    task.networks.some((attachment) => attachment.network === id) ||
    [...secrets, ...configs].some((file) => file.source === id)
  );
}
