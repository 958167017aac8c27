export { listPreviews, previewProblems, recordPreview } from './admission.ts';
export { startPreviewExpiry } from './expiry.ts';
export { isolationErrors } from './isolation.ts';
