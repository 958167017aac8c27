export { certificateStats } from './certificate-stats.ts';
export { NodeTelemetry, type TelemetryOptions } from './node-telemetry.ts';
