export { divergedVolumesOf, explainSharedNode, listData, newestBackupOf } from './data-status.ts';
export { listShortfalls, repositoryHostOf, shortfallsOfLeaving } from './shortfalls.ts';
