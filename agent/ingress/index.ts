export { discardIngress, endProxy, IngressLink } from './link.ts';
