export { ImageCollector, type DiskOptions } from './collector.ts';
export { DiskMonitor, taskDirectories } from './monitor.ts';
export { measurePrunable } from './prunable.ts';
export { markTaskVolumes, PruneGuard } from './prune-guard.ts';
export { remoteVolumes, retainedImages, retainedVolumes, type RemoteVolumes } from './retained.ts';
