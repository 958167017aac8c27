export { planMoves } from './balance.ts';
export { startScheduler } from './loop.ts';
export { tryPlacement } from './try-placement.ts';
