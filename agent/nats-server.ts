export { hasNatsServer } from './membership/index.ts';
