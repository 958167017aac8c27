import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { problemsOfService, type Network } from '../../../proto/model/index.ts';
import { hasBandwidthLimit, problemsOfLimitedNetwork } from '../../../proto/model/network/bandwidth.ts';
import { problemsOfSecretVariables } from '../../../proto/model/stacks/secret-variables.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';
import { dataPathPortProblems } from '../network/data-path-port.ts';
import { refuse } from '../objects/object-change.ts';
import type { References } from '../objects/references.ts';
import { addedProblems } from './stored-mistakes.ts';

/** The network drivers on which a container's ports cannot be published on the host. */
const unpublishable = ['macvlan', 'host', 'none'];

/**
 * Validates a spec, and converts it to its stored form, in which networks, secrets and configs are referenced by ID. Throws `invalid` for
 * the mistakes that the spec adds to `stored`.
 */
export function admitSpec(view: View, spec: ServiceSpec, references: References, stored?: ServiceSpec): ServiceSpec {
  const user = `service ${spec.name}`;
  const added = (problemsOf: (one: ServiceSpec) => string[]): string[] => addedProblems(problemsOf, spec, stored);
  const networksOf = ({ task }: ServiceSpec): Network[] =>
    task.networks.map(({ network }) => references.resolve('NETWORK', network, user));
  refuse(added((one) => dataPathPortProblems(view, one)));
  refuse([...added(problemsOfService), ...missingReferences(spec, references, user)]);
  refuse(added((one) => problemsOfNetworks(one, networksOf(one))));
  refuse(
    added(({ task }) =>
      problemsOfSecretVariables(task.container, (source) => references.resolve('SECRET', source, user).spec),
    ),
  );
  const found = networksOf(spec);
  const networks = spec.task.networks.map((change, at) => ({ ...change, network: found[at]?.id ?? change.network }));
  const { container } = spec.task;
  const secrets = container.secrets.map((file) => ({
    ...file,
    source: references.resolve('SECRET', file.source, user).id,
  }));
  const configs = container.configs.map((file) => ({
    ...file,
    source: references.resolve('CONFIG', file.source, user).id,
  }));
  return { ...spec, task: { ...spec.task, networks, container: { ...container, secrets, configs } } };
}

function missingReferences({ task }: ServiceSpec, references: References, user: string): string[] {
  const wanted = [
    ...task.networks.map(({ network }) => ['NETWORK', network] as const),
    ...task.container.secrets.map(({ source }) => ['SECRET', source] as const),
    ...task.container.configs.map(({ source }) => ['CONFIG', source] as const),
  ];
  return wanted.flatMap(([kind, reference]) => {
    try {
      references.resolve(kind, reference, user);
      return [];
    } catch (error) {
      if (error instanceof AppError && error.code === 'invalid') return [error.message];
      throw error;
    }
  });
}

function problemsOfNetworks(spec: ServiceSpec, networks: readonly Network[]): string[] {
  const problems: string[] = [];
  const alone = networks.find(({ spec: { driver } }) => driver === 'host' || driver === 'none');
  if (alone !== undefined && networks.length > 1) {
    problems.push(`service ${spec.name} cannot join network ${alone.spec.name} together with other networks`);
  }
  const isReachable = networks.length === 0 || networks.some(({ spec: { driver } }) => !unpublishable.includes(driver));
  if (!isReachable && spec.ports.length > 0) {
    const names = networks.map((network) => `${network.spec.name} (${network.spec.driver})`).join(', ');
    const advice = alone === undefined ? 'add an overlay network' : 'remove the ports';
    problems.push(`service ${spec.name} publishes ports, which network ${names} does not support; ${advice}`);
  }
  if (hasBandwidthLimit(spec.task.limits)) {
    const unlimitable = networks.flatMap((network) => problemsOfLimitedNetwork(network.spec));
    problems.push(...unlimitable.map((problem) => `service ${spec.name}: ${problem}`));
  }
  if (new Set(networks.map((network) => network.id)).size < networks.length) {
    problems.push(`service ${spec.name} lists the same network twice`);
  }
  return problems;
}
