export { NodeTelemetry, type TelemetryOptions } from './node-telemetry.ts';
