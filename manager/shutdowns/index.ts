export { Shutdowns } from './shutdowns.ts';
