export { RestoreRequests } from './requests.ts';
export { startRestorer } from './restorer.ts';
export { blocksBackups, isRestoring } from './state.ts';
export { isNeededByUndo } from './undo.ts';
