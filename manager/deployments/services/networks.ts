/** Plans the steps that create a stack's networks. */
import type { DeploymentStepInput } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { NetworkSpec } from '../../../proto/gen/tallship/v1/NetworkSpec.ts';
import type { WaitConditionInput } from '../../../proto/gen/tallship/v1/WaitCondition.ts';
import { subnetsOverlap, type Network } from '../../../proto/model/index.ts';
import type { StackPlan } from '../../../proto/model/stacks/stack-plan.ts';
import type { View } from '../../store/index.ts';
import { waitSteps } from '../waits/wait-steps.ts';

export function networkSteps(view: View, plan: StackPlan['networks']): DeploymentStepInput[] {
  const created = plan.flatMap((step) => (step.action === 'create' ? [step.spec] : []));
  const networks = plan.flatMap((step) => ('spec' in step ? [step.spec] : []));
  if (networks.length === 0) return [];
  return [...waitSteps(blockingNetworks(view, created)), { action: 'STEP_APPLY', networks }];
}

/** The wait conditions for networks that are being removed, and still occupy the name or a subnet of a new network on the nodes. */
export function blockingNetworks(view: View, created: readonly NetworkSpec[]): WaitConditionInput[] {
  const blocks = (old: Network, { name, subnets }: NetworkSpec): boolean =>
    old.spec.name === name || subnets.some(({ cidr }) => old.subnets.some((other) => subnetsOverlap(cidr, other.cidr)));
  return view
    .list('NETWORK')
    .filter((old) => old.removing && created.some((spec) => blocks(old, spec)))
    .map(({ id, spec }) => ({ id, name: spec.name, until: 'UNTIL_NETWORK_REMOVED' }));
}
