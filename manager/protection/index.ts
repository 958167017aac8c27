export { listData } from './data-status.ts';
export { listShortfalls, shortfallsOfLeaving } from './shortfalls.ts';
