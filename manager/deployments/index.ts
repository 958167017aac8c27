export { stopped } from './handover.ts';
export { changesOfStep, deployChanges, deploySteps, rollbackSteps } from './steps.ts';
export { namesIn, storedStack } from './stored-stack.ts';
