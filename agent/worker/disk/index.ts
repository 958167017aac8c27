export { ImageCollector, type DiskOptions } from './collector.ts';
export { DiskMonitor } from './monitor.ts';
export { retainedImages } from './retained.ts';
