import type { ObjectOfKind } from '../../../proto/model/index.ts';
import { passwordsInForce } from '../../../proto/model/routes/routes.ts';
import { inUseError, type Transaction } from '../../store/index.ts';
import type { Named } from './references.ts';

/** Throws with the names of the services that use the object, unless the same transaction removes them. */
export function refuseUsed<K extends Named>(tx: Transaction, kind: K, object: ObjectOfKind[K]): void {
  const password = kind === 'SECRET' ? object.spec.name : '';
  const candidates = new Set([...tx.view.servicesUsing(object.id), ...tx.view.servicesWithPassword(password)]);
  const users = [...candidates].flatMap(({ id }) => {
    const service = tx.get('SERVICE', id);
    if (service === undefined || service.removing) return [];
    return uses(service, object.id) || passwordsInForce(service).includes(password) ? service.spec.name : [];
  });
  if (users.length > 0) throw inUseError(kind, object.spec.name, users);
}

function uses({ spec: { task } }: ObjectOfKind['SERVICE'], id: string): boolean {
  const { secrets, configs } = task.container;
  return (
    task.networks.some((attachment) => attachment.network === id) ||
    [...secrets, ...configs].some((file) => file.source === id)
  );
}
