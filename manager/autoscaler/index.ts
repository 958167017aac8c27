export { startAutoscaler } from './loop.ts';
export type { ScaleService } from './assess.ts';
