import type { Service, Task } from '../../proto/model/index.ts';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import type { View } from './view.ts';

/** The services that a task's service depends on, directly or through others, as of the last deployment of its stack. */
export function dependenciesOf(view: View, { serviceName, labels }: Pick<Task, 'serviceName' | 'labels'>): string[] {
  const stack = labels[stackLabel];
  if (stack === undefined) return [];
  const last = view.lookup('DEPLOYMENT', 'stack', stack).at(-1);
  const names = new Set([serviceName]);
  for (const name of names)
    for (const { service, on } of last?.dependencies ?? []) if (service === name) names.add(on.name);
  return [...names].slice(1);
}

/** Whether a task's command or environment has the name of the service, or one of its aliases. */
export function namesService({ container: { env, command, args } }: Task['spec'], { spec }: Service): boolean {
  const words = new Set([...env, ...command, ...args].flatMap((text) => text.split(/[^\w-]+/)));
  return [spec.name, ...spec.task.networks.flatMap(({ aliases }) => aliases)].some((one) => words.has(one));
}
