/** Updates a preview's record during its removal. */
import { command } from '../../../proto/base/text/command-line.ts';
import { withoutNewerFields } from '../../../proto/gate/marks.ts';
import type { DeploymentStatus } from '../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { Preview } from '../../../proto/gen/tallship/v1/Preview.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { certificateId } from '../../../proto/model/routes/certificates.ts';
import { foreignImagesOf, ownsImage } from '../../../proto/model/rights/image-rights.ts';
import { optionsOf, type Service } from '../../../proto/model/index.ts';
import { previewImageOf } from '../../../proto/model/stacks/preview-names.ts';
import { clusterVersion, type Transaction, type View } from '../../store/index.ts';
import { updateStack } from '../stored/stack.ts';

/**
 * The stack's preview record, or undefined if the cluster was restored since the preview's last deploy. The volumes with that stack's name
 * may then belong to a later stack, so they are removed like those of an ordinary stack.
 */
export function currentPreviewOf(view: View, stack: string): Preview | undefined {
  const preview = view.get('STACK', stack)?.preview;
  return preview?.epoch === view.cluster()?.epoch ? preview : undefined;
}

/**
 * Adds the names and domains of these services to the preview's record, so that the removal finds them even if a later deploy drops the
 * services.
 */
export function withServices(preview: Preview, specs: readonly ServiceSpec[]): Preview {
  const hosts = specs.flatMap((spec) => optionsOf(spec).domain?.routes.map(({ host }) => host) ?? []);
  const services = [...new Set([...preview.services, ...specs.map(({ name }) => name)])];
  return { ...preview, services, hosts: [...new Set([...preview.hosts, ...hosts])] };
}

export function markRemoving(preview: Preview, services: readonly Service[]): Preview {
  const removedServiceIds = [...new Set([...preview.removedServiceIds, ...services.map(({ id }) => id)])];
  const specs = services.map(({ spec }) => spec);
  return withServices({ ...preview, isRemoving: true, removedServiceIds }, specs);
}

/** Says until when the variables of a removed preview stay, and how to delete them now. */
export function keptVariablesWarnings(tx: Transaction, stack: string): string[] {
  const written = tx.get('STACK', stack);
  // Name no time that the store cannot keep yet.
  const record = written && withoutNewerFields('Stack', written, clusterVersion(tx.view));
  if (record?.variablesExpireAtMs === undefined) return [];
  const names = new Set([record, ...record.envFiles].flatMap(({ variables }) => Object.keys(variables)));
  const time = new Date(record.variablesExpireAtMs).toISOString().slice(0, 19);
  const unset = command('stack', 'env', 'unset', '-p', stack, '--', ...names);
  return [`the preview's own variables stay for its next deploy until ${time}Z; to delete them now, run ${unset}`];
}

/** The names under which the preview may have built images, except those that another stack owns or uses. */
export function builtImagesOf(view: View, stack: string): string[] {
  const scope = { stacks: [stack], domains: [], grants: [] };
  const foreign = foreignImagesOf(view.list('SERVICE'), scope);
  const services = view.get('STACK', stack)?.preview?.services ?? [];
  return services.map((name) => previewImageOf(stack, name)).filter((image) => ownsImage(scope, image, foreign));
}

/**
 * Removes the records that remain once a preview's objects and data are gone. The preview's last deployment is kept, because a client may
 * still be watching it. Its variables are kept until they expire, because its next deploy would otherwise get the original's values.
 */
export function forgetPreview(tx: Transaction, { stack, number }: DeploymentStatus): void {
  const { view } = tx;
  const preview = tx.get('STACK', stack)?.preview;
  if (preview === undefined) return;
  for (const host of preview.hosts.filter((one) => view.routedServices(one).length === 0)) {
    const id = certificateId('acme', host);
    if (tx.get('CERTIFICATE', id) !== undefined) tx.remove('CERTIFICATE', id);
    // Keep a certificate issuance that still has DNS TXT records, because the certificate issuer must remove them first.
    if (tx.get('ISSUANCE', host)?.txtRecords.length === 0) tx.remove('ISSUANCE', host);
  }
  for (const { id, status } of view.lookup('DEPLOYMENT', 'stack', stack))
    if (status.number !== number) tx.remove('DEPLOYMENT', id);
  updateStack(tx, stack, () => ({
    externalVolumes: [],
    unfinishedClones: [],
    inputs: undefined,
    preview: undefined,
  }));
}
