export type * from './types.ts';
export { LineSplitter } from './format.ts';
export { readLines } from './lines.ts';
export { LiveLog } from './live-log.ts';
export { openLogs } from './open-logs.ts';
export { currentName } from './segments.ts';
export { extraFields } from './sinks/sink.ts';
