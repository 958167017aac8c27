import type { Service, Task } from '../../proto/model/index.ts';
import { stackOfLabels } from '../../proto/model/services/service-options.ts';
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

/** The services whose namespaces a task shares, and on whose health it depends, as of the last deployment of its stack. */
export function healthyOwnersOf(view: View, { serviceName, labels, options, spec }: Task): string[] {
  const { networkMode, pidMode, ipcMode } = spec.container;
  const modes = [networkMode, pidMode, ipcMode];
  const stack = modes.some((mode) => mode.startsWith('service:')) ? stackOfLabels(labels) : undefined;
  if (stack === undefined) return [];
  const name = options?.oneOffService ?? serviceName;
  const { dependencies = [] } = { ...view.lookup('DEPLOYMENT', 'stack', stack).at(-1) };
  return dependencies.flatMap(({ service, on }) =>
    service === name && on.until === 'UNTIL_HEALTHY' && !on.optional && modes.includes(`service:${on.name}`)
      ? on.name
      : [],
  );
}

/** Whether a task's command or environment has the name of the service, or one of its aliases. */
export function namesService({ container: { env, command, args } }: Task['spec'], { spec }: Service): boolean {
  const words = new Set([...env, ...command, ...args].flatMap((text) => text.split(/[^\w-]+/)));
  return [spec.name, ...spec.task.networks.flatMap(({ aliases }) => aliases)].some((one) => words.has(one));
}
