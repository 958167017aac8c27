/** Consistent captures and clones of data, and restic. Only the first two are loaded at startup. */
export { aliasesOf, capture, type CaptureParts } from './capture.ts';
export { CloneSteps, type CloneStepsOptions } from './clone.ts';
export { sweepStaging } from './staging.ts';
export { writersOf } from './writers.ts';
