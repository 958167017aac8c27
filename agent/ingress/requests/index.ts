export { AccessLogs, type LogShipping } from './access-log.ts';
export { RequestCounter } from './request-counter.ts';
