/** Finds what a spec asks for beyond a credential's scope. Every write by a deployer is checked here. */
import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import type { DataSpec } from '../../../proto/gen/tallship/v1/DataSpec.ts';
import type { NetworkSpec } from '../../../proto/gen/tallship/v1/NetworkSpec.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { extendsBridgeLabel } from '../../../proto/model/network/attachable.ts';
import { imageContentOf } from '../../../proto/model/images/content.ts';
import { isEqual, joinedServicesOf, type Service } from '../../../proto/model/index.ts';
import { pickLabels } from '../../../proto/model/labels/check.ts';
import { hasStack, isGranted } from '../../../proto/model/rights/rights.ts';
import { stackOfLabels } from '../../../proto/model/services/service-options.ts';
import { stackLabel, withNames, withoutRegistryAuth } from '../../../proto/model/stacks/stack.ts';
import { isStackName } from '../../../proto/model/rights/validate-scope.ts';
import { fixedPorts, numbersOf } from '../../../proto/model/network/port-range.ts';
import { namesIn } from '../../deployments/index.ts';
import type { View } from '../../store/index.ts';
import { imageRefusals } from './image-refusals.ts';
import { labelRefusals, serviceLabelRefusals } from './label-refusals.ts';
import { mountRefusals } from './mount-refusals.ts';
import { isAvailable, nameRefusals, referenceRefusals } from './name-refusals.ts';
import { attachmentRefusals, sharedNetworkRefusals } from './network-refusals.ts';
import { ownerOfSpec } from './ownership.ts';
import { fieldRefusals, unlessGranted, type Author, type Refusal } from './refusal.ts';

type TaskOwner = Pick<ServiceSpec, 'name' | 'labels' | 'task'>;

/**
 * Lists what a service spec asks for beyond the scope. `stored` is the service that the spec replaces. A deployer may always scale, restart
 * or resubmit it unchanged, whatever privileges an admin gave it.
 */
export function serviceRefusals(view: View, scope: CredentialScope, spec: ServiceSpec, stored?: Service): Refusal[] {
  return inStack(view, scope, stackOfLabels(spec.labels), (author) => {
    if (stored !== undefined && isEqual(essenceOf(view, spec), essenceOf(view, stored.spec))) return [];
    const ports = fixedPorts(spec.ports).flatMap((port) => numbersOf(port, 'publishedPort').map(String));
    return [
      ...(spec.name === stored?.spec.name ? [] : nameRefusals(author, 'SERVICE', spec.name)),
      ...fieldRefusals(scope, 'service', spec),
      ...serviceLabelRefusals(author, spec.labels),
      ...labelRefusals(author, 'labels', spec.task.container.labels),
      ...ports.flatMap((port) => unlessGranted(scope, 'port', port, `ports: ${port} is a port of the host`)),
      ...spec.task.networks.flatMap((attachment) => sharedNetworkRefusals(author, spec, attachment)),
      ...reachOf(author, spec, []),
    ];
  });
}

/** Lists what a process in the task could access beyond the scope. */
export function taskRefusals(view: View, scope: CredentialScope, owner: TaskOwner): Refusal[] {
  return inStack(view, scope, stackOfLabels(owner.labels), (author) => reachOf(author, owner, []));
}

/**
 * Lists what a network spec asks for beyond the scope. For an existing network (`stored`), only the labels are checked, because nothing
 * else can change.
 */
export function networkRefusals(
  view: View,
  scope: CredentialScope,
  spec: NetworkSpec,
  stored?: NetworkSpec,
): Refusal[] {
  return forOwner(view, scope, spec, (author) => {
    const mayExtend = isGranted(scope, 'network', spec.name) && (stored ?? spec).name === spec.name;
    // Refuse to remove `extendsBridgeLabel`, because nothing else shows that the network leads to a bridge on the host.
    const isDisguised = stored?.labels[extendsBridgeLabel] !== undefined && !(extendsBridgeLabel in spec.labels);
    const labels = pickLabels(
      spec.labels,
      (key) => spec.labels[key] !== stored?.labels[key] && !(mayExtend && key === extendsBridgeLabel),
    );
    return [
      ...(stored ? [] : [...nameRefusals(author, 'NETWORK', spec.name), ...fieldRefusals(scope, 'network', spec)]),
      ...labelRefusals(author, 'networks.labels', labels),
      ...(isDisguised && !mayExtend ? [{ problem: `networks.labels: ${extendsBridgeLabel} cannot be removed` }] : []),
    ];
  });
}

export function dataRefusals(view: View, scope: CredentialScope, kind: 'SECRET' | 'CONFIG', spec: DataSpec): Refusal[] {
  return forOwner(view, scope, spec, (author) => [
    ...nameRefusals(author, kind, spec.name),
    ...fieldRefusals(scope, 'data', spec),
    ...labelRefusals(author, kind === 'SECRET' ? 'secrets.labels' : 'configs.labels', spec.labels),
  ]);
}

/**
 * Runs `check` for the stack that owns a network, secret or config. If there is no owner, the error asks for a name prefix. It never
 * suggests the stack label, which would make the next deploy delete the object.
 */
function forOwner(
  view: View,
  scope: CredentialScope,
  spec: NetworkSpec | DataSpec,
  check: (author: Author) => Refusal[],
): Refusal[] {
  const stack = ownerOfSpec(spec);
  if (stack !== undefined) return inStack(view, scope, stack, check);
  return [{ problem: `name: it must start with STACK_, where STACK is one of ${scope.stacks.join(', ')}` }];
}

function inStack(
  view: View,
  scope: CredentialScope,
  stack: string | undefined,
  check: (author: Author) => Refusal[],
): Refusal[] {
  if (stack !== undefined && isStackName(stack) && hasStack(scope, stack)) return check({ view, scope, stack });
  return [{ problem: `labels: ${stackLabel} must name one of the stacks ${scope.stacks.join(', ')}` }];
}

function essenceOf(view: View, spec: ServiceSpec): ServiceSpec {
  const { task, ...rest } = withoutRegistryAuth(withNames(spec, namesIn(view)));
  return { ...rest, replicas: 0, task: { ...task, forceUpdate: 0 } };
}

/**
 * Lists what a service's tasks could access beyond the scope. The check recurses into services whose namespaces or volumes the tasks share.
 * `joiners` are the services that it has already visited, which prevents cycles.
 */
function reachOf(author: Author, owner: TaskOwner, joiners: readonly string[]): Refusal[] {
  const { container, networks } = owner.task;
  const hooks = [...container.preStart, ...container.postStart, ...container.preStop];
  return [
    ...fieldRefusals(author.scope, 'task', owner.task),
    ...imageRefusals(author, container.image, 'image', imageContentOf(container)),
    ...hooks.flatMap(({ image }) => (image === '' ? [] : imageRefusals(author, image, 'pre_start.image'))),
    ...container.mounts.flatMap((mount) => mountRefusals(author, owner, mount)),
    ...container.secrets.flatMap(({ source }) => referenceRefusals(author, 'SECRET', source, 'secrets')),
    ...container.configs.flatMap(({ source }) => referenceRefusals(author, 'CONFIG', source, 'configs')),
    ...networks.flatMap((attachment) => attachmentRefusals(author, attachment)),
    ...joinRefusals(author, owner, joiners),
  ];
}

/** Checks the services whose namespaces or volumes a task shares, because the task can access whatever those services can. */
function joinRefusals(author: Author, { name: own, task }: TaskOwner, joiners: readonly string[]): Refusal[] {
  const { networkMode, pidMode, ipcMode, volumesFrom } = task.container;
  const none = { ...task.container, networkMode: '', pidMode: '', ipcMode: '', volumesFrom: [] };
  const uses = { network_mode: { networkMode }, pid: { pidMode }, ipc: { ipcMode }, volumes_from: { volumesFrom } };
  return Object.entries(uses).flatMap(([key, field]) =>
    joinedServicesOf({ ...none, ...field }).flatMap((name) => {
      if (!isAvailable(author, 'SERVICE', name)) return { problem: `${key}: service ${name} is not part of the stack` };
      const joined = author.view.byName('SERVICE', name);
      if (joined === undefined || name === own || joiners.includes(name)) return [];
      return reachOf(author, joined.spec, [...joiners, own]).map((refusal) => ({
        ...refusal,
        problem: `${key}: service ${name} has ${refusal.problem}`,
      }));
    }),
  );
}
