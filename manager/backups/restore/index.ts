export { RestoreRequests } from './requests.ts';
export { startRestorer } from './restorer.ts';
export { isRestoring } from './state.ts';
export { isUndoable } from './undo.ts';
