export { ImageCollector, type DiskOptions } from './collector.ts';
export { DiskMonitor, taskDirectories } from './monitor.ts';
export { retainedImages } from './retained.ts';
