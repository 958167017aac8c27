export { changesFor, DeploymentUpdate, expectationOf } from './apply.ts';
export { stopped } from './handover.ts';
export { lifecycleSteps } from './lifecycle.ts';
export { startDeployer } from './loop.ts';
export { statusOf } from './progress.ts';
export { changesOfStep, deployChanges, deploySteps } from './steps.ts';
export { namesIn } from './stored-stack.ts';
export type { RecordOptions, StackWriter } from './writer.ts';
