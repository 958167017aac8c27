export { admitClients } from './client-access.ts';
export { createControl, type ControlOptions } from './control.ts';
export { startEvents } from './events.ts';
export { forwardToLeader } from './forward.ts';
export { LeaderClient } from './leader-client.ts';
export { stackWriter } from './stack-writer.ts';
export { startSweeper } from './sweeper.ts';
export { startVersionCollector } from './version-collector.ts';
export { telemetryService } from './telemetry.ts';
