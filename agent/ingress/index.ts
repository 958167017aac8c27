export { discardIngress, IngressLink } from './link.ts';
