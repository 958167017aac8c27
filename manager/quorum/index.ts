export { describeLoss } from './describe-loss.ts';
export { openQuorumMonitor } from './open-monitor.ts';
export type { QuorumMonitor } from './quorum-monitor.ts';
export { startOutageReport } from './report-outage.ts';
