import type { NetworkSpec } from '../../proto/gen/tallship/v1/NetworkSpec.ts';
import { isEqual, parseCidr, sizeOf } from '../../proto/model/index.ts';
import { withoutVolumeSettings } from '../../proto/model/replication-options.ts';
import { startOrder } from './convert/project.ts';
import { planStack, type StackSpecs, type StoredStack } from '../../proto/model/stack-plan.ts';
import type { Project } from './project.ts';
import { freeRange } from '../values/free-range.ts';

/** A smaller block could run out of addresses, which is worse than the conflict that it prevents. */
const dynamicAddressesMin = 32n;

/** Adjusts `specs.networks` to what exists, since networks cannot be changed. Returns warnings. */
export function adaptNetworks(specs: StackSpecs, stored: StoredStack): string[] {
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

/** Services start in dependency order, so an early one could otherwise be given the fixed address of a later one. */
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

/** Forces new tasks for the `failed` services, and for those that restart with a dependency whose tasks are replaced. */
export function forceRestarts(
  project: Project,
  specs: StackSpecs,
  stored: StoredStack,
  failed: ReadonlySet<string>,
): void {
  const steps = new Map(planStack(specs, stored).services.map((step) => [step.name, step]));
  const tasks = new Map(specs.services.map(({ name, task }) => [name, task]));
  const replaced = new Set<string>();
  for (const {
    spec: { name = '' },
    dependsOn,
  } of startOrder(project.services)?.flat() ?? []) {
    const [step, task] = [steps.get(name), tasks.get(name)];
    if (step === undefined || task === undefined || step.action === 'create') continue;
    const before = withoutVolumeSettings(step.stored.spec.task);
    // These two change without replacing tasks.
    const { restart, placement } = before;
    if (
      step.action === 'update' &&
      !isEqual({ ...withoutVolumeSettings(step.spec.task), restart, placement }, before)
    ) {
      replaced.add(name);
    } else if (failed.has(name) || dependsOn.some((other) => other.restart && replaced.has(other.service))) {
      task.forceUpdate = before.forceUpdate + 1;
      replaced.add(name);
    }
  }
}
