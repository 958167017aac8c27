export { startSettingsFollower } from './follower.ts';
export { labelsOfVolume, settingsOf } from './labels.ts';
export {
  applyMountLabels,
  describeSettingsChanges,
  describeVolumeRollback,
  previewSettings,
  restoreMountLabels,
  updateVolumeLabels,
} from './update.ts';
export { addReplicationMetrics, protectionOf, withProtection } from './protection.ts';
export { failoverShortfallsOf, isUp, shortfallsByVolume } from './shortfalls.ts';
