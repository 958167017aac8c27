import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import type { TaskSpec } from '../../gen/tallship/v1/TaskSpec.ts';
import type { UpdatePolicy } from '../../gen/tallship/v1/UpdatePolicy.ts';
import { hasBandwidthLimit, problemsOfBandwidth } from '../network/bandwidth.ts';
import { parseConstraint } from './constraint.ts';
import { parseAddress } from '../network/cidr.ts';
import { problemsOfInterfaceNames } from '../network/interface-name.ts';
import { problemsOfGenericResources } from './generic-resources.ts';
import { label } from '../labels/table.ts';
import { problemsOfOutagePolicy } from '../cluster/outage.ts';
import { isGlobal } from './service-mode.ts';
import { optionsOf } from './service-options.ts';
import { problemsOfContainer } from '../containers/validate-container.ts';
import { problemsOfLabels, problemsOfName, repeated } from '../validate-name.ts';
import { problemsOfPorts } from '../network/validate-ports.ts';

/** The smallest memory limit, as in Docker. The kernel needs some memory to start any process. */
const memoryBytesMin = 6 * 1024 * 1024;
/** The largest replica count. Every manager keeps all tasks in memory, so a mistyped count could otherwise crash all managers. */
const replicasMax = 20_000;

/** Everything that is wrong with a service's spec by itself, as sentences; empty when it is good. */
export function problemsOfService(spec: ServiceSpec): string[] {
  return [
    ...problemsOfName('service', spec.name),
    ...problemsOfLabels(spec.labels),
    ...problemsOfContainer(spec.task.container),
    ...problemsOfPorts(spec),
    ...(spec.replicas > replicasMax ? [`${spec.replicas} replicas exceed the limit of ${replicasMax}`] : []),
    ...problemsOfResources(spec.task),
    ...problemsOfGenericResources(spec.task),
    ...problemsOfPlacement(spec),
    ...repeated(spec.task.networks.map((attachment) => attachment.network)).map(
      (name) => `network ${name} is listed twice`,
    ),
    ...problemsOfAddresses(spec),
    ...problemsOfInterfaceNames(spec.task.networks),
    ...problemsOfSharing(spec),
    ...problemsOfOutagePolicy(spec),
    ...problemsOfMember(spec),
    ...problemsOfPolicy('update', spec.update),
    ...(spec.rollback === undefined ? [] : problemsOfPolicy('rollback', spec.rollback)),
  ];
}

function problemsOfMember(spec: ServiceSpec): string[] {
  if (optionsOf({ spec }).memberOf === undefined) return [];
  const subject = `label ${label.memberOf.key}`;
  if (spec.mode !== 'REPLICATED') return [`${subject} needs a replicated service, not a global service or a job`];
  return [label.canary, label.autoscale]
    .filter(({ key }) => key in spec.labels)
    .map(({ key }) => `${subject} cannot be combined with ${key}, which adds and removes members`);
}

function problemsOfSharing({ name, ports, task: { container, networks } }: ServiceSpec): string[] {
  const { networkMode, pidMode, ipcMode, volumesFrom } = container;
  const problems = volumesFrom
    .filter((entry) => !/^[^:]+(:r[ow])?$/.test(entry))
    .map((entry) => `invalid volumes_from "${entry}"; use <service>, <service>:ro or <service>:rw`);
  if (!/^(|none|service:.+)$/.test(networkMode)) {
    problems.push(`invalid network mode "${networkMode}"; use none or service:<name>`);
  } else if (networkMode !== '' && networks.length + ports.length > 0) {
    problems.push(`network mode ${networkMode} cannot be combined with networks or published ports`);
  }
  const shared = [networkMode, pidMode, ipcMode, ...volumesFrom.map((entry) => `service:${entry.split(':')[0]}`)];
  if (shared.includes(`service:${name}`))
    problems.push(`service ${name} cannot share namespaces or volumes with itself`);
  return problems;
}

/** Validates a service's fixed IP addresses. Two tasks can never share an address, not even while one replaces the other. */
function problemsOfAddresses({ mode, replicas, update, rollback, task }: ServiceSpec): string[] {
  const fixed = task.networks.flatMap(({ ipv4, ipv6 }) => [ipv4, ipv6]).filter((address) => address !== '');
  const [first] = fixed;
  if (first === undefined) return [];
  const problems = fixed
    .filter((address) => parseAddress(address) === undefined)
    .map((address) => `"${address}" is not an IP address`);
  if (isGlobal(mode) || replicas > 1)
    problems.push(`only a single-replica service can have the fixed address ${first}; others are reached by name`);
  for (const [name, policy] of Object.entries({ update, rollback }))
    if (policy?.order === 'START_FIRST')
      problems.push(`with the fixed address ${first} the old task must stop first; use ${name} order stop-first`);
  return problems;
}

function problemsOfResources({ limits, reservations, container }: TaskSpec): string[] {
  const problems = problemsOfBandwidth(limits, container.networkMode);
  if (hasBandwidthLimit(reservations)) problems.push('bandwidth can be limited, but not reserved');
  if (limits.memoryBytes !== 0 && limits.memoryBytes < memoryBytesMin) {
    problems.push(`the memory limit ${limits.memoryBytes} is below the minimum of ${memoryBytesMin} bytes`);
  }
  if (limits.memoryBytes !== 0 && reservations.memoryBytes > limits.memoryBytes) {
    problems.push(`${reservations.memoryBytes} bytes of memory are reserved, but only ${limits.memoryBytes} allowed`);
  }
  if (limits.nanoCpus !== 0 && reservations.nanoCpus > limits.nanoCpus) {
    problems.push(`${reservations.nanoCpus / 1e9} CPUs are reserved, but only ${limits.nanoCpus / 1e9} allowed`);
  }
  return problems;
}

function problemsOfPlacement({ mode, replicas, maxConcurrent, task: { placement } }: ServiceSpec): string[] {
  const problems = placement.constraints.map(parseConstraint).filter((result) => typeof result === 'string');
  for (const label of placement.spread) {
    if (!/^(node|engine)\.labels\../.test(label)) {
      problems.push(`tasks cannot be spread over "${label}"; use a label such as node.labels.zone`);
    }
  }
  if (isGlobal(mode) && replicas !== 0) problems.push('a global service has one task per node and cannot set replicas');
  if (mode !== 'REPLICATED_JOB' && maxConcurrent !== 0) problems.push('max_concurrent applies only to replicated jobs');
  if (isGlobal(mode) && placement.maxReplicasPerNode !== 0) {
    problems.push('a global service has one task per node and cannot set max_replicas_per_node');
  }
  return problems;
}

function problemsOfPolicy(name: string, { maxFailureRatio, failureAction }: UpdatePolicy): string[] {
  const problems: string[] = [];
  if (!(maxFailureRatio >= 0 && maxFailureRatio <= 1)) {
    problems.push(`${name}: max_failure_ratio ${maxFailureRatio} is not between 0 and 1`);
  }
  if (name === 'rollback' && failureAction === 'FAILURE_ROLLBACK') {
    problems.push('rollback: a failed rollback cannot be rolled back; choose pause or continue');
  }
  return problems;
}
