import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Transaction } from '../store/index.ts';
import { refuse } from './object-change.ts';

/** A service that published the cluster's own VXLAN port would capture all overlay traffic. */
export function refuseDataPathPort(tx: Transaction, { ports }: ServiceSpec): void {
  const port = tx.view.cluster()?.spec.dataPathPort ?? 0;
  if (port !== 0 && ports.some(({ protocol, publishedPort }) => protocol === 'UDP' && publishedPort === port)) {
    refuse([`port ${port}/udp is the cluster's data path port; choose another port`]);
  }
}
