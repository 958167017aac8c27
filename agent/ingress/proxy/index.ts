export { peersMax } from './balancer-check.ts';
export type { OwnNode, Standing } from './plan.ts';
export { proxyFiles } from './files.ts';
export { Proxy, type ProxyOptions } from './proxy.ts';
export { Master } from './master.ts';
