import type { Container } from '../runtime/index.ts';

/**
 * Where a container is in its task's life. It is `starting` until its `post_start` hooks have finished. It is `restarting` while it stops
 * within its task or waits to run again, and `held` once it has stopped and waits for a request to run.
 */
export type ContainerPhase = 'starting' | 'running' | 'restarting' | 'held' | 'ended';

export function isLive({ status }: Pick<Container, 'status'>): boolean {
  return status === 'running' || status === 'paused';
}
