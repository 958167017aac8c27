export { durationText, flapMs, timeText } from './check.ts';
export { configuredServices } from './checks/dependencies.ts';
export { Detector, recoveryMs, type DetectorOptions, type HealthList } from './detector.ts';
export { enqueue, listeners, messageId, wants } from './message-queue.ts';
export type { Finding } from './finding.ts';
export { recordFindings } from './record-findings.ts';
export { maintenanceNotes, rebootNotes, rebootsSince, stoppedNotes } from './notes.ts';
export type { Present, Probes } from './remedies/index.ts';
export { describeWaysOf, describeWithWays, nextStepsOf } from './remedies/ways.ts';
