export { listPreviews, previewProblems, recordPreview, requireClonable } from './admission.ts';
export { startPreviewExpiry } from './expiry.ts';
export { isolationErrors } from './isolation.ts';
