export { proxyFiles } from './files.ts';
export { Proxy, type ProxyOptions } from './proxy.ts';
