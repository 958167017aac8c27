import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { PortIndex } from '../../../proto/model/network/port-index.ts';
import { fixedPorts, formatPorts } from '../../../proto/model/network/port-range.ts';
import { heldMeshPorts } from '../../../proto/model/network/held-ports.ts';
import type { Transaction } from '../../store/index.ts';

/**
 * Returns why a service cannot roll back to an earlier spec: another service has taken one of its ports, or an object that it refers to was
 * removed. Without this check, the store would reject the spec, and the rest of the transaction, on every attempt.
 */
export function findRollbackConflict(
  tx: Transaction,
  serviceId: string,
  { ports, task }: ServiceSpec,
): string | undefined {
  const { secrets, configs } = task.container;
  const references = [
    ...task.networks.map(({ network }) => ['NETWORK', network] as const),
    ...secrets.map(({ source }) => ['SECRET', source] as const),
    ...configs.map(({ source }) => ['CONFIG', source] as const),
  ];
  for (const [kind, id] of references) {
    const object = tx.get(kind, id);
    if (object === undefined || ('removing' in object && object.removing))
      return `its ${kind.toLowerCase()} ${object?.spec.name ?? id} was removed`;
  }
  const wanted = fixedPorts(ports).filter(({ mode }) => mode === 'INGRESS');
  if (wanted.length === 0) return undefined;
  const index = new PortIndex(wanted);
  for (const { id } of tx.view.list('SERVICE')) {
    const other = id === serviceId ? undefined : tx.get('SERVICE', id);
    const [taken] = other === undefined ? [] : index.inside(heldMeshPorts(other));
    if (taken === undefined) continue;
    const port = `${formatPorts(taken, 'publishedPort')}/${taken.protocol.toLowerCase()}`;
    return `port ${port} is now published by service ${other?.spec.name}`;
  }
  return undefined;
}
