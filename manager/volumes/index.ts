export { adoptCopy, forgetCopy, listCopies } from './copies.ts';
export { claimsFormerId, hasAnonymousVolumes } from './inventory.ts';
export { beginMove } from './move/begin.ts';
export { startMover } from './move/mover.ts';
export { applyMoveRequest, moveStatusOf } from './move/request.ts';
export { reasonsToStay } from './placement.ts';
export { DataPreview } from './preview.ts';
export { trackVolumes } from './tracker.ts';
export { announceServices } from './upcoming.ts';
