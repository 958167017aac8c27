export { checkpointsOf, checkpointsSince, copiesOfCheckpoint, copyOfItem } from './checkpoint-items.ts';
export { operationIdOf, operationOf, operationOfDeployment } from './operations.ts';
export { describeCopy, explainAbsence, explainLoss, holderOf, isEvicted, listsCheckpoint } from './presence.ts';
export { checkpointLifeMs, forget, keep, recordOn, recordsAt, recordsOf, type Kept } from './table.ts';
