import type { Container } from '../runtime/index.ts';

/**
 * Where a container is in its task's life. It is `starting` until its `post_start` hooks have finished. While it is `restarting` or `held`,
 * it is stopped or stopping, and the task goes on.
 */
export type ContainerPhase = 'starting' | 'running' | 'restarting' | 'held' | 'ended';

export function isLive({ status }: Pick<Container, 'status'>): boolean {
  return status === 'running' || status === 'paused';
}
