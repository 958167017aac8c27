export {
  checkpointsSince,
  copiesOfCheckpoint,
  copyOfItem,
  revisionThatLeft,
  wasCarriedOver,
} from './checkpoint-items.ts';
export {
  checkpointsIn,
  checkpointsOf,
  locationOf,
  stacksWithCheckpoints,
  storedCheckpointsIn,
  withoutLocations,
} from './checkpoint-table.ts';
export { describeCause, describeOperation, keptOn } from './lookup.ts';
export { operationIdOf, operationOf, operationOfDeployment } from './operations.ts';
export { describeCopy, explainAbsence, explainLoss, holderOf, listsCheckpoint, strandingWarning } from './presence.ts';
export { sweepJobsOf } from './sweep.ts';
export { checkpointLifeMs, forget, isOn, keep, recordOn, recordsAt, recordsOf, type Kept } from './table.ts';
