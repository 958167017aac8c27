/** Consistent captures of data, and restic. Only the first is loaded at startup. */
export { aliasesOf, capture, type CaptureParts } from './capture.ts';
export { sweepStaging } from './staging.ts';
export { writersOf } from './writers.ts';
