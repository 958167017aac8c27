/** What the removal of a preview does to its record. */
import type { DeploymentStatus } from '../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { Preview } from '../../proto/gen/tallship/v1/Preview.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import { certificateId } from '../../proto/model/certificates.ts';
import { optionsOf, type Service } from '../../proto/model/index.ts';
import type { Transaction } from '../store/index.ts';
import { updateStack } from './stack.ts';

export function withHosts(preview: Preview, specs: readonly ServiceSpec[]): Preview {
  const hosts = specs.flatMap((spec) => optionsOf(spec).domain?.routes.map(({ host }) => host) ?? []);
  return { ...preview, hosts: [...new Set([...preview.hosts, ...hosts])] };
}

export function markRemoving(preview: Preview, services: readonly Service[]): Preview {
  const removedServiceIds = [...new Set([...preview.removedServiceIds, ...services.map(({ id }) => id)])];
  const specs = services.map(({ spec }) => spec);
  return withHosts({ ...preview, isRemoving: true, removedServiceIds }, specs);
}

/** Removes what remains once a preview's objects and data are gone. Its last deployment stays for the client that follows it. */
export function forgetPreview(tx: Transaction, { stack, number }: DeploymentStatus): void {
  const { view } = tx;
  const preview = tx.get('STACK', stack)?.preview;
  if (preview === undefined) return;
  for (const host of preview.hosts.filter((one) => view.routedServices(one).length === 0)) {
    const id = certificateId('acme', host);
    if (tx.get('CERTIFICATE', id) !== undefined) tx.remove('CERTIFICATE', id);
    // The issuer must first withdraw its TXT records.
    if (tx.get('ISSUANCE', host)?.txtRecords.length === 0) tx.remove('ISSUANCE', host);
  }
  for (const { id, status } of view.lookup('DEPLOYMENT', 'stack', stack))
    if (status.number !== number) tx.remove('DEPLOYMENT', id);
  updateStack(tx, stack, () => ({
    variables: {},
    externalVolumes: [],
    unfinishedClones: [],
    inputs: undefined,
    preview: undefined,
  }));
}
