/** The parts of a deploy that depend on what the stack already runs. The leader applies them, and clients preview them. */
import type { DesiredStack } from '../../gen/tallship/v1/DesiredStack.ts';
import type { NetworkSpec } from '../../gen/tallship/v1/NetworkSpec.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { freeRange } from '../network/free-range.ts';
import { isEqual, parseCidr, scheduleLabel, sizeOf, type Service, type Task } from '../index.ts';
import { hasStoppedByFailure } from '../services/convergence.ts';
import { hasHookRole } from '../services/pre-start.ts';
import { withoutVolumeSettings } from '../data/replication-options.ts';
import { planStack, type StackSpecs, type StoredStack } from './stack-plan.ts';
import { withoutRegistryAuth } from './stack.ts';

/** Whether the orchestrator may stop restarting this service's failed tasks. `adaptStack` needs the tasks of such services. */
export function mayBeGivenUp({ spec }: Service): boolean {
  const { condition, maxAttempts } = spec.task.restart;
  return condition === 'RESTART_NONE' || maxAttempts > 0 || hasHookRole(spec, 'once');
}

/**
 * Adapts the stack that a file describes to what already runs: its networks, and the services that need new tasks. `omitted` lists the
 * file's services that the deploy leaves out.
 */
export function adaptStack(
  written: DesiredStack,
  stored: StoredStack,
  tasks: readonly Task[],
  omitted: readonly ServiceSpec[] = [],
): { readonly desired: DesiredStack; readonly warnings: readonly string[] } {
  const desired = {
    ...written,
    services: written.services.map((spec) => ({ ...spec, task: { ...spec.task } })),
    networks: written.networks.map((spec) => ({ ...spec, subnets: spec.subnets.map((subnet) => ({ ...subnet })) })),
  };
  const warnings = adaptNetworks({ ...desired, services: [...desired.services, ...omitted] }, stored);
  // Like `docker compose up`, a deploy retries what has failed and will not be restarted, such as a migration.
  // A scheduled job is retried by its next run instead.
  const byService = Map.groupBy(tasks, ({ serviceName }) => serviceName);
  const failed = desired.services.filter(
    ({ name, labels }) =>
      !(scheduleLabel in labels) && byService.has(name) && hasStoppedByFailure(byService.get(name) ?? []),
  );
  forceRestarts(desired, stored, new Set(failed.map(({ name }) => name)));
  return { desired, warnings };
}

/**
 * The smallest address range that is set aside for dynamic allocation. A smaller range could run out of addresses, which is worse than a
 * conflict with a fixed address.
 */
const dynamicAddressesMin = 32n;

/** Adjusts `specs.networks` to what exists, since networks cannot be changed. Returns warnings. */
function adaptNetworks(specs: StackSpecs, stored: StoredStack): string[] {
  const existing = new Map(stored.networks.map(({ spec }) => [spec.name, spec]));
  const attachments = Map.groupBy(
    specs.services.flatMap(({ task }) => task.networks),
    ({ network }) => network,
  );
  return specs.networks.flatMap((network) => {
    const before = existing.get(network.name);
    const fixed = (attachments.get(network.name) ?? []).flatMap(({ ipv4, ipv6 }) => [ipv4, ipv6]);
    keepFixedAddressesFree(network, before, fixed);
    if (before?.driver !== 'bridge' || network.driver !== 'overlay') return [];
    network.driver = before.driver;
    network.attachable = before.attachable;
    return [
      `network ${network.name} already exists as a bridge, which connects only tasks on the same node; ` +
        'rename it in the file, or run `tsctl stack rm` and deploy again, to connect all nodes',
    ];
  });
}

/**
 * Limits dynamic allocation in a new network to a range without fixed addresses. Services start in dependency order, so an early service
 * could otherwise be given the fixed address of a later one.
 */
function keepFixedAddressesFree(
  { subnets }: NetworkSpec,
  before: NetworkSpec | undefined,
  fixed: readonly string[],
): void {
  for (const subnet of subnets) {
    if (before !== undefined) {
      subnet.range ||= before.subnets.find(({ cidr }) => cidr === subnet.cidr)?.range ?? '';
      continue;
    }
    const range = freeRange(subnet.cidr, fixed) ?? '';
    const block = parseCidr(range);
    if (block && range !== subnet.cidr && sizeOf(block) >= dynamicAddressesMin) subnet.range ||= range;
  }
}

/**
 * Forces new tasks for the `failed` services, and for those that have `restart: true` in `depends_on` for a service whose tasks are
 * replaced.
 */
function forceRestarts(desired: DesiredStack, stored: StoredStack, failed: ReadonlySet<string>): void {
  const plan = planStack({ ...desired, services: desired.services.map(withoutRegistryAuth) }, stored);
  const steps = new Map(plan.services.map((step) => [step.name, step]));
  const tasks = new Map(desired.services.map(({ name, task }) => [name, task]));
  const dependencies = Map.groupBy(desired.dependencies, ({ service }) => service);
  const replaced = new Set<string>();
  for (const name of desired.groups.flatMap(({ services }) => services)) {
    const [step, task] = [steps.get(name), tasks.get(name)];
    if (step === undefined || task === undefined || step.action === 'create') continue;
    const before = withoutVolumeSettings(step.stored.spec.task);
    // Ignore the restart policy and the placement in the comparison, because they change without replacing tasks.
    const { restart, placement } = before;
    if (
      step.action === 'update' &&
      !isEqual({ ...withoutVolumeSettings(step.spec.task), restart, placement }, before)
    ) {
      replaced.add(name);
    } else if (failed.has(name) || dependencies.get(name)?.some((one) => one.restart && replaced.has(one.on.name))) {
      task.forceUpdate = before.forceUpdate + 1;
      replaced.add(name);
    }
  }
}
