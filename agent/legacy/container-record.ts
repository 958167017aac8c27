import type { Container } from '../runtime/container.ts';

/** Version 0.1.0 recorded no owner. Its tasks' containers have the task's ID in a label, which copies inherit, and also in their name. */
export function withRecordedOwner(container: Container): Container {
  const { config, name } = container;
  if (config.taskId !== undefined) return container;
  const label = config.labels?.['com.docker.swarm.task.id'] ?? '';
  const isTask = name.replace(/\.pre-start$/, '').endsWith(`.${label}`);
  return { ...container, config: { ...config, taskId: isTask ? label : '' } };
}
