export { openBuilder } from './builder.ts';
export { applyInstructions } from './dockerfile/changes.ts';
export { hostPlatform } from '../host/index.ts';
export { parsePlatform } from './platform.ts';
export { CommandError } from './steps/run.ts';
export type * from './types.ts';
