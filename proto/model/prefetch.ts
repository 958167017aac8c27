import type { Task } from './objects.ts';
import type { StepProtocol } from './steps.ts';

/** Makes a node fetch the images and project files that it would need to run these. */
export interface PrefetchStep {
  readonly containers: readonly Task['spec']['container'][];
}

export const prefetchProtocol: StepProtocol<PrefetchStep, unknown> = { address: 'prefetch.v1' };
