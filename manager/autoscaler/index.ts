export { startAutoscaler } from './loop.ts';
