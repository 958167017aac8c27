import type { ContainerSpec } from '../../proto/gen/tallship/v1/ContainerSpec.ts';
import { stackOf } from '../../proto/model/stacks/stack.ts';
import type { View } from './view.ts';

/**
 * Returns the container specs of all services, and of every spec that a deployment or a rollback may still write. The content that they
 * refer to must not be garbage collected. With `stack`, only that stack's specs are returned.
 */
export function retainedContainers(view: View, stack?: string): ContainerSpec[] {
  const specs = [
    ...view.list('SERVICE').flatMap(({ spec, previousSpec }) => [spec, previousSpec ?? spec]),
    ...view.list('REVISION').flatMap(({ services }) => services),
    ...view.lookup('DEPLOYMENT', 'running').flatMap(({ steps }) => steps.flatMap(({ services }) => services)),
  ];
  return specs.filter((spec) => stack === undefined || stackOf(spec) === stack).map(({ task }) => task.container);
}
