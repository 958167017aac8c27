/** Finds the specs that a request would store, and lists the settings in them that the credential's scope does not allow. */
import type { Change } from '../../../proto/gen/tallship/v1/Change.ts';
import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Service } from '../../../proto/model/index.ts';
import { planStack } from '../../../proto/model/stacks/stack-plan.ts';
import { stackOf, withNames, withoutRegistryAuth } from '../../../proto/model/stacks/stack.ts';
import { adaptedStack, namesIn } from '../../deployments/index.ts';
import type { View } from '../../store/index.ts';
import { followProjectData } from '../../volumes/index.ts';
import { baseName, type Data, type DataKind } from '../secrets/secret-versions.ts';
import { withRelocatedLabels } from '../objects/labels.ts';
import { parseChange, type ObjectChange } from '../objects/object-change.ts';
import { owns } from './name-refusals.ts';
import type { Refusal } from './refusal.ts';
import { dataRefusals, networkRefusals, serviceRefusals, taskRefusals } from './spec-refusals.ts';

/**
 * Lists the parts of a change that are outside the scope. Unless the change creates its object, the caller must pass the ID of an object in
 * the scope.
 */
export function changeRefusals(view: View, scope: CredentialScope, written: Change): Refusal[] {
  const change = parseChange(withRelocatedLabels(view, written));
  const { kind, action, object } = change;
  if (action === 'DELETE') return [];
  const id = action === 'CREATE' ? '' : object.id;
  if (kind === 'SERVICE') {
    const stored = view.get(kind, id);
    const previous = stored?.previousSpec && followProjectData(view, stored.previousSpec, stored.spec);
    const spec = action === 'ROLLBACK' ? previous : object.spec;
    return spec === undefined ? [] : about(kind, spec, serviceRefusals(view, scope, spec, stored));
  }
  if (kind === 'NETWORK')
    return about(kind, object.spec, networkRefusals(view, scope, object.spec, view.get(kind, id)?.spec));
  if (kind === 'SECRET' || kind === 'CONFIG') return dataChangeRefusals(view, scope, change, view.get(kind, id));
  return [{ problem: `a ${kind.toLowerCase()} belongs to no stack` }];
}

function dataChangeRefusals(
  view: View,
  scope: CredentialScope,
  { kind, action, object }: ObjectChange<DataKind>,
  stored: Data | undefined,
): Refusal[] {
  if (stored !== undefined && action !== 'UPDATE') return replacementRefusals(view, scope, kind, stored);
  const refusals = about(kind, object.spec, dataRefusals(view, scope, kind, object.spec));
  // Treat a creation under an existing name as a replacement, because one request can remove an object and create another with the same
  // name.
  const namesake = action === 'CREATE' && refusals.length === 0 ? view.byName(kind, object.spec.name) : undefined;
  return namesake !== undefined && owns({ view, scope }, namesake)
    ? replacementRefusals(view, scope, kind, namesake)
    : refusals;
}

/**
 * Checks the right to replace the content of a secret or config. New content changes the tasks of every service that uses any version, so
 * all those services are checked.
 */
export function replacementRefusals(view: View, scope: CredentialScope, kind: DataKind, stored: Data): Refusal[] {
  const versions = view.list(kind).filter((one) => baseName(one) === baseName(stored));
  const users = [
    ...versions.flatMap(({ id }) => view.servicesUsing(id)),
    ...(kind === 'SECRET' ? view.servicesWithPassword(stored.spec.name) : []),
  ];
  if (![...versions, ...users].every((one) => owns({ view, scope }, one)))
    return about(kind, stored.spec, [{ problem: 'it is also used outside the stack' }]);
  return users.flatMap(({ spec }) => about('SERVICE', spec, taskRefusals(view, scope, spec)));
}

export function deployRefusals(view: View, scope: CredentialScope, stack: string, written: DesiredStack): Refusal[] {
  const { services, networks, secrets, configs } = adaptedStack(view, stack, written);
  const storedNetwork = (name: string): DesiredStack['networks'][number] | undefined => {
    const spec = view.byName('NETWORK', name)?.spec;
    return spec !== undefined && stackOf(spec) === stack ? spec : undefined;
  };
  return [
    ...deployedServiceRefusals(view, scope, services),
    ...networks.flatMap((spec) => about('NETWORK', spec, networkRefusals(view, scope, spec, storedNetwork(spec.name)))),
    ...secrets.flatMap((spec) => about('SECRET', spec, dataRefusals(view, scope, 'SECRET', spec))),
    ...configs.flatMap((spec) => about('CONFIG', spec, dataRefusals(view, scope, 'CONFIG', spec))),
  ];
}

/**
 * Checks the service specs as a deploy would store them, because a deploy keeps some fields of a stored service, such as the digest of its
 * image.
 */
export function deployedServiceRefusals(view: View, scope: CredentialScope, specs: readonly ServiceSpec[]): Refusal[] {
  const others = { networks: [], secrets: [], configs: [] };
  return specs.flatMap((spec) => {
    const stored = ownService(view, scope, spec.name);
    const before = stored ? [{ ...stored, spec: withoutRegistryAuth(withNames(stored.spec, namesIn(view))) }] : [];
    const [step] = planStack({ ...others, services: [spec] }, { ...others, services: before }).services;
    return step && 'spec' in step ? about('SERVICE', spec, serviceRefusals(view, scope, step.spec, stored)) : [];
  });
}

export function revisionRefusals(view: View, scope: CredentialScope, revision: Revision): Refusal[] {
  const services = revision.services.flatMap((recorded) => {
    const stored = ownService(view, scope, recorded.name);
    const spec = followProjectData(view, recorded, stored?.spec);
    return about('SERVICE', spec, serviceRefusals(view, scope, spec, stored));
  });
  const networks = revision.networks
    .filter(({ name }) => view.byName('NETWORK', name) === undefined)
    .flatMap((spec) => about('NETWORK', spec, networkRefusals(view, scope, spec)));
  return about('revision', { name: String(revision.summary.revision) }, [...services, ...networks]);
}

function ownService(view: View, scope: CredentialScope, name: string): Service | undefined {
  const service = view.byName('SERVICE', name);
  return service && owns({ view, scope }, service) ? service : undefined;
}

function about(kind: string, { name }: { readonly name: string }, refusals: readonly Refusal[]): Refusal[] {
  return refusals.map((refusal) => ({ ...refusal, problem: `${kind.toLowerCase()} ${name}: ${refusal.problem}` }));
}
