export {
  awaitedLossOf,
  divergedVolumesOf,
  explainSharedNode,
  listData,
  newestBackupOf,
  separateHoldersOf,
} from './data-status.ts';
export { listShortfalls, repositoryHostOf, shortfallsOfLeaving } from './shortfalls.ts';
