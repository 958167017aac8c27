export { hasAnonymousVolumes } from './data/inventory.ts';
export { planMoves } from './balance.ts';
export { startScheduler, type SchedulerOptions } from './loop.ts';
export { adoptCopy, forgetCopy, listCopies } from './data/copies.ts';
export { DataPreview } from './data/preview.ts';
export { announceServices } from './data/upcoming.ts';
