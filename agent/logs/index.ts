export type * from './types.ts';
export { readLines } from './lines.ts';
export { openLogs } from './open-logs.ts';
export { extraFields } from './sinks/sink.ts';
