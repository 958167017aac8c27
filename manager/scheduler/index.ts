export { memberProblems, membersOn } from './members.ts';
export { planMoves } from './balance.ts';
export { startScheduler } from './loop.ts';
export { fitsBeside, fitsElsewhere, roomFor, tryPlacement } from './try-placement.ts';
