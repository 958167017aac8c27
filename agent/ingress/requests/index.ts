export type { LogShipping } from './access-log.ts';
export { ProxyRequests } from './proxy-requests.ts';
